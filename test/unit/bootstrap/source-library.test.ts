import { expect } from 'chai'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { linkLibraryToSources } from '../../../bootstrap/build/source-library.js'

describe('the library in a checkout', () => {
  it('is imported from its sources, and a build of it is left alone', async () => {
    const root = mkdtempSync(join(tmpdir(), 'k-library-'))
    try {
      for (const folder of ['node/app', 'dist/node']) mkdirSync(join(root, folder), { recursive: true })
      const exports = { '.': { default: './dist/node/index.js' }, './client': { node: './dist/node/app/client.js' } }
      writeFileSync(join(root, 'package.json'), JSON.stringify({ name: 'mesh', type: 'module', exports }))
      writeFileSync(join(root, 'node/app/client.ts'), 'export const port: number = 3333')
      writeFileSync(join(root, 'dist/node/index.js'), '// built')
      writeFileSync(join(root, 'try.js'), `export * from 'mesh/client'`)
      linkLibraryToSources(root)
      expect((await import(pathToFileURL(join(root, 'try.js')).href)).port).to.equal(3333)
      expect(readFileSync(join(root, 'dist/node/index.js'), 'utf8')).to.equal('// built')
    } finally {
      rmSync(root, { recursive: true })
    }
  })
})
