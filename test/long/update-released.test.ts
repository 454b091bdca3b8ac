import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import type { Writable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { version } from '../../node/base/host/version.ts'
import type { UpdateDocument } from '../../node/ops/update/routes.ts'
import { Checkout } from '../helpers/checkout.ts'
import { ROOT } from '../helpers/kairos.ts'
import { eventually, LONG_WORK, LONGEST_START_MS, type Stage } from '../helpers/processes.ts'
import { UpdateCell, UpdateWriters } from '../helpers/update-cell.ts'

const KEPT_EPOCHS = 16
const EDIT_PAUSE_MS = 5000
const DEVICES = ['a', 'b']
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

// The cell alpha has three nodes, of which two sync a folder and one has a sensor. The operator beta hosts the folder.
describe('a mesh of release 1d45bbe that updates itself to this checkout under load', function () {
  this.timeout(LONG_WORK.timeoutMs)
  this.bail(true)
  let old: Checkout | undefined
  let cell: UpdateCell
  let stage: Stage
  let writers: UpdateWriters
  let cid: string
  let editing: Promise<void> | undefined
  let isEditing = true
  const written = new Map<string, string>()

  /** Runs a command with the installed program, which is the old one. */
  const installed = (node: string, ...args: string[]) => stage.did(node, args, { bin: old!.bin, ...LONG_WORK })
  const soon = (node: string, ...args: string[]) =>
    eventually(args.join(' '), async () => (await stage.kairos(node, args)).code === 0)
  const release = (...args: string[]) =>
    promisify(execFile)('npm', ['run', 'release', '--', ...args, '--keys', stage.path('keys')], { cwd: ROOT })
  const chain = async (node: string) => (await stage.json(node, ['status'])).chain
  const filesOf = (directory: string) =>
    new Map(
      readdirSync(stage.path(directory))
        .filter((name) => !name.startsWith('.'))
        .map((name) => [name, readFileSync(stage.path(directory, name), 'utf8')]),
    )

  /** Each device adds files, and keeps rewriting one. */
  async function edit(): Promise<void> {
    for (let count = 0; isEditing; count++, await delay(EDIT_PAUSE_MS))
      for (const device of DEVICES)
        for (const name of [`${device}-${count}`, `${device}-diary`]) {
          written.set(name, randomBytes(2000).toString('hex'))
          writeFileSync(stage.path(`${device}-notes`, name), written.get(name)!)
        }
  }

  /** Beta joins before any epoch is pruned. */
  async function foundBeta(given: Stage): Promise<void> {
    stage = given
    const ticket = (await installed('c', 'invite', '--cell', 'beta', '-q')).trim()
    await installed('host', 'join', ticket, '--name', 'host', '--profile', 'test')
    const env = { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_MESH_KEEP_EPOCHS: `${KEPT_EPOCHS}` }
    await stage.runApart('host', [], { bin: old!.bin, env })
    const { peerId } = await stage.json('host', ['id'])
    await soon('c', ...`validator move operator --name beta --cell beta --weight 1 --member ${peerId}`.split(' '))
    await soon('host', 'host', 'allow', 'alpha', '--space', '1GiB')
  }

  /** Waits until the versions run, and the chain and a signal have gone on with them. */
  async function worksWith(expected: string): Promise<void> {
    await cell.whole()
    for (const name of cell.names) {
      const { running } = await cell.get<UpdateDocument>(name, 'update')
      expect(`${running.version}${running.isOnTrial ? ' on trial' : ''}`, name).to.equal(expected)
    }
    const { height } = await chain('host')
    await eventually('the chain goes on', async () => (await chain('host')).height > height + 2)
    await eventually('the named signal runs', async () => {
      await cell.call('b', 'signals/heat/readings', { body: { values: [20] } })
      return /^b .* running/m.test((await stage.kairos('c', ['signal', 'heat'])).stdout)
    })
  }

  async function editsArrive(): Promise<void> {
    const added = [...written.keys()].filter((name) => !name.endsWith('diary'))
    const isAt = (device: string): boolean => new Set(added).isSubsetOf(filesOf(`${device}-notes`))
    await eventually('each device has the files of the other', () => DEVICES.every(isAt), 2 * LONGEST_START_MS)
  }

  before(async function () {
    old = await Checkout.of('1d45bbe')
    if (old === undefined) return this.skip()
    cell = await UpdateCell.open(
      { KAIROS_MESH_KEEP_EPOCHS: `${KEPT_EPOCHS}` },
      {
        bin: old.bin,
        founding: ['--cell', 'alpha', '--idle-epoch', '2s'],
        prepare: foundBeta,
        envOf: { a: SENSOR },
        onStart: (name, child) => name === 'a' && sense(child.stdin),
      },
    )
    await stage.keeping(async () => {
      for (const device of DEVICES) mkdirSync(stage.path(`${device}-notes`))
      const key = await installed('a', 'folder', 'add', stage.path('a-notes'), '--name', 'notes', '--with', 'beta')
      writeFileSync(stage.path('notes.key'), key)
      await installed('a', 'folder', 'share', 'notes', 'b', '--as', 'writer')
      await soon('b', 'folder', 'join', 'notes', stage.path('b-notes'))
      await installed('b', 'signal', 'add', 'heat', '--push', '--level')
      await release('root')
      await release('--out', stage.path('release'))
      for (const name of [...cell.names, 'host']) await installed(name, 'update', 'trust', stage.path('keys/root.json'))
      cid = (await installed('a', 'add', '-r', '-Q', stage.path('release'))).trim()
      await eventually('epochs are pruned', async () => (await chain('a')).height > 2 * KEPT_EPOCHS)
      expect((await stage.kairos('a', ['epoch', 'show', '2'])).code).not.to.equal(0)
    })
    writers = new UpdateWriters(cell, 250)
    editing = edit()
  })
  afterEach(function () {
    stage?.tested(this.currentTest)
  })
  after(async () => {
    isEditing = false
    await Promise.all([editing, writers?.stop()])
    await cell?.close()
    await old?.remove()
  })

  it('tries the release, and goes back from it', async () => {
    await installed('a', 'update', 'apply', cid, '--trial', '1h')
    await worksWith(`${version().version} on trial`)
    await editsArrive()
    await eventually('the sensor in the pipe is read', async () =>
      /^a .* running/m.test((await stage.kairos('a', ['signal', 'default'])).stdout),
    )
    await installed('a', 'update', 'rollback')
    await worksWith('0.1.0')
  })

  it('confirms the release, at one operator after the other', async () => {
    await installed('a', 'update', 'apply', cid)
    await cell.untilUpdate('a', 'all are up to date', (seen) =>
      seen.rollout!.members.every(({ step }) => step === 'done'),
    )
    await worksWith(version().version)
    await installed('host', 'update', 'apply', cid)
    await worksWith(version().version)
  })

  it('has lost no acknowledged write and no edit, on the devices and at the host', async () => {
    isEditing = false
    await Promise.all([editing, writers.stop()])
    expect(writers.fewestRunning).to.equal(2)
    expect(writers.acknowledged.length).to.be.above(20)
    for (const name of cell.names) {
      const stored = new Set((await stage.did(name, ['kv', 'ls', 'written/', '--keys-only'])).split('\n'))
      expect(writers.acknowledged.filter((key) => !stored.has(key))).to.deep.equal([])
    }
    for (const device of [...DEVICES, ...DEVICES]) await installed(device, 'folder', 'status', 'notes', '--wait')
    for (const device of DEVICES) expect(filesOf(`${device}-notes`)).to.deep.equal(written)
    await eventually(
      'the host has the newest version',
      async () => (await stage.json('a', ['folder', 'status', 'notes'])).copies?.hosts[0].state === 'held',
    )
    await installed('host', 'folder', 'recover', stage.path('recovered'), '--key', stage.path('notes.key'))
    expect(filesOf('recovered')).to.deep.equal(written)
  })

  it('lets a new node join, whose reports count in the chain', async () => {
    const ticket = (await installed('c', 'invite', '-q')).trim()
    await stage.did('d', ['join', ticket, '--name', 'd', '--profile', 'test'])
    sense((await stage.runApart('d', [], { env: SENSOR, keepStdin: true })).stdin)
    await cell.voters(4)
    await eventually('d counts', async () => /^d .* yes/m.test(await stage.did('host', ['epoch', 'show'])))
  })
})
