import { expect } from 'chai'
import { execSync } from 'node:child_process'
import { readdirSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { deleteUnread, removeIgnoreFiles, writeIgnoreFiles } from '../../../bootstrap/build/slim.js'
import { inFull } from '../../helpers/in-full.ts'

const packages = {
  '': { dependencies: { helia: '1' } },
  'node_modules/helia': { dependencies: { '@helia/http': '1', shared: '1' } },
  'node_modules/@helia/http': { dependencies: { shared: '2', axios: '1' } },
  'node_modules/@helia/http/node_modules/shared': {},
  'node_modules/shared': {},
  'node_modules/axios': {},
  'node_modules/tool': { dev: true },
}
const KEPT = [
  'helia/a.js',
  'helia/a.d.ts',
  'helia/src/a.js',
  'shared/a.js',
  'shared/lib/test/a.js',
  'axios/package.json',
  'axios/LICENSE.md',
  'tool/a.js.map',
]
const UNREAD = [
  'helia/a.js.map',
  'helia/src/a.ts',
  'helia/src/[b].ts',
  'helia/test/a.js',
  'axios/a.js',
  '@helia/http/node_modules/shared/a.js',
]

describe('the package', () => {
  let root: string
  const pathOf = (file = '') => join(root, 'node_modules', file)
  const listFiles = () => readdirSync(pathOf(), { recursive: true }).filter((file) => statSync(pathOf(file)).isFile())
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'kairos-slim-'))
    writeFileSync(join(root, 'package-lock.json'), JSON.stringify({ packages }))
    for (const file of [...KEPT, ...UNREAD]) {
      mkdirSync(dirname(pathOf(file)), { recursive: true })
      writeFileSync(pathOf(file), '{}')
    }
  })
  afterEach(() => rmSync(root, { recursive: true }))

  inFull.it('is packed without the sources of its libraries, which stay in their places', () => {
    const manifest = { name: 'a', version: '1.0.0', ...packages[''], bundleDependencies: true }
    writeFileSync(join(root, 'package.json'), JSON.stringify(manifest))
    writeFileSync(pathOf('helia/package.json'), '{"name":"helia","version":"1.0.0"}')
    const before = listFiles()
    writeIgnoreFiles(root)
    expect(listFiles()).to.include.members(before)
    const report = execSync('npm pack . --dry-run --json --no-update-notifier', { cwd: root, encoding: 'utf8' })
    expect(report.match(/helia\/src\/[^"]+/g)).to.eql(['helia/src/a.js'])
    removeIgnoreFiles(root)
    expect(listFiles()).to.have.members(before)
  })

  it('has nothing that no node loads when it comes from a clone', () => {
    deleteUnread(root)
    expect(listFiles()).to.have.members(KEPT.map((file) => join(file)))
  })
})
