import type { Writable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import type { EpochDocument, ValidatorsDocument } from '../../node/app/start/operations.ts'
import { version } from '../../node/base/host/version.ts'
import { readLaunchState } from '../../node/ops/update/launch-state.ts'
import { Checkout } from '../helpers/checkout.ts'
import { document, eventually, LONG_WORK, LONGEST_START_MS, type Stage } from '../helpers/processes.ts'
import { pushLines } from '../helpers/sensing/kept-readings.ts'
import { MainsSensors } from '../helpers/sensing/mains-sensors.ts'
import { UpdateMesh } from '../helpers/update-mesh.ts'

const KEPT_EPOCHS = 16
const SWITCH = ['validator', 'move', 'policy', 'reference=auto']
const KEPT = ['--push', '--level', '--keep', '30d']
const METERS = ['a', 'b', 'host']
/** The signal `default`, as the tutorial of that release sets it up. */
const SENSOR = {
  KAIROS_SIGNAL_SOURCE: 'stdin',
  KAIROS_SIGNAL_COLUMN: 'volts',
  KAIROS_SIGNAL_TIME_COLUMN: 'time',
  KAIROS_SIGNAL_RATE_HZ: '50',
  KAIROS_SIGNAL_PERIOD_S: '0.2',
  KAIROS_SIGNAL_BLOCK: '10',
  KAIROS_EMISSARY_TAU_MAX: '8',
  KAIROS_MASTER_TAU_MAX: '20',
}

/** Prints a wave of 5 Hz as CSV. The line with the names of the columns comes once, however often the node restarts. */
function sense(output: Writable): void {
  let ms = Date.now()
  output.write('time,volts\n')
  const timer = setInterval(() => {
    let lines = ''
    for (; ms < Date.now(); ms += 20) lines += `${ms},${Math.cos((2 * Math.PI * (ms % 200)) / 200).toFixed(3)}\n`
    output.write(lines)
  }, 200).unref()
  output.on('error', () => clearInterval(timer))
}

/** Pushes a reading to each site's signal `power` every second. No two readings have the same value. */
class Meters {
  readonly acknowledged: number[] = []
  readonly #loops: Promise<void>[]
  #count = 0
  #isOver = false

  constructor(stage: Stage) {
    this.#loops = METERS.map((site) => this.#push(stage, site))
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#loops)
  }

  async #push(stage: Stage, site: string): Promise<void> {
    for (; !this.#isOver; await delay(1000)) {
      const value = this.#count++
      const answer = await pushLines(stage, site, 'power', [[1000 * Date.now(), value]]).catch(() => undefined)
      if (answer?.status === 204) this.acknowledged.push(value)
    }
  }
}

function valuesIn(csv: string): number[] {
  const [, ...rows] = csv.trim().split('\n')
  return rows.map((row) => Number(row.split(',')[2]))
}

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
    await eventually('the sensor in the pipe is read', async () =>
      /^a .* running/m.test((await stage.kairos('a', ['signal', 'default'])).stdout),
    )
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
