import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { inFull } from '../../helpers/in-full.ts'

const RUN_SCRIPT = new URL('../../../node/run-script.js', import.meta.url)

describe('the script that a node runs from', () => {
  let root: string
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'kairos-script-'))
    write('one')
  })
  afterEach(() => rmSync(root, { recursive: true }))

  function write(word: string): void {
    const says = `console.log('${word}', save ? 'compiled' : 'cached'); save?.()`
    writeFileSync(
      join(root, 'script.js'),
      `(async function (require, url, load, save) { await load('node:os'); ${says} })`,
    )
  }

  /** In a process of its own: V8 would remember the source. */
  function run(env: NodeJS.ProcessEnv = { NODE_COMPILE_CACHE: join(root, 'cache') }): string {
    const script = pathToFileURL(join(root, 'script.js'))
    const code = `import('${RUN_SCRIPT}').then(({ runScript }) => runScript(new URL('${script}')))`
    return execFileSync(process.execPath, ['-e', code], { env, encoding: 'utf8' }).trim()
  }

  const cacheFile = (): string => globSync(join(root, 'cache/*/script-*'))[0]!

  inFull.it('is compiled once, and again when it has changed but is as long', () => {
    expect([run(), run()]).to.deep.equal(['one compiled', 'one cached'])
    write('two')
    expect([run(), run()]).to.deep.equal(['two compiled', 'two cached'])
  })

  inFull.it('replaces a cache that is empty, torn or damaged', () => {
    run()
    const whole = readFileSync(cacheFile())
    for (const damaged of ['', whole.subarray(0, 100), whole.with(100, whole[100]! ^ 1)]) {
      writeFileSync(cacheFile(), damaged)
      expect([run(), run()]).to.deep.equal(['one compiled', 'one cached'])
    }
  })

  inFull.it('keeps the caches of the last eight installations', () => {
    run()
    const own = cacheFile()
    const others = Array.from({ length: 10 }, (_, age) => join(dirname(own), `script-${age}`))
    for (const [age, file] of others.entries()) {
      writeFileSync(file, '')
      utimesSync(file, 100 - age, 100 - age)
    }
    write('two')
    run()
    expect(globSync(join(dirname(own), 'script-*'))).to.have.members([own, ...others.slice(0, 7)])
  })

  inFull.it('runs without a cache, and where none can be written', () => {
    expect([run({}), run()]).to.deep.equal(['one compiled', 'one compiled'])
    const file = cacheFile()
    rmSync(file)
    mkdirSync(file)
    expect(run()).to.equal('one compiled')
  })
})
