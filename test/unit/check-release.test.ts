import { expect } from 'chai'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { runSuites } from '../tools/release/run.ts'
import { SUITES } from '../tools/release/suites.ts'
import { TIERS } from '../tools/tiers.ts'
import { inFull } from '../helpers/in-full.ts'

describe('the check of a release', () => {
  let folder: string
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'kairos-suites-'))))
  afterEach(() => rmSync(folder, { recursive: true }))
  const suite = (name: string, more = 'true') => ({ name, command: `printf ${name} >> '${folder}/ran'; ${more}` })
  const ran = () => readFileSync(join(folder, 'ran'), 'utf8')

  it('runs every tier once, and every script that tests', () => {
    const tiers = SUITES.flatMap(({ command }) => /npm test -- (\S+)/.exec(command)?.[1] ?? [])
    expect(tiers).to.have.members(Object.keys(TIERS))
    const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
    const commands = [...SUITES.map(({ command }) => command), readFileSync(join(ROOT, '.ci/check-rust'), 'utf8')]
    const named = commands.flatMap((command) => [...command.matchAll(/npm run (\S+)/g)].map(([, name]) => name))
    const testing = Object.keys(scripts).filter((name) => /^(test|check):/.test(name))
    expect([...named, 'test:full', 'test:interop', 'check:release']).to.include.members(testing)
  })

  it('resumes with the suites that have not passed, and starts over on another commit', () => {
    const suites = [suite('a'), suite('b', `test -e '${folder}/mended'`), suite('c')]
    const first = runSuites(suites, { folder, commit: 'one', only: [] })
    expect([first.isGreen, ran()]).to.deep.equal([false, 'abc'])
    expect(first.table).to.match(/^b +FAILED +one .*b\.log$/m)
    writeFileSync(join(folder, 'mended'), '')
    expect([runSuites(suites, { folder, commit: 'one', only: [] }).isGreen, ran()]).to.deep.equal([true, 'abcb'])
    expect(runSuites(suites, { folder, commit: 'two', only: ['c'] }).table).to.match(/^a +NOT RUN .*on one$/m)
    const accepted = runSuites(suites, { folder, commit: 'two', only: [], acceptEarlier: true })
    expect([accepted.isGreen, ran()]).to.deep.equal([true, 'abcbc'])
  })

  inFull.it('keeps the passed files of a failed suite for the same commit, and for another only on request', () => {
    const suites = [suite('a', 'printf x >> "$TEST_PASSED"; false')]
    const run = (commit: string, acceptEarlier = false) => {
      runSuites(suites, { folder, commit, only: [], acceptEarlier })
      return readFileSync(join(folder, 'a.passed'), 'utf8').length
    }
    expect([run('one'), run('one'), run('two'), run('three', true), run('three')]).to.deep.equal([1, 2, 1, 2, 1])
    expect([run('three+'), run('three+')]).to.deep.equal([1, 1])
  })

  it('fails for a suite that lacks a program, and names the program', () => {
    const lacking = { ...suite('b'), conda: { 'no-such-program': 'its-package' } }
    const { isGreen, table } = runSuites([suite('a'), lacking], { folder, commit: 'one', only: [] })
    expect([isGreen, ran()]).to.deep.equal([false, 'a'])
    expect(table).to.match(/^b +NOT RUN .*no-such-program \(its-package/m)
  })
})
