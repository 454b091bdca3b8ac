import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { version } from '../../node/base/host/version.ts'
import type { UpdateDocument } from '../../node/ops/update/routes.ts'
import type { Checkout } from './checkout.ts'
import { ROOT } from './kairos.ts'
import { eventually, LONG_WORK, LONGEST_START_MS, type Stage } from './processes.ts'
import { UpdateCell, UpdateWriters, type UpdateCellOptions } from './update-cell.ts'

const EDIT_PAUSE_MS = 10_000
const DEVICES = ['a', 'b']

let building: Promise<string> | undefined

/**
 * Takes minutes, so the variable `TEST_RELEASE` can name an earlier result. It rewrites `dist`, so only one file of a tier
 * may call it.
 *
 * @returns a directory with `keys` and `release`
 */
export async function buildReleaseOnce(): Promise<string> {
  return process.env['TEST_RELEASE'] ?? (await (building ??= buildRelease()))
}

async function buildRelease(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'kairos-signed-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  for (const args of [['root'], ['--out', join(directory, 'release')]])
    await promisify(execFile)('npm', ['run', 'release', '--', ...args, '--keys', join(directory, 'keys')], {
      cwd: ROOT,
    })
  return directory
}

/**
 * A mesh of an earlier release, with a signed release of this checkout. The cell alpha has the nodes `a`, `b` and `c`, of
 * which two sync the folder `notes`. The node `host` is the operator beta, and hosts the folder.
 */
export class UpdateMesh {
  cell!: UpdateCell
  stage!: Stage
  readonly #bin: string
  readonly #env: NodeJS.ProcessEnv
  readonly #written = new Map<string, string>()
  #built = ''
  #cid = ''
  #writers: UpdateWriters | undefined
  #editing: Promise<void> | undefined
  readonly #ended = new AbortController()

  /** @param env - the variables of all nodes */
  constructor(old: Checkout, env: NodeJS.ProcessEnv) {
    this.#bin = old.bin
    this.#env = { KAIROS_UPDATE_METHOD: 'launcher', ...env }
  }

