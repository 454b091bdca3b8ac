import { expect } from 'chai'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { needs } from '../helpers/systems.ts'
import { Inputs } from '../tools/release/inputs.ts'
import { runSuites, type Options } from '../tools/release/run.ts'
import { EXTENDED_SUITES, SUITES, type Suite } from '../tools/release/suites.ts'
import { readTree } from '../tools/release/tree.ts'
import { readLines } from '../tools/runner/counts.ts'

describe('a pass of the release check', () => {
  let root: string
  let edits = 0
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@localhost', '-c', 'commit.gpgsign=false', ...args], {
      cwd: root,
    })
  function write(path: string, text = `// ${edits++}\n`): void {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
  function commit(path: string, text?: string): void {
    write(path, text)
    git('add', '--all')
    git('commit', '--quiet', '--message', path)
  }

  /** Its command treats the list of passes as the test runner does. A file fails while `out/` has one of its name. */
  function suiteOf(name: string, files: string[], only?: string[], after = 'true'): Suite {
    const runOne = `echo $f >> out/ran; if [ -e out/$(basename $f) ]; then code=1; else echo $f >> "$TEST_PASSED"; fi`
    const command = `code=0; for f in ${files.join(' ')}; do grep -qx $f "$TEST_PASSED" || { ${runOne}; }; done; ${after} && exit $code`
    return { name, command, parts: () => files.map((file) => ({ name: file, files: [file], only })) }
  }
  const [PLAIN, TOUR, DESKTOP] = ['test/long/plain.test.ts', 'test/long/tour.test.ts', 'test/desktop/desk.test.ts']
  const suites = [suiteOf('long', [PLAIN, TOUR]), suiteOf('desktop', [DESKTOP], ['bootstrap/desktop', 'test/desktop'])]

  function check(some = suites, options: Partial<Options> = {}) {
    write('out/ran', '')
    const result = runSuites(some, { root, folder: join(root, 'out'), only: [], uncommitted: `${edits++}`, ...options })
    return {
      ...result,
      ran: readLines(join(root, 'out/ran'))
        .map((file) => basename(file, '.test.ts'))
        .join(' '),
    }
  }

  beforeEach(function () {
    root = mkdtempSync(join(tmpdir(), 'kairos-suites-'))
    needs(this, 'POSIX')
    git('init', '--quiet')
    for (const path of ['node/a.ts', 'package-lock.json', 'docs/start/sensor.md', 'docs/upgrading.md', DESKTOP])
      write(path)
    write('.gitignore', 'out\n')
    write(PLAIN, `// See 'docs/upgrading.md'.\n`)
    write(TOUR, `import '../helpers/pages.ts'\n`)
    write('test/helpers/pages.ts', `read('docs/start')\n`)
    commit('package.json', '{ "version": "1.0.0" }')
  })
  afterEach(() => rmSync(root, { recursive: true }))

  it('counts until one of its own inputs changes', () => {
    expect(check()).to.include({ isGreen: true, ran: 'plain tour desk' })
    for (const [path, ran, text] of [
      ['docs/upgrading.md', ''],
      ['docs/start/sensor.md', 'tour'],
      ['docs/start/t-sync.md', 'tour'],
      ['node/a.ts', 'plain tour'],
      ['bootstrap/glyphs/box.md', 'plain tour'],
      ['test/helpers/started-by-name.ts', 'plain tour'],
      [PLAIN, 'plain'],
      ['test/desktop/bus.py', 'desk'],
      ['bootstrap/desktop/build.ts', 'plain tour desk'],
      ['package-lock.json', 'plain tour desk'],
      ['package.json', 'plain tour desk', '{ "version": "1.0.1" }'],
    ]) {
      commit(path!, text)
      expect(check(), path).to.include({ isGreen: true, ran })
    }
  })

  it('is void once an input is deleted, or the command has changed', () => {
    check()
    git('rm', '--quiet', 'node/a.ts')
    git('commit', '--quiet', '--message', 'delete')
    expect(check(suites, { list: true })).to.include({ isGreen: false, ran: '' })
    expect(check().ran).to.equal('plain tour')
    expect(check([suiteOf('long', [PLAIN, TOUR], undefined, ':')]).ran).to.equal('plain tour')
  })

  it('counts only in its own run if an input is uncommitted', () => {
    check()
    write('docs/start/application.md')
    for (const _ of [1, 2]) expect(check()).to.include({ isGreen: true, ran: 'tour' })
  })

  it('does not count if an input changed while it ran', () => {
    const { isGreen, table } = check([suiteOf('long', [PLAIN, TOUR], undefined, 'echo >> docs/start/sensor.md')])
    expect(isGreen).to.equal(false)
    expect(table).to.match(/^long +NOT RUN .*1 of 2 parts are left; its inputs have changed$/m)
  })

  it('is kept when another file of its suite fails, and is lost when a repetition fails', () => {
    write('out/tour.test.ts')
    expect(check().table).to.match(/^long +FAILED .*1 of 2 parts are left; .*long\.log$/m)
    rmSync(join(root, 'out/tour.test.ts'))
    expect(check()).to.include({ isGreen: true, ran: 'tour' })
    write('out/plain.test.ts')
    expect(check(suites, { only: ['long'] })).to.include({ isGreen: false, ran: 'plain tour' })
    expect(check()).to.include({ isGreen: false, ran: 'plain' })
  })

  it('does not count if its suite failed outside the tests', () => {
    const failing = [suiteOf('long', [PLAIN, TOUR], undefined, 'false')]
    for (const _ of [1, 2]) expect(check(failing)).to.include({ isGreen: false, ran: 'plain tour' })
  })

  it('survives the killing of the check', () => {
    const suite = suiteOf('long', [PLAIN, TOUR], undefined, '{ [ -z "$CHECK" ] || kill -9 $CHECK; }')
    const script = `
      const { runSuites } = await import('${new URL('../tools/release/run.ts', import.meta.url)}')
      const [suite, parts] = JSON.parse(process.argv[1])
      process.env.CHECK = process.pid
      runSuites([{ ...suite, parts: () => parts }], { root: '.', folder: 'out', only: [] })`
    write('out/tour.test.ts')
    const args = ['--input-type=module', '-e', script, JSON.stringify([suite, suite.parts!()])]
    expect(spawnSync(process.execPath, args, { cwd: root }).signal).to.equal('SIGKILL')
    rmSync(join(root, 'out/tour.test.ts'))
    expect(check([suite])).to.include({ isGreen: true, ran: 'tour' })
  })

  it('is missing for a suite that lacks a program, which the table names', () => {
    const { isGreen, table, ran } = check([suites[0]!, { ...suites[1]!, conda: { 'no-such-program': 'its-package' } }])
    expect([isGreen, ran]).to.deep.equal([false, 'plain tour'])
    expect(table).to.match(/^desktop +NOT RUN .*no-such-program \(its-package/m)
  })
})

