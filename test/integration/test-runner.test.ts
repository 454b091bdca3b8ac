import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ROOT } from '../helpers/kairos.ts'
import { readLines } from '../tools/runner/counts.ts'
import { QUICK } from '../tools/tiers.ts'

const PASSES = `it('passes', () => {})`

describe('the runner of the tests', () => {
  let project: string
  let output: string
  beforeEach(() => {
    project = realpathSync(mkdtempSync(join(tmpdir(), 'kairos-runner-')))
    const mocha = { reporter: join(ROOT, 'test/tools/reporter.cjs') }
    writeFileSync(join(project, 'package.json'), JSON.stringify({ type: 'module', mocha }))
  })
  afterEach(() => rmSync(project, { recursive: true }))

  function write(folder: string, bodies: Record<string, string>): void {
    mkdirSync(join(project, 'test', folder), { recursive: true })
    for (const [name, body] of Object.entries(bodies))
      writeFileSync(join(project, 'test', folder, `${name}.test.ts`), `describe('${name}', () => { ${body} })`)
  }

  /** @returns the exit code and the last line */
  function run(script: string, ...args: string[]): [number | null, string | undefined] {
    const env = { ...process.env, CI: '', TEST_PASSED: 'passed', TEST_TOTALS: 'totals' }
    const line = [join(ROOT, 'test/tools', script), ...args]
    const { status, stdout } = spawnSync(process.execPath, line, { cwd: project, env, encoding: 'utf8' })
    output = stdout
    return [status, stdout.trim().split('\n').at(-1)]
  }

  const listPassed = () => readLines(join(project, 'passed')).map((file) => basename(file, '.test.ts'))

  for (const folder of ['unit', 'long', 'alone']) {
    it(`resumes with the files of test/${folder} that failed or skipped a test, and adds up both runs`, () => {
      write(folder, { a: PASSES, b: `${PASSES}; after(() => missing())`, c: `it('has no body')`, d: PASSES })
      expect(run('run.ts', folder)).to.deep.equal([1, '3 passed, 1 failed, 1 skipped'])
      expect(listPassed()).to.have.members(['a', 'd'])
      write(folder, { b: PASSES, c: PASSES })
      expect(run('run.ts', folder)).to.deep.equal([0, '2 passed, 0 failed'])
      expect(run('totals.ts')[1]).to.equal('5 passed, 1 failed, 1 skipped')
    })
  }

  it('samples a file in quick, lists its slow test, and runs the whole file in full or by its name', () => {
    const helper = (name) => JSON.stringify(pathToFileURL(join(ROOT, 'test/helpers', name)))
    mkdirSync(join(project, 'test/unit'), { recursive: true })
    writeFileSync(
      join(project, 'test/unit/a.test.ts'),
      `import { inFull } from ${helper('in-full.ts')}
      import { rounds } from ${helper('seeds.ts')}
      describe('a', () => {
        for (let round = 0; round < rounds(20); round++) it('passes', () => {})
        it('lasts', () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600))
        inFull.it('is large', () => {}).timeout(1000)
        inFull.describe('are large', () => void it('passes', () => {}))
      })`,
    )
    for (const file of QUICK) write(dirname(file).slice('test/'.length), { [basename(file, '.test.ts')]: '' })
    const runAnew = (...args) => {
      rmSync(join(project, 'passed'), { force: true })
      return run('run.ts', ...args)
    }
    for (const args of [[], ['unit', '--sample']]) {
      expect(runAnew(...args)).to.deep.equal([0, '3 passed, 0 failed'])
      expect(output).to.match(/over half a second:\n(.*\n)* +\d+\.\d s {2}test.unit.a\.test\.ts: lasts\n/)
    }
    for (const name of ['full', 'unit/a.test.ts']) expect(runAnew(name)).to.deep.equal([0, '23 passed, 0 failed'])
  })

  it('gives each slow story a process, and resumes with those that failed', () => {
    const plays = (failing: string) =>
      `let played = 0; for (const name of ['a', 'b-a', 'c']) it(name, () => { if (played++ || name === '${failing}') missing() })`
    write('long', { 'world-stories': plays('b-a') })
    mkdirSync(join(project, 'test/world/slow'), { recursive: true })
    for (const name of ['a', 'b-a', 'c']) writeFileSync(join(project, `test/world/slow/${name}.story`), '')
    expect(run('run.ts', 'long')).to.deep.equal([1, '2 passed, 1 failed'])
    expect(listPassed()).to.have.members(['a.story', 'c.story'])
    write('long', { 'world-stories': plays('') })
    expect(run('run.ts', 'long')).to.deep.equal([0, '1 passed, 0 failed'])
  })

  it('counts a process that ends without a report as a failure', () => {
    write('long', { a: `it('exits', () => process.exit(0))` })
    expect(run('run.ts', 'long')).to.deep.equal([1, '0 passed, 1 failed'])
    expect(listPassed()).to.deep.equal([])
  })
})
