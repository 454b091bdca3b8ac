import { expect } from 'chai'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pruneTypes } from '../../../bootstrap/build/prune-types.js'

describe('the type declarations of the package', () => {
  let root
  before(() => (root = mkdtempSync(join(tmpdir(), 'kairos-types-'))))
  after(() => rmSync(root, { recursive: true }))

  it('are those that its exports lead to', () => {
    const folder = join(root, 'dist/node')
    const files = {
      'index.d.ts': "export * from './near.ts';",
      'near.d.ts': `import './index.js'; export type Far = import("../node/far.ts").Far;`,
      'far.d.ts': 'export type Far = 1;',
      'inner.d.ts': "export * from './far.ts';",
      'inner.js': '',
    }
    mkdirSync(folder, { recursive: true })
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
    writeFileSync(join(root, 'package.json'), JSON.stringify({ exports: { '.': { types: './dist/node/index.d.ts' } } }))
    pruneTypes(root)
    expect(readdirSync(folder)).to.have.members(['index.d.ts', 'near.d.ts', 'far.d.ts', 'inner.js'])
  })
})