describe('the inputs of this project’s release check', () => {
  let listVoided: (path: string) => Record<string, string[]>
  before(() => {
    const tree = readTree(ROOT)
    const parts = [...SUITES, ...EXTENDED_SUITES].flatMap((suite) =>
      (suite.parts?.() ?? [{ name: suite.name, files: [] }]).map((part) => ({ suite, part })),
    )
    const keysOf = (inputs: Inputs) => parts.map(({ suite, part }) => inputs.keyOf(suite, part))
    const before = keysOf(new Inputs(ROOT, tree))
    listVoided = (path) => {
      expect(readFileSync(join(ROOT, path)).length, path).to.be.above(0)
      const after = keysOf(new Inputs(ROOT, new Map(tree).set(path, 'changed')))
      const voided: Record<string, string[]> = {}
      for (const [at, { suite, part }] of parts.entries())
        if (after[at] !== before[at]) (voided[suite.name] ??= []).push(part.name)
      return voided
    }
  })

  it('tie a page to the tests that run it or check its links', () => {
    const voided = Object.values(listVoided('docs/operate/recovery.md')).flat()
    expect(voided.map((file) => basename(file, '.test.ts'))).to.include.members(['recovery-page', 'docs'])
    expect(voided).to.have.length.below(10)
  })

  it('tie a feature to every suite that tests the program, but not to the packaging or to other planted faults', () => {
    const voided = listVoided('node/files/pins/status.ts')
    expect(voided).to.include.keys('code', 'quick', 'package', 'full', 'page', 'interop', 'internet', 'long')
    expect(voided).not.to.have.any.keys('models', 'containers', 'desktop', 'windows', 'appliance')
    expect(voided.planted).to.deep.equal(['test/world/mutants/allocation-counts-as-copy.story'])
  })

  it('tie an extra only to the tests that need it, unless every node loads the file', () => {
    const voided = listVoided('node/extras/compute/jobs/assigner.ts')
    expect(voided).to.include.keys('code', 'quick', 'package')
    expect(voided.full).to.include.members([
      'test/integration/extras/compute/jobs.test.ts',
      'test/integration/app/verbs.test.ts',
    ])
    const ofPins = 'test/integration/files/pins-drain.test.ts'
    expect(voided.full).not.to.include(ofPins)
    expect(listVoided('node/extras/compute/jobs/commands.ts').full).to.include(ofPins)
  })

  it('tie a story to the extras that its sentences use', () => {
    const { full } = listVoided('node/extras/files/folders/sync/folder.ts')
    expect(full).to.include('test/world/stories/folders.story').and.not.include('test/world/stories/scrub.story')
  })

  it('tie every planted fault to the simulator', () => {
    const planted = SUITES.find(({ name }) => name === 'planted')!.parts!()
    expect(listVoided('test/simulation/world/run.ts').planted).to.have.length(planted.length)
  })
})
