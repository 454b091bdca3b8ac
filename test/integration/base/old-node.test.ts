import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import manifest from '../../../package.json' with { type: 'json' }
import { changeLaunchState, readLaunchState, releasePath } from '../../../node/extras/ops/update/launch-state.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { BIN, cleanEnv, ROOT } from '../../helpers/kairos.ts'
import { LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'

const REQUIRED = Number(manifest.engines.node.slice('>='.length))
const SENTENCE = `needs Node ${REQUIRED}, but runs under Node \\d+\\.\\d+\\.\\d+, so install Node ${REQUIRED} or later`
const ONLY_THE_SENTENCE = new RegExp(`^Kairos ${SENTENCE} \\(\\S+\\)\\.\n$`)

describe('Kairos under an older Node', () => {
  let stage, env
  const run = (node, args, extra = {}) => spawnSync(node, args, { env: cleanEnv(extra), encoding: 'utf8' })

  beforeEach(async () => {
    stage = await Stage.open()
    const pretence = `Object.defineProperty(process.versions, 'node', { value: '${REQUIRED - 1}.9.0' })`
    await writeFile(stage.path('old.cjs'), pretence)
    env = { NODE_OPTIONS: `--require ${JSON.stringify(stage.path('old.cjs'))}` }
  })
  afterEach(() => stage.close())

  function expectRefusals(node, extra?) {
    const scripts = ['prepare.js', 'require-install.js'].map((name) => [join(ROOT, 'bootstrap/build', name)])
    for (const args of [[BIN, '--path', stage.path('node'), 'init'], ...scripts]) {
      const { status, stdout, stderr } = run(node, args, extra)
      expect([status, stdout], args[0]).to.deep.equal([1, ''])
      expect(stderr).to.match(ONLY_THE_SENTENCE)
    }
    expect(existsSync(stage.path('node'))).to.equal(false)
  }

  it('ends the command and the scripts of npm with one sentence', () => expectRefusals(process.execPath, env))

  it('does so under the Node of the system, which cannot read the program', function () {
    const { stdout } = run('/usr/bin/node', ['--print', 'process.versions.node'])
    if (!(Number.parseInt(stdout, 10) < REQUIRED)) this.skip()
    expectRefusals('/usr/bin/node')
  })

  it('refuses to be imported', () => {
    const script = `import('${pathToFileURL(join(ROOT, 'node/index.ts'))}').catch((e) => console.log(e.code, e.message))`
    expect(run(process.execPath, ['--eval', script], env).stdout).to.match(new RegExp(`^E_NODE_VERSION .*${SENTENCE}`))
  })

  it('ends its trial with the reason, and the last release runs again', async function () {
    this.timeout(3 * LONGEST_START_MS)
    const { bin } = (await Checkout.of(LAST_RELEASE)) ?? this.skip()
    const [root, release] = [stage.path('node'), { cid: 'one', version: manifest.version }]
    const trial = { ...release, rollout: 7, readyWithinS: 600, starts: 0, formats: {}, isImage: false }
    await changeLaunchState(root, { trial })
    for (const name of ['package.json', 'node/bin.js', 'node/fresh-bundle.js', 'node/required-node.js'])
      await cp(join(ROOT, name), releasePath(root, release.cid, name))
    // The directory has no node, and only the last release says so.
    const { stderr } = await stage.kairos('node', ['run'], { bin, env })
    expect(stderr).to.match(new RegExp(`^Kairos ${SENTENCE}.*\nerror E_`))
    const state = await readLaunchState(root)
    expect([Object.keys(state), state.failed.rollout]).to.deep.equal([['failed'], 7])
    expect(state.failed.reason).to.match(new RegExp(SENTENCE))
  })
})
