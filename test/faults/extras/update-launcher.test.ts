import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { expect } from 'chai'
import { signRelease } from '../../../bootstrap/release/sign.ts'
import { version } from '../../../node/base/host/version.ts'
import {
  changeLaunchState,
  readLaunchState,
  releasePath,
  type Trial,
} from '../../../node/extras/ops/update/launch-state.ts'
import { BIN, startKairos } from '../../helpers/kairos.ts'
import { eventually, isRunning, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { inDays, makeRelease, makeSigners, PROGRAMS } from '../../helpers/update-releases.ts'

const RELEASE = { cid: 'one', version: '90.0.0' }
const TRIAL: Trial = { ...RELEASE, rollout: 1, readyWithinS: 600, starts: 0, formats: { chain: 9 }, isImage: false }
/** It stands in for a node, and ends with a code of its own at SIGTERM. */
const STAND_IN = `
  process.on('SIGTERM', () => process.exit(42))
  console.log(process.pid, ...process.argv.slice(4))
  if (process.argv.includes('run')) setInterval(() => {}, 1000)`

describe('the launcher', () => {
  let stage: Stage
  let root: string

  beforeEach(async () => {
    stage = await Stage.open()
    root = stage.path('node')
  })
  afterEach(() => stage.close())

  async function install(state: Parameters<typeof changeLaunchState>[1], program = STAND_IN): Promise<void> {
    const bin = releasePath(root, RELEASE.cid, 'node/bin.js')
    await mkdir(dirname(bin), { recursive: true, mode: 0o700 })
    await writeFile(bin, program)
    await changeLaunchState(root, state)
  }

  async function run(options: Parameters<typeof startKairos>[1] = {}) {
    const child = startKairos(['--path', root, 'run'], options)
    let printed = ''
    child.stdout.on('data', (chunk) => (printed += String(chunk)))
    const running = stage.watch(child)
    await running.until('the release runs', () => printed.endsWith('\n'))
    return { ...running, pid: Number.parseInt(printed, 10) }
  }
  const apart = (...args: string[]) => stage.kairos('node', args, { bin: BIN })

  it('does not restart a node whose key was sealed during the trial, which goes back at its next start', async function () {
    this.timeout(3 * LONGEST_START_MS)
    const [passphrase, backup] = [stage.path('passphrase'), stage.path('backup')]
    const env = { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_UPDATE_SETTLE_S: '0', KAIROS_PASSPHRASE_FILE: passphrase }
    const did = (...args: string[]) => stage.did('node', args, { env, timeoutMs: LONGEST_START_MS })
    await writeFile(passphrase, 'five words make a passphrase\n', { mode: 0o600 })
    await did('init', '--profile', 'test')
    const release = await makeRelease(await makeSigners(stage.path('keys')), '90.0.0', undefined, inDays(90))
    const first = await stage.runApart('node', [], { env })
    await did('update', 'trust', stage.path('keys/root.json'))
    const cid = (await did('add', '-r', '-Q', release)).trim()
    await did('update', 'apply', cid, '--trial', '1h')
    const [, lastDay] = /^expires: +(\S+)T/m.exec(await did('update'))!
    expect(await did('pin', 'ls', '--features', '--json'), 'the pin lasts as long as the release').to.include(lastDay)
    await first.stop()
    await did('key', 'export', '-o', backup)
    await did('key', 'seal', '--passphrase', '--backup', backup)

    const sealed = await stage.runApart('node', [], { env })
    expect((await stage.kairos('node', ['update', 'rollback'])).stderr).to.include('E_UPDATE_BY_HAND')
    expect(await did('update')).to.include('90.0.0 on trial')
    await sealed.stop()
    const back = await stage.runApart('node', [], { env })
    await back.until('it is back', async () => /as installed.*rolled back/s.test(await did('update')))
  })

  it('leaves no process beside a confirmed release, which also runs the other verbs', async () => {
    await install({ current: RELEASE })
    const { child, pid, stop } = await run()
    expect(pid).to.equal(child.pid)
    expect((await apart('pin', 'ls')).stdout).to.match(/^\d+ pin ls\n$/)
    expect((await stop()).code).to.equal(42)
  })

  it('runs the release for root too, but only as the node’s user', async function () {
    if (process.geteuid?.() !== 0) this.skip()
    await install({ current: RELEASE }, 'console.log(process.geteuid())')
    await chmod(stage.path(), 0o755)
    execFileSync('chown', ['-R', '65534:65534', root])
    // A checkout may lie where no other user can read it, and then the commands must refuse.
    const canRun = spawnSync(process.execPath, [BIN, '--version'], { uid: 65_534, cwd: '/' }).status === 0
    for (const verb of ['recover', 'run']) {
      const { code, stdout } = await apart(verb)
      expect([code, stdout]).to.deep.equal(canRun ? [0, '65534\n'] : [6, ''])
    }
  })

  it('stops a confirmed release when the program that started it has gone', async () => {
    await install({ current: RELEASE })
    const { child, pid } = await run({ channel: 'ipc' })
    child.disconnect()
    await eventually('the release has ended', async () => !(await isRunning(pid)))
  })

  it('passes signals and the exit code on during a trial, which neither they nor a second `kairos run` end', async () => {
    await install({ trial: TRIAL })
    const { stop } = await run()
    expect((await apart('run')).stderr).to.include('E_LOCKED')
    expect((await apart('--version')).stdout).to.match(/^kairos /)
    expect((await stop()).code).to.equal(42)
    expect(await readLaunchState(root)).to.deep.equal({ trial: { ...TRIAL, starts: 1 } })
  })

  for (const [what, trial, program, reason] of [
    ['ends without having started a node', TRIAL, '', 'it ended with exit code 0'],
    ['has taken the launcher down five times', { ...TRIAL, starts: 5 }, STAND_IN, 'it was started 5 times'],
    ['is older than the installed program', { ...TRIAL, version: '0.0.1' }, STAND_IN, 'a later version was installed'],
  ] as const)
    it(`goes back to the installed program from a release that ${what}`, async () => {
      await install({ trial }, program)
      // The directory has no node, and only the installed program says so.
      expect((await apart('run')).stderr).to.match(/going back\n.*error E_/s)
      expect(await readLaunchState(root)).to.deep.equal({ failed: { rollout: 1, reason } })
    })

  it('fails the trial of a release that replaces one before 0.9.0, and starts the replaced program again', async () => {
    await install({ trial: { ...TRIAL, formats: { chain: 7 } } }, PROGRAMS.good)
    // The directory has no node, and only the installed program says so.
    expect((await apart('run')).stderr).to.match(/update to 0\.9\.0 first, .*; going back\n.*error E_/s)
    const { trial, failed } = await readLaunchState(root)
    expect([trial, failed!.reason.includes('install it by hand')]).to.deep.equal([undefined, true])
  })

  it('opens no store in a system image that replaces a release before 0.9.0', async () => {
    await stage.did('node', ['init', '--profile', 'test'])
    await install({ trial: { ...TRIAL, version: version().version, formats: {}, isImage: true } })
    for (let start = 0; start < 2; start++) {
      const { code, stderr } = await apart('run')
      expect([code, stderr.includes('update to 0.9.0 first')]).to.deep.equal([4, true])
    }
    expect(['db', 'cell', 'mesh'].filter((store) => existsSync(stage.path('node', store)))).to.deep.equal([])
  })

  it('names a confirmed release that is missing, and does not run an earlier program on its data', async () => {
    await install({ current: { ...RELEASE, cid: 'lost' } })
    const { code, stderr } = await apart('run')
    expect(stderr).to.match(/E_UPDATE_LAUNCH: .* is missing.*install version 90.0.0/s)
    expect(code).to.equal(6)
  })

  it('leaves the image of an appliance to its hook, and halts if the machine starts the earlier system', async () => {
    const [hook, image, out] = [stage.path('hook'), stage.path('system.tar'), stage.path('release')]
    await writeFile(hook, '#!/bin/sh\necho "$1 $(cat "$2")" > "$0.new" && mv "$0.new" "$0.called"\n')
    await chmod(hook, 0o700)
    await writeFile(image, 'the system')
    await signRelease({
      signers: await makeSigners(stage.path('keys')),
      ...RELEASE,
      files: [image],
      expires: inDays(1),
      out,
    })
    await stage.did('node', ['init', '--profile', 'test'])
    const env = { KAIROS_UPDATE_HOOK: hook, KAIROS_UPDATE_IMAGE: 'system.tar' }
    const first = await stage.runApart('node', [], { env })
    expect(await stage.did('node', ['update'])).to.match(/^appliance: .*Build\s+system\.tar/ms)
    await stage.did('node', ['update', 'trust', stage.path('keys/root.json')])
    await stage.did('node', ['update', 'apply', (await stage.did('node', ['add', '-r', '-Q', out])).trim(), '--detach'])
    const called = await first.until('the hook is called', () =>
      readFile(`${hook}.called`, 'utf8').catch(() => undefined),
    )
    expect(called).to.equal('install the system\n')
    await first.stop()
    const second = await stage.runApart('node', [], { env })
    await second.until('the update halts', async () =>
      /halted.*earlier system/s.test((await stage.kairos('node', ['update'])).stdout),
    )
  })
})
