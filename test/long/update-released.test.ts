import { appendFileSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { makeWavePhase } from '../../bootstrap/recording/wave.ts'
import type { EpochDocument, ValidatorsDocument } from '../../node/app/start/operations.ts'
import { version } from '../../node/base/host/version.ts'
import { readLaunchState } from '../../node/ops/update/launch-state.ts'
import type { UpdateDocument } from '../../node/ops/update/routes.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { Checkout } from '../helpers/checkout.ts'
import { document, eventually, LONG_WORK, LONGEST_START_MS, type Stage } from '../helpers/processes.ts'
import { pushLines } from '../helpers/sensing/kept-readings.ts'
import { MainsSensors } from '../helpers/sensing/mains-sensors.ts'
import { PushedWaves } from '../helpers/sensing/pushed-waves.ts'
import { UpdateLoad } from '../helpers/update-load.ts'
import { buildReleaseOnce, UpdateMesh } from '../helpers/update-mesh.ts'
import { Meters, METERS, sense, SENSOR } from '../helpers/update-sensors.ts'
import { describeUpdateToClocks } from './update-to-clocks.ts'

const KEPT_EPOCHS = 16
const SWITCH = ['validator', 'move', 'policy', 'reference=auto']
const KEPT = ['--push', '--level', '--keep', '30d']

function valuesIn(csv: string): number[] {
  const [, ...rows] = csv.trim().split('\n')
  return rows.map((row) => Number(row.split(',')[2]))
}

describeUpdateToClocks()

describe('a mesh of release 0ff44b8 with small blocks and series that updates itself to this checkout under load', function () {
  this.timeout(LONG_WORK.timeoutMs)
  const NODES = ['alpha', 'beta', 'laptop']
  const ENV = { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_SIGNAL_SOURCE: 'none', KAIROS_PHASE_STALE_PERIODS: '8' }
  const EVENTS = 'validator move policy events=on'
  /** More than the small blocks with which a node begins its packs. */
  const BULK_BYTES = 9e6
  const [origin, dip] = [Date.now() / 1000, makeWavePhase([0, -0.6, -0.6, 0])]
  const loads = new Map<string, UpdateLoad>()
  let dipAt = origin + 1e6
  let old: Checkout | undefined
  let mesh: Operators
  let stage: Stage
  let waves: PushedWaves
  let cid: string
  /** What 0.6.0 has proved: an epoch, and one series up to a time. */
  let proved: { epoch: EpochDocument; to: string; checkpoint: string; csv: string }

  /** Runs a command with the installed program, which is the old one. A failed test leaves all output in `commands.log`. */
  async function installed(node: string, line: string, ...paths: string[]): Promise<string> {
    const { code, stdout, stderr } = await stage.kairos(node, [...line.split(' '), ...paths], { bin: old!.bin })
    const record = `${new Date().toISOString()} ${node}$ kairos ${line}\n${stderr}${stdout}\n`
    appendFileSync(stage.path('commands.log'), record)
    expect(code, record).to.equal(0)
    return stdout
  }
  /** Repeats a command that fails while a busy node is late. */
  const soon: typeof installed = (...args) =>
    eventually(args[1], () => installed(...args).catch(() => undefined)).catch(() => installed(...args))
  const run = (node: string) => mesh.runApart(node, ENV, old!.bin)
  const hasPacks = (): boolean => existsSync(stage.path('alpha', 'blocks', 'packs'))
  const loadGoesOn = (nodes = NODES) => Promise.all(nodes.map((node) => loads.get(node)!.goesOn()))
  const prove = (node: string, file: string, to: string) =>
    soon(node, `signal prove home --where room=hall --to ${to} --json -o`, stage.path(file))
  const verifyWithOld = (file: string) => installed('beta', 'signal verify -o -', stage.path(file))

  async function waitFor<T>(node: string, route: string, holds: (answer: T) => unknown): Promise<T> {
    let last: T | undefined
    const look = async () => (last = await document<T>(stage.path(node), route)) && Boolean(holds(last)) && last
    return eventually<T>(route, look, 4 * LONGEST_START_MS).catch(() =>
      expect.fail(`${route} of ${node} is still ${JSON.stringify(last)}`),
    )
  }
  const runs = (node: string, release: string, isOnTrial = false) =>
    waitFor<UpdateDocument>(
      node,
      'update',
      ({ running }) => running.version === release && running.isOnTrial === isOnTrial,
    )

  async function nextLockedEpoch(): Promise<EpochDocument> {
    const { height } = (await mesh.chain('alpha'))!
    const isLocked = (one: EpochDocument) => one.height > height + 1 && one.reference === 'mesh' && one.collapsed
    return waitFor('alpha', 'epochs/show', isLocked)
  }

  async function expectEventsRefused(node: string, named: string): Promise<void> {
    let refusal = ''
    await eventually(`${node} names ${named}`, async () => {
      const { code, stderr } = await stage.kairos(node, EVENTS.split(' '))
      refusal = stderr.replaceAll(/\s+/g, ' ')
      return code === 0 || refusal.includes(`read this motion: ${named}`)
    }).finally(() => expect(refusal, refusal).to.include(`read this motion: ${named}`))
  }

  async function expectNothingLost(): Promise<void> {
    await Promise.all(NODES.map((node) => loads.get(node)!.expectNothingLost(node === 'laptop' ? 'alpha' : node)))
  }

  async function found(): Promise<void> {
    for (const node of NODES) stage.programs.set(node, { bin: old!.bin })
    await mesh.found(['alpha', 'beta'], 1000, [], '--idle-epoch', '5s')
    await Promise.all(['alpha', 'beta'].map(run))
    await mesh.reach(1, ['alpha', 'beta'])
    await mesh.join('laptop', 'alpha', 'full', '--sleeps')
    await run('laptop')
    stage.programs.clear()
    for (const node of NODES) {
      await stage.did(node, ['signal', 'add', 'home', '--push', '--series', '--keep', '30d'])
      await stage.did(node, ['signal', 'add', 'power', ...KEPT])
    }
    const wave = (time: number) => 325 * Math.cos(2 * Math.PI * 50 * (time - origin) + dip(time - dipAt))
    waves = new PushedWaves(stage, 200)
    await waves.start({ alpha: wave, beta: wave })
    for (const node of NODES) loads.set(node, new UpdateLoad(stage, node))
    await loads.get('alpha')!.addBlocks(1e6)
  }

  async function proveWithOld(): Promise<void> {
    const epoch = await nextLockedEpoch()
    await installed('alpha', `epoch export ${epoch.height} -o`, stage.path('before.epoch'))
    const to = new Date().toISOString()
    await loadGoesOn()
    const { checkpoint } = JSON.parse(await prove('alpha', 'before.proof', to))
    proved = { epoch, to, checkpoint, csv: await verifyWithOld('before.proof') }
    for (const node of NODES) expect(proved.csv).to.include(`,"${node}",`)
  }

  before(async function () {
    old = await Checkout.of('0ff44b8')
    if (old === undefined) return this.skip()
    const built = await buildReleaseOnce()
    mesh = await Operators.open()
    stage = mesh.stage
    await stage.keeping(async () => {
      await found()
      await proveWithOld()
      await installed('alpha', 'backup --secrets --content -o', stage.path('before.backup'))
      await Promise.all(NODES.map((node) => installed(node, 'update trust', join(built, 'keys/root.json'))))
      cid = (await installed('alpha', 'add -r -Q', join(built, 'release'))).trim()
    })
  })
  afterEach(function () {
    stage?.tested(this.currentTest)
  })
  after(async () => {
    await Promise.all([waves?.stop(), ...loads.values().map((load) => load.stop())])
    await mesh?.close()
    await old?.remove()
  })

  it('tries the release, and writes only what 0.6.0 can read', async () => {
    await installed('alpha', `update apply ${cid} --trial 1h`)
    await runs('alpha', version().version, true)
    await loads.get('alpha')!.addBlocks(BULK_BYTES)
    await installed('alpha', 'signal set home --keep 60d')
    const { stderr } = await stage.kairos('alpha', ['signal', 'set', 'home', '--exclude', 'room=hall'])
    expect(stderr).to.include('E_MEMBER_OUTDATED')
    await nextLockedEpoch()
    // The proof makes the release hand in its readings, and the further load leaves it a backlog.
    await prove('alpha', 'trial.proof', new Date().toISOString())
    expect((await verifyWithOld('trial.proof')).split('\n')).to.include.members(proved.csv.split('\n'))
    await loadGoesOn()
    expect(hasPacks()).to.equal(false)
  })

  it('goes back to 0.6.0, which has all that was acknowledged', async () => {
    await installed('alpha', 'update rollback')
    await runs('alpha', '0.6.0')
    await nextLockedEpoch()
    await expectNothingLost()
  })

  it('confirms the release at one operator after the other, and refuses events while a member sleeps', async () => {
    await mesh.end('laptop')
    await installed('alpha', `update apply ${cid}`)
    await expectEventsRefused('alpha', 'beta')
    await installed('beta', `update apply ${cid}`)
    await expectEventsRefused('alpha', 'laptop')
    await expectEventsRefused('beta', 'a member of the cell alpha')
    await loads.get('alpha')!.addBlocks(BULK_BYTES)
    await loadGoesOn(['alpha', 'beta'])
    expect(hasPacks()).to.equal(true)
  })

  it('updates the sleeping member when it returns', async () => {
    await run('laptop')
    for (const node of NODES) await runs(node, version().version)
    await installed('alpha', 'stable --wait')
    expect(await soon('alpha', 'doctor')).to.include('events=on')
  })

  it('signs an event after the motion of its operators', async () => {
    type Listed = { isSigning: boolean; events: { end?: string; height: number }[] }
    const { id } = JSON.parse(await installed('alpha', `${EVENTS} --json`))
    await soon('beta', `validator vote ${id}`)
    for (const node of NODES) await waitFor<Listed>(node, 'signals/mains/events', ({ isSigning }) => isSigning)
    await nextLockedEpoch()
    dipAt = Date.now() / 1000
    const { events } = await waitFor<Listed>('laptop', 'signals/mains/events', (listed) => listed.events[0]?.end)
    expect(await installed('beta', 'signal events mains')).to.match(/ 49\.(39|40)\d Hz/)
    await installed('laptop', `epoch export ${events[0]!.height} -o`, stage.path('event.epoch'))
    const { meshId } = await stage.json<{ meshId: string }>('alpha', ['id'])
    const verify = ['epoch', 'verify', stage.path('event.epoch'), '--genesis', meshId]
    const { epoch } = await stage.json<{ epoch: EpochDocument }>('stranger', verify)
    expect([{ ...epoch.event, height: epoch.height }]).to.eql(events)
  })

  it('verifies the proofs and the backup from before, and proves the same epoch and series again', async () => {
    const { epoch, to, checkpoint, csv } = proved
    const { meshId } = await stage.json<{ meshId: string }>('alpha', ['id'])
    await installed('beta', `epoch export ${epoch.height} -o`, stage.path('after.epoch'))
    await prove('beta', 'after.proof', to)
    for (const when of ['before', 'after']) {
      for (const [node, ...trust] of [['alpha'], ['laptop'], ['stranger', '--genesis', meshId]] as const) {
        const verify = (kind: string): string[] => ['verify', stage.path(`${when}.${kind}`), ...trust]
        expect(await stage.json(node, ['epoch', ...verify('epoch')])).to.nested.include({ 'epoch.cid': epoch.cid })
        expect(await stage.did(node, ['signal', ...verify('proof'), '-o', '-'])).to.equal(csv)
      }
      await installed('stranger', `epoch verify --genesis ${meshId}`, stage.path(`${when}.epoch`))
    }
    await stage.did('stranger', ['signal', 'verify', stage.path('before.proof'), '--checkpoint', checkpoint])
    await stage.did('stranger', ['backup', 'verify', stage.path('before.backup')])
  })

  it('has lost no acknowledged key, block or reading, also after a restart with the installed program', async () => {
    await mesh.end('alpha')
    await run('alpha')
    await nextLockedEpoch()
    await expectNothingLost()
    await loads.get('laptop')!.expectNothingLost('laptop')
    await Promise.all(NODES.map((node) => soon(node, 'doctor')))
  })
})

describe('a mesh of release 0d9f658 that updates itself to this checkout under load, while a member sleeps', function () {
  this.timeout(LONG_WORK.timeoutMs)
  let old: Checkout | undefined
  let mesh: UpdateMesh
  let stage: Stage
  let mains: MainsSensors
  let meters: Meters
  /** What 0.5.0 has proved: an epoch, and the readings up to a time. */
  let proved: { epoch: EpochDocument; to: string; checkpoint: string; csv: string }

  const validators = () => stage.json<ValidatorsDocument>('host', ['validators'])
  const epochThat = (node: string, what: string, holds: (epoch: EpochDocument) => boolean) =>
    eventually(
      `${node} has an epoch that ${what}`,
      async () => {
        const epoch = await document<EpochDocument>(stage.path(node), 'epochs/show')
        return epoch !== undefined && holds(epoch) && epoch
      },
      2 * LONGEST_START_MS,
    )
  const prove = async (node: string, file: string, to: string): Promise<string> =>
    JSON.parse(await mesh.installed(node, 'signal', 'prove', 'power', '--to', to, '-o', stage.path(file), '--json'))
      .checkpoint
  const refusalOfSwitch = async (node: string): Promise<string> => {
    const { stderr } = await stage.kairos(node, SWITCH)
    expect(stderr).to.include('E_MOTION_REFUSED')
    return stderr.replaceAll(/\s+/g, ' ')
  }

  async function addSignals(): Promise<void> {
    mains = new MainsSensors(stage)
    for (const [at, site] of ['a', 'b', 'c', 'host'].entries()) {
      stage.programs.set(site, { bin: old!.bin })
      await mains.add(site, 10 * at)
    }
    stage.programs.clear()
    for (const site of METERS) await mesh.installed(site, 'signal', 'add', 'power', ...KEPT)
    meters = new Meters(stage)
  }

  /** The laptop leaves with readings that it has not handed in, and edits a file while it is away. */
  async function addLaptop(): Promise<void> {
    const ticket = (await mesh.installed('c', 'invite', '--sleeps', '-q')).trim()
    await mesh.installed('laptop', 'join', ticket, '--name', 'laptop', '--profile', 'test')
    const laptop = await mesh.run('laptop')
    await mesh.soon('laptop', 'kv', 'ls')
    await mesh.trust('laptop')
    await mesh.share('laptop')
    await mesh.editsArrive(['laptop'])
    await mesh.installed('laptop', 'signal', 'add', 'battery', ...KEPT)
    expect((await pushLines(stage, 'laptop', 'battery', [[1000 * Date.now(), 87]])).status).to.equal(204)
    await laptop.stop()
  }

  async function proveWithOld(): Promise<void> {
    const epoch = await epochThat('a', 'counts all sites', ({ reports }) => reports === 4)
    await mesh.installed('a', 'epoch', 'export', `${epoch.height}`, '-o', stage.path('before.epoch'))
    const to = new Date(Date.now() - 5000).toISOString()
    const checkpoint = await prove('a', 'before.proof', to)
    const csv = await mesh.installed('a', 'signal', 'verify', stage.path('before.proof'), '-o', '-')
    for (const site of METERS) expect(csv).to.include(`,"${site}",`)
    proved = { epoch, to, checkpoint, csv }
  }

  before(async function () {
    old = await Checkout.of('0d9f658')
    if (old === undefined) return this.skip()
    mesh = new UpdateMesh(old, { KAIROS_PHASE_STALE_PERIODS: '8' })
    // The site `a` hands its readings in all the time, and the others carry a backlog through their restarts.
    const envOf = { a: { KAIROS_READINGS_HAND_IN_S: '10' } }
    await mesh.found({ founding: ['--cell', 'alpha', '--idle-epoch', '5s'], envOf })
    stage = mesh.stage
    await stage.keeping(async () => {
      mesh.beginLoad()
      await addSignals()
      await addLaptop()
      await proveWithOld()
    })
  })
  afterEach(function () {
    stage?.tested(this.currentTest)
  })
  after(async () => {
    await Promise.all([mains?.stop(), meters?.stop()])
    await mesh?.close()
    await old?.remove()
  })

  it('tries the release, and goes back from it', async () => {
    await mesh.apply('a', '--trial', '1h')
    await mesh.worksWith(`${version().version} on trial`)
    await mesh.editsArrive()
    const series = await stage.kairos('b', ['signal', 'add', 'home', '--push', '--series', '--keep', '1d'])
    expect(series.stderr).to.include('E_MEMBER_OUTDATED')
    await mesh.installed('a', 'update', 'rollback')
    await mesh.worksWith('0.5.0')
  })

  it('confirms the release at one operator, whose proofs the other still verifies, and then at the other', async () => {
    await mesh.updateAlpha()
    await prove('a', 'between.proof', proved.to)
    const csv = await mesh.installed('host', 'signal', 'verify', stage.path('between.proof'), '-o', '-')
    expect(csv).to.equal(proved.csv)
    expect(await refusalOfSwitch('a')).to.include('can read this motion: host')
    await mesh.apply('host')
    await mesh.worksWith(version().version)
  })

  it('refuses to switch the reference, because the sleeping member could then not fetch the release', async () => {
    for (const [node, named] of [
      ['a', 'laptop'],
      ['host', 'a member of the cell alpha'],
    ] as const)
      await eventually(`${node} names ${named}`, async () => (await refusalOfSwitch(node)).includes(named))
  })

  it('updates the sleeping member when it returns, and stores the roster', async () => {
    mesh.edit('laptop', 'written-while-away')
    await mesh.run('laptop')
    const hasUpdated = async () => (await readLaunchState(stage.path('laptop'))).current?.version === version().version
    await eventually('the laptop has updated', hasUpdated, 4 * LONGEST_START_MS)
    await mesh.editsArrive(['a', 'b', 'laptop'])
    await mesh.soon('a', 'member', 'rename', 'laptop', 'notebook')
  })

  it('switches its signal to the mesh as the reference, and is then phase-locked', async () => {
    expect((await epochThat('a', 'counts all sites', ({ reports }) => reports === 4)).reference).to.equal('oscillator')
    const moved = async () => (await stage.kairos('host', [...SWITCH, '--json'])).stdout || undefined
    const { id } = JSON.parse(await eventually('the motion', moved))
    const holds = async () => (await validators()).policy.reference === 'auto'
    const { members } = (await validators()).operators.find(({ cell }) => cell === 'alpha')!
    for (const { name: node } of members.filter(({ isValidator }) => isValidator))
      await eventually(
        `${node} votes`,
        async () => (await stage.kairos(node, ['validator', 'vote', id])).code === 0 || holds(),
      )
    for (const node of ['host', 'laptop']) {
      const isLocked = ({ reference, collapsed }: EpochDocument) => reference === 'mesh' && collapsed
      const { frequency } = await epochThat(node, 'is phase-locked to the mesh', isLocked)
      expect(frequency?.hz).to.be.closeTo(50.03, 0.002)
    }
  })

  it('verifies the proofs from before, and proves the same epoch and readings again', async () => {
    const { epoch, to, csv } = proved
    const { meshId } = await stage.json<{ meshId: string }>('a', ['id'])
    const trusts = (checkpoint: string): [string, ...string[]][] => [
      ['a'],
      ['laptop'],
      ['stranger', '--genesis', meshId],
      ['stranger', '--checkpoint', checkpoint],
    ]
    const checkpoint = `${epoch.height}:${epoch.cid}`
    const proofs = [['before.proof', proved.checkpoint]]
    for (const maker of ['a', 'host']) {
      await mesh.installed(maker, 'epoch', 'export', `${epoch.height}`, '-o', stage.path(`${maker}.epoch`))
      proofs.push([`${maker}.proof`, await prove(maker, `${maker}.proof`, to)])
    }
    for (const file of ['before.epoch', 'a.epoch', 'host.epoch']) {
      const verify = ['epoch', 'verify', stage.path(file)]
      for (const [node, ...trust] of trusts(checkpoint))
        expect((await stage.json<{ epoch: EpochDocument }>(node, [...verify, ...trust])).epoch.cid).to.equal(epoch.cid)
      await mesh.installed('stranger', ...verify, '--checkpoint', checkpoint)
    }
    for (const [file, own] of proofs)
      for (const [node, ...trust] of trusts(own!))
        expect(await stage.did(node, ['signal', 'verify', stage.path(file!), '-o', '-', ...trust])).to.equal(csv)
  })

  it('has lost no acknowledged write, edit or reading', async () => {
    await meters.stop()
    await mesh.expectNothingLost('laptop')
    expect(meters.acknowledged.length).to.be.above(100)
    for (const node of ['c', 'host']) {
      const values = valuesIn(await mesh.installed(node, 'signal', 'export', 'power'))
      expect(new Set(values).size).to.equal(values.length)
      expect(values).to.include.members(meters.acknowledged)
    }
    expect(valuesIn(await mesh.installed('c', 'signal', 'export', 'battery'))).to.deep.equal([87])
  })
})

describe('a mesh of release 1d45bbe that updates itself to this checkout under load', function () {
  this.timeout(LONG_WORK.timeoutMs)
  this.bail(true)
  let old: Checkout | undefined
  let mesh: UpdateMesh
  let stage: Stage

  before(async function () {
    old = await Checkout.of('1d45bbe')
    if (old === undefined) return this.skip()
    mesh = new UpdateMesh(old, { KAIROS_MESH_KEEP_EPOCHS: `${KEPT_EPOCHS}` })
    await mesh.found({
      founding: ['--cell', 'alpha', '--idle-epoch', '2s'],
      envOf: { a: SENSOR },
      onStart: (name, child) => name === 'a' && sense(child.stdin),
    })
    stage = mesh.stage
    await stage.keeping(async () => {
      await eventually('epochs are pruned', async () => (await mesh.height('a')) > 2 * KEPT_EPOCHS)
      expect((await stage.kairos('a', ['epoch', 'show', '2'])).code).not.to.equal(0)
    })
    mesh.beginLoad()
  })
  afterEach(function () {
    stage?.tested(this.currentTest)
  })
  after(async () => {
    await mesh?.close()
    await old?.remove()
  })

  it('tries the release, and goes back from it', async () => {
    await mesh.apply('a', '--trial', '1h')
    await mesh.worksWith(`${version().version} on trial`)
    await mesh.editsArrive()
    await eventually('the sensor in the pipe is read', async () => {
      const { stdout } = await stage.kairos('a', ['signal', 'default', '--json'])
      return stdout !== '' && JSON.parse(stdout).sites.some(({ name, state }) => name === 'a' && state === 'running')
    })
    await mesh.installed('a', 'update', 'rollback')
    await mesh.worksWith('0.1.0')
  })

  it('confirms the release, at one operator after the other', async () => {
    await mesh.updateAlpha()
    await mesh.apply('host')
    await mesh.worksWith(version().version)
  })

  it('has lost no acknowledged write and no edit, on the devices and at the host', () => mesh.expectNothingLost())

  it('lets a new node join, whose reports count in the chain', async () => {
    const ticket = (await mesh.installed('c', 'invite', '-q')).trim()
    await stage.did('d', ['join', ticket, '--name', 'd', '--profile', 'test'])
    sense((await stage.runApart('d', [], { env: SENSOR, keepStdin: true })).stdin)
    await mesh.cell.voters(4)
    await eventually('d counts', async () => /^d .* yes/m.test(await stage.did('host', ['epoch', 'show'])))
  })
})