  async found(options: UpdateCellOptions): Promise<void> {
    this.#built = await buildReleaseOnce()
    const prepare = (stage: Stage) => this.#foundBeta(stage)
    this.cell = await UpdateCell.open(this.#env, { ...options, bin: this.#bin, prepare })
    await this.stage.keeping(async () => {
      await this.#addFolder()
      await this.installed('b', 'signal', 'add', 'heat', '--push', '--level')
      for (const name of [...this.cell.names, 'host']) await this.trust(name)
      this.#cid = (await this.installed('a', 'add', '-r', '-Q', join(this.#built, 'release'))).trim()
    })
  }

  async close(): Promise<void> {
    await this.#endLoad()
    await this.cell?.close()
  }

  /** Runs a command with the installed program, which is the old one. */
  installed(node: string, ...args: string[]): Promise<string> {
    return this.stage.did(node, args, { bin: this.#bin, ...LONG_WORK })
  }

  /** Repeats a command until it succeeds. */
  async soon(node: string, ...args: string[]): Promise<void> {
    await eventually(args.join(' '), async () => (await this.stage.kairos(node, args)).code === 0)
  }

  /** Starts a node outside the cell's three voters with the installed program. */
  run(node: string, env: NodeJS.ProcessEnv = {}) {
    return this.stage.runApart(node, [], { bin: this.#bin, env: { ...this.#env, ...env } })
  }

  trust(node: string): Promise<string> {
    return this.installed(node, 'update', 'trust', join(this.#built, 'keys/root.json'))
  }

  apply(node: string, ...flags: string[]): Promise<string> {
    return this.installed(node, 'update', 'apply', this.#cid, ...flags)
  }

  async height(node: string): Promise<number> {
    return (await this.stage.json<{ chain: { height: number } }>(node, ['status'])).chain.height
  }

  /** Updates the cell alpha, and waits until its voters have ended their trials. */
  async updateAlpha(): Promise<void> {
    await this.apply('a')
    await this.cell.untilUpdate('a', 'the voters are up to date', ({ rollout }) =>
      rollout!.members.every(({ name, step }) => step === 'done' || !this.cell.names.includes(name)),
    )
    await this.worksWith(version().version)
  }

  /** Waits until the versions run, and the chain and a signal have gone on with them. */
  async worksWith(expected: string): Promise<void> {
    await this.cell.whole()
    for (const name of this.cell.names) {
      const { running } = await this.cell.get<UpdateDocument>(name, 'update')
      expect(`${running.version}${running.isOnTrial ? ' on trial' : ''}`, name).to.equal(expected)
    }
    const height = await this.height('host')
    await eventually('the chain goes on', async () => (await this.height('host')) > height + 2)
    await eventually('the named signal runs', async () => {
      await this.cell.call('b', 'signals/heat/readings', { body: { values: [20] } })
      return /^b .* running/m.test((await this.stage.kairos('c', ['signal', 'heat'])).stdout)
    })
  }

  async share(device: string): Promise<void> {
    mkdirSync(this.stage.path(`${device}-notes`))
    await this.installed('a', 'folder', 'share', 'notes', device, '--as', 'writer')
    await this.soon(device, 'folder', 'join', 'notes', this.stage.path(`${device}-notes`))
  }

  /** Writes keys through every voter, and edits the folder. */
  beginLoad(): void {
    this.#writers = new UpdateWriters(this.cell, 1000)
    this.#editing = this.#keepEditing()
  }

  edit(device: string, name: string): void {
    this.#written.set(name, randomBytes(2000).toString('hex'))
    writeFileSync(this.stage.path(`${device}-notes`, name), this.#written.get(name)!)
  }

  async editsArrive(devices = DEVICES): Promise<void> {
    const added = new Set([...this.#written.keys()].filter((name) => !name.endsWith('diary')))
    const isAt = (device: string): boolean => added.isSubsetOf(this.#filesOf(`${device}-notes`))
    await eventually('each device has the files of the others', () => devices.every(isAt), 2 * LONGEST_START_MS)
  }

  /** Ends the load. @param further - members that have the keys and the folder too */
  async expectNothingLost(...further: string[]): Promise<void> {
    const { stage } = this
    await this.#endLoad()
    const { fewestRunning, acknowledged } = this.#writers!
    expect(fewestRunning).to.equal(2)
    expect(acknowledged.length).to.be.above(20)
    for (const name of [...this.cell.names, ...further]) {
      const stored = new Set((await stage.did(name, ['kv', 'ls', 'written/', '--keys-only'])).split('\n'))
      expect(acknowledged.filter((key) => !stored.has(key))).to.deep.equal([])
    }
    const devices = [...DEVICES, ...further]
    for (const device of [...devices, ...devices]) await this.installed(device, 'folder', 'status', 'notes', '--wait')
    for (const device of devices) expect(this.#filesOf(`${device}-notes`)).to.deep.equal(this.#written)
    await eventually('the host has the newest version', async () => {
      const { copies } = await stage.json<{ copies?: { hosts: { state: string }[] } }>('a', [
        'folder',
        'status',
        'notes',
      ])
      return copies?.hosts[0]!.state === 'held'
    })
    await this.installed('host', 'folder', 'recover', stage.path('recovered'), '--key', stage.path('notes.key'))
    expect(this.#filesOf('recovered')).to.deep.equal(this.#written)
  }

  /** Beta joins before any epoch is pruned. */
  async #foundBeta(stage: Stage): Promise<void> {
    this.stage = stage
    const ticket = (await this.installed('c', 'invite', '--cell', 'beta', '-q')).trim()
    await this.installed('host', 'join', ticket, '--name', 'host', '--profile', 'test')
    await this.run('host')
    const { peerId } = await stage.json<{ peerId: string }>('host', ['id'])
    await this.soon('c', ...`validator move operator --name beta --cell beta --weight 1 --member ${peerId}`.split(' '))
    await this.soon('host', 'host', 'allow', 'alpha', '--space', '1GiB')
  }

  async #addFolder(): Promise<void> {
    const directory = this.stage.path('a-notes')
    mkdirSync(directory)
    const key = await this.installed('a', 'folder', 'add', directory, '--name', 'notes', '--with', 'beta')
    writeFileSync(this.stage.path('notes.key'), key)
    await this.share('b')
  }

  /** Each device adds files, and keeps rewriting one. */
  async #keepEditing(): Promise<void> {
    for (let count = 0; !this.#ended.signal.aborted; count++, await delay(EDIT_PAUSE_MS))
      for (const device of DEVICES) for (const name of [count, 'diary']) this.edit(device, `${device}-${name}`)
  }

  async #endLoad(): Promise<void> {
    this.#ended.abort()
    await Promise.all([this.#editing, this.#writers?.stop()])
  }

  #filesOf(directory: string): Map<string, string> {
    const names = readdirSync(this.stage.path(directory)).filter((name) => !name.startsWith('.'))
    return new Map(names.map((name) => [name, readFileSync(this.stage.path(directory, name), 'utf8')]))
  }
}
