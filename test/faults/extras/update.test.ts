import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect } from 'chai'
import type { Signers } from '../../../bootstrap/release/sign.ts'
import type { UpdateDocument } from '../../../node/extras/ops/update/routes.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { UpdateCell, UpdateWriters } from '../../helpers/update-cell.ts'
import { makeRelease, makeSigners, migratingProgram, PROGRAMS } from '../../helpers/update-releases.ts'

const WRITE_PAUSE_MS = 500
const LONG = { timeoutMs: 4 * LONGEST_START_MS }

/** The first start of this release on the node `b` kills its launcher, and then hangs. */
const KILLS_LAUNCHER = `
  const [{ existsSync, writeFileSync }, mark] = [await import('node:fs'), new URL('killed', import.meta.url)]
  if (process.argv.some((word) => word.endsWith('/b')) && !existsSync(mark)) {
    writeFileSync(mark, '')
    process.kill(process.ppid, 'SIGKILL')
    ${PROGRAMS.hanging}
  }
  ${PROGRAMS.good}`

describe('a cell of three nodes that updates itself under writes', function () {
  this.timeout(10 * LONGEST_START_MS)
  this.bail(true)
  let cell: UpdateCell
  let signers: Signers
  let writers: UpdateWriters
  let good: string

  before(async () => {
    cell = await UpdateCell.open({ KAIROS_UPDATE_SETTLE_S: '0' })
    signers = await makeSigners(cell.stage.path('keys'))
    writers = new UpdateWriters(cell, WRITE_PAUSE_MS)
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(async () => {
    await writers?.stop()
    await cell?.close()
  })

  const release = async (version: string, program: string) => cell.add(await makeRelease(signers, version, program))
  const update = (...args: string[]) => cell.stage.kairos('a', ['update', ...args], LONG)
  const did = (...args: string[]) => cell.stage.json<UpdateDocument>('a', ['update', ...args], LONG)
  const steps = ({ rollout }: UpdateDocument) => rollout?.members.map(({ step }) => step).join()
  const migrated = () => cell.names.filter((name) => existsSync(cell.stage.path(name, 'migrated')))
  async function running(): Promise<string[]> {
    await cell.whole()
    const documents = await Promise.all(cell.names.map((name) => cell.get<UpdateDocument>(name, 'update')))
    return documents.map(({ running: { version, isOnTrial } }) => `${version}${isOnTrial ? ' on trial' : ''}`)
  }

  it('installs nothing until a root of trust has been chosen on each machine', async () => {
    const root = cell.stage.path('keys/root.json')
    const cid = await release('89.0.0', PROGRAMS.crashing)
    expect((await update('apply', cid)).stderr).to.match(/E_UPDATE_UNTRUSTED: .* on this node/)
    expect((await update('trust', root)).stderr).to.include('run this on b, c too')
    const byToken = await cell.call('b', 'update/trust', { body: { root: readFileSync(root, 'utf8') } })
    expect(byToken).to.deep.equal({ ok: false, code: 'E_UPDATE_REMOTE' })
    expect((await update('apply', cid)).stderr).to.match(/E_UPDATE_UNTRUSTED: .* on b, c/)
    expect(await cell.get<UpdateDocument>('b', 'update')).to.include({ root: null, rollout: null })
    await cell.trust(signers.directory)
  })

  it('takes a good release, although `kairos run` is killed at each step', async () => {
    good = await release('90.0.0', KILLS_LAUNCHER)
    // The lease of `b` holds the rollout back until `b` has restarted.
    await cell.stage.did('b', ['stable', '--without', 'b', '--wait'])
    await did('apply', good, '--trial', '1h', '--detach')
    await cell.untilUpdate('a', 'all have the release', (seen) => steps(seen) === 'staged,staged,staged')
    await cell.kill('b')

    await cell.untilUpdate('a', 'all have passed', (seen) => steps(seen) === 'passed,passed,passed')
    expect(cell.starts).to.deep.equal({ a: 1, b: 3, c: 1 })
    await cell.kill('a')
    expect(await running()).to.deep.equal(Array(3).fill('90.0.0 on trial'))

    const { stdout } = await update('apply', good)
    expect(stdout).to.include(`90.0.0 confirmed, ${good}`).and.not.include('on trial')
    await cell.untilUpdate('a', 'all are up to date', (seen) => steps(seen) === 'done,done,done')
    await cell.kill('b')
    expect(await running()).to.deep.equal(Array(3).fill('90.0.0'))
  })

  it('goes back from a release that crashes, also if the launcher is killed meanwhile, and halts', async () => {
    const starts = cell.starts['a']!
    cell.killAt('a', 'going back')
    const { code, stderr } = await update('apply', await release('90.1.0', PROGRAMS.crashing))
    expect(stderr).to.match(/E_UPDATE_HALTED: .* at a: .* ended with exit code 1/)
    expect(code).to.equal(4)
    await eventually('the launcher was killed', () => cell.starts['a']! > starts)
    expect(await running()).to.deep.equal(Array(3).fill('90.0.0'))
    const status = await update('status')
    expect(status.stdout).to.match(/^halted at: +a: the release has failed its trial/m)
    expect(status.code).to.equal(5)
  })

  it('goes back from a release that hangs, also if the launcher is killed meanwhile, and halts', async () => {
    const starts = cell.starts['a']!
    cell.killAt('a', 'going back')
    const cid = await release('90.2.0', PROGRAMS.hanging)
    const { stderr } = await update('apply', cid, '--ready-within', '1s')
    expect(stderr).to.match(/E_UPDATE_HALTED: .* at a: .* not ready within 1 s/)
    await eventually('the launcher was killed', () => cell.starts['a']! > starts)
    expect(await running()).to.deep.equal(Array(3).fill('90.0.0'))
  })

  it('still tells other operators which release it has confirmed', async () => {
    const answer = await cell.stage.did('a', ['query', 'update', '--all', '--json'])
    expect(answer).to.match(new RegExp(`"confirmed": ?"${good}"`))
  })

  it('tries a release with new formats without using them, so that it can be rolled back', async () => {
    const cid = await release('91.0.0', await migratingProgram())
    expect(steps(await did('apply', cid, '--trial', '1h'))).to.equal('passed,passed,passed')
    for (const name of cell.names)
      expect(await cell.call(name, 'later', { body: {} })).to.deep.equal({ ok: false, code: 'E_MEMBER_OUTDATED' })
    const starts = cell.starts['b']!
    cell.killAt('b', 'going back from the release on trial')
    expect((await did('rollback')).rollout?.state).to.equal('rolled back')
    expect(cell.starts['b']).to.equal(starts + 1)
    expect(await running()).to.deep.equal(Array(3).fill('90.0.0'))
    expect(migrated()).to.deep.equal([])
  })

  it('migrates when it has confirmed that release, and then refuses to go back', async () => {
    const { cid } = (await cell.get<UpdateDocument>('a', 'update')).rollout!
    const starts = cell.starts['b']!
    cell.killAt('b', 'the release is confirmed')
    await did('apply', cid)
    await eventually('the launcher was killed', () => cell.starts['b']! > starts, LONGEST_START_MS)
    await cell.untilUpdate('a', 'all are up to date', (seen) => steps(seen) === 'done,done,done')
    expect(await running()).to.deep.equal(Array(3).fill('91.0.0'))
    expect(migrated()).to.deep.equal(cell.names)
    await eventually('the new command is used', async () => (await cell.call('b', 'later', { body: {} })).ok)
    expect((await update('rollback')).stderr).to.match(/E_UPDATE_STATE: release 91.0.0 is confirmed/)
    expect((await update('apply', good)).stderr).to.match(
      /E_UPDATE_RELEASE: .* 90.0.0 is older than the running version 91.0.0/,
    )
    for (const name of cell.names)
      expect(readdirSync(cell.stage.path(name, 'update/releases'))).to.have.members([good, cid])
  })

  it('moves every member to a new root, although the release that brings it is not newer', async () => {
    const [version] = await running()
    const next = await makeSigners(cell.stage.path('next'), signers.directory)
    const { stderr } = await update('apply', await cell.add(await makeRelease(next, version!)))
    expect(stderr).to.include('not newer').and.include('version 2 of the root')
    for (const name of cell.names)
      await cell.untilUpdate(name, 'it has the new root', ({ newestRoot }) => newestRoot?.version === 2)
    const byOldKeys = await cell.stage.kairos('b', ['update', 'apply', await release('92.0.0', PROGRAMS.good)], LONG)
    expect(byOldKeys.stderr).to.match(/E_UPDATE_RELEASE: .* too few/)
  })

  it('has lost no acknowledged write, and has never run fewer than two nodes', async () => {
    await writers.stop()
    expect(writers.fewestRunning).to.equal(2)
    expect(writers.acknowledged.length).to.be.above(20)
    for (const name of cell.names) {
      const stored = new Set((await cell.stage.did(name, ['kv', 'ls', 'written/', '--keys-only'])).split('\n'))
      expect(writers.acknowledged.filter((key) => !stored.has(key))).to.deep.equal([])
    }
  })
})
