import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root as checkout } from '../../../node/fresh-bundle.js'
import { inFull } from '../../helpers/in-full.ts'

const BUNDLE = 'node_modules/.cache/kairos'
const SHARED = 'chunk-AAAAAAAA.js'

describe('the parts that a command runs from', () => {
  let root: string
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'kairos-parts-'))
    mkdirSync(join(root, BUNDLE), { recursive: true })
    for (const name of ['bin.js', 'fresh-bundle.js', 'required-node.js', 'run-script.js'])
      cpSync(join(checkout, 'node', name), join(root, 'node', name))
    writeFileSync(join(root, 'package.json'), '{ "type": "module" }')
    writeFileSync(join(root, 'node/main.ts'), "console.log('sources')")
    writeFileSync(join(root, 'node/shared.ts'), '')
    const uses = "console.log(process.argv.includes('--use') ? shared.word : 'main')"
    write('main.js', 'node/main.ts', `const shared = require('./${SHARED}'); ${uses}`)
    write(SHARED, 'node/shared.ts', "console.log('loaded'); module.exports = { word: 'one' }")
    writeFileSync(join(root, BUNDLE, 'made-of.json'), JSON.stringify(timesOf('node/main.ts', 'node/shared.ts')))
  })
  afterEach(() => rmSync(root, { recursive: true }))

  const timesOf = (...files: string[]) =>
    Object.fromEntries(files.map((one) => [one, statSync(join(root, one)).mtimeMs]))

  function write(name: string, source: string, code: string): void {
    const text = `//${JSON.stringify(timesOf(source))}\n(function (require, url, load, module) { ${code} })`
    writeFileSync(join(root, BUNDLE, name), text)
  }

  function run(...args: string[]): string {
    const options = { env: { NODE_COMPILE_CACHE: join(root, 'cache') }, encoding: 'utf8' } as const
    const { stdout, stderr } = spawnSync(
      process.execPath,
      ['--no-warnings', join(root, 'node/bin.js'), ...args],
      options,
    )
    return `${stdout}${stderr}`.trim().replaceAll('\n', ' ')
  }

  const cacheFile = (): string => globSync(join(root, 'cache/*/verb-*'))[0]!

  inFull.it('run when a name of theirs is used, and are cached once', () => {
    expect([run('ls'), run('ls', '--use')]).to.deep.equal(['main', 'loaded one'])
    utimesSync(cacheFile(), 1, 1)
    expect([run('ls'), run('ls', '--use')]).to.deep.equal(['main', 'loaded one'])
    expect(statSync(cacheFile()).mtimeMs).to.equal(1000)
  })

  inFull.it('never run from a cache that is torn, damaged or of other code', () => {
    run('ls', '--use')
    const whole = readFileSync(cacheFile())
    write(SHARED, 'node/shared.ts', "console.log('loaded'); module.exports = { word: 'two' }")
    for (const stored of [whole, '', whole.subarray(0, -50), whole.with(200, whole[200]! ^ 1)]) {
      writeFileSync(cacheFile(), stored)
      expect(run('ls', '--use')).to.equal('loaded two')
    }
  })

  inFull.it('give way to the sources when a file of theirs has changed', () => {
    run('ls')
    run('cat', '--use')
    utimesSync(join(root, 'node/shared.ts'), 1, 1)
    expect([run('cat'), run('new'), run('ls')]).to.deep.equal(['sources', 'sources', 'main'])
    expect(run('ls', '--use')).to.match(/^loaded one This command ran without the latest changes/)
    expect(run('ls', '--use')).to.equal('sources')
  })
})
