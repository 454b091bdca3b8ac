import { expect } from 'chai'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { putBack, setAside } from '../../../bootstrap/build/slim.js'
import { OLDEST_NODE, requireNodeVersion } from '../../../node/base/host/node-version.ts'
import { ROOT } from '../../helpers/kairos.ts'

const packages = {
  '': { dependencies: { helia: '1' } },
  'node_modules/helia': { dependencies: { '@helia/http': '1', shared: '1' } },
  'node_modules/@helia/http': { dependencies: { shared: '2', axios: '1' } },
  'node_modules/@helia/http/node_modules/shared': {},
  'node_modules/shared': {},
  'node_modules/axios': {},
  'node_modules/tool': { dev: true },
}
const KEPT = ['helia/a.js', 'helia/a.d.ts', 'shared/a.js', 'axios/package.json', 'axios/LICENSE.md', 'tool/a.js.map']
const UNREAD = ['helia/a.js.map', 'helia/src/a.ts', 'axios/a.js', '@helia/http/node_modules/shared/a.js']

describe('the package', () => {
  it('is packed without what no node loads, and the checkout gets all of it back', () => {
    const root = mkdtempSync(join(tmpdir(), 'kairos-slim-'))
    const modules = join(root, 'node_modules')
    const files = () => globSync('**/*', { cwd: modules }).filter((file) => statSync(join(modules, file)).isFile())
    try {
      writeFileSync(join(root, 'package-lock.json'), JSON.stringify({ packages }))
      for (const file of [...KEPT, ...UNREAD]) {
        mkdirSync(dirname(join(modules, file)), { recursive: true })
        writeFileSync(join(modules, file), file)
      }
      setAside(root)
      expect(files()).to.have.members(KEPT.map((file) => join(file)))
      putBack(root)
      for (const file of [...KEPT, ...UNREAD]) expect(readFileSync(join(modules, file), 'utf8')).to.equal(file)
    } finally {
      rmSync(root, { recursive: true })
    }
  })

  it('names the Node that it needs, which is the same for the command and the library', () => {
    expect(readFileSync(join(ROOT, 'node/bin.js'), 'utf8')).to.contain(`OLDEST = [${OLDEST_NODE.join(', ')}]`)
    for (const old of ['20.20.2', '22.18.0']) expect(() => requireNodeVersion(old)).to.throw(/needs Node 22\.19/)
    for (const recent of ['22.19.0', '24.0.0']) expect(() => requireNodeVersion(recent)).not.to.throw()
  })
})
