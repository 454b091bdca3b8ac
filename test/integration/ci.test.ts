import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { needs } from '../helpers/systems.ts'
import { filesOf } from '../tools/tiers.ts'

describe('the scripts of CI', () => {
  let root: string
  function writeProgram(path: string, script: string): void {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  }
  function run(...steps: string[]) {
    const env = { ...process.env, PATH: `${root}/bin:${process.env['PATH']}` }
    return spawnSync('bash', ['.ci/run', ...steps], { cwd: root, env, encoding: 'utf8' })
  }

  // The real scripts run on a pretended machine, which has no packages and on which every other program succeeds.
  beforeEach(function () {
    root = mkdtempSync(join(tmpdir(), 'kairos-ci-'))
    needs(this, 'POSIX')
    cpSync(join(ROOT, '.ci'), join(root, '.ci'), { recursive: true })
    for (const path of ['bin/npm', 'bin/git', 'bin/dpkg-query', 'bin/node']) writeProgram(path, 'true')
    for (const path of ['.ci/check-rust', 'test/tools/with-docker']) writeProgram(path, 'true')
    writeProgram('bin/id', 'echo 0')
    writeProgram('bin/apt-get', 'echo "$@" >> installed')
  })
  afterEach(() => rmSync(root, { recursive: true }))

  for (const [step, program, script, what] of [
    ['internet', 'bin/node', '[ "$2" != --requirements ]', 'tests behind routers'],
    ['containers', 'test/tools/with-docker', 'exit 69', 'tests in containers'],
    ['page', 'bin/node', '[ "$1" != test/browser/chromium.ts ]', 'tests of the page'],
    ['quick', 'bin/apt-get', 'exit 100', 'the installation of Debian packages'],
  ] as const)
    it(`fail for the named step ${step} without ${what}, and list that at the end of a whole run`, () => {
      expect(run(step)).to.include({ status: 0 })
      writeProgram(program, script)
      expect(run(step)).to.include({ status: 1 })
      const { status, stdout } = run()
      expect(status).to.equal(0)
      expect(stdout.split('All steps')[1]).to.include(`NOT RUN: ${what}`)
    })

  it('fail a whole run when a test in containers fails', () => {
    writeProgram('test/tools/with-docker', 'exit 1')
    expect(run()).to.include({ status: 1 })
  })

  it('install every program without which a test of CI skips itself', () => {
    const files = [...filesOf('quick'), ...filesOf('full'), ...globSync('test/helpers/**/*.ts')]
    const skipping = files.map((file) => readFileSync(file, 'utf8')).filter((text) => text.includes('this.skip()'))
    const PROGRAM = /'\/usr\/s?bin\/([\w-]+)'|spawnSync\('([\w-]+)'.*\.(?:error|status) !== (?:undefined|0)\)/g
    const programs = skipping.flatMap((text) => [...text.matchAll(PROGRAM)].map(([, path, name]) => path ?? name))
    const packages = programs.map((program) => ({ node: 'nodejs', unshare: 'util-linux' })[program] ?? program)
    expect(packages).to.include.members(['lsof', 'nodejs', 'age'])
    run('quick')
    expect(readFileSync(join(root, 'installed'), 'utf8').split(/\s+/)).to.include.members(packages)
  })
})
