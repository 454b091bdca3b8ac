/** A folder that this device syncs: its record, its loop, and the watch on the home cell. */
import { existsSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { backoffMs, jittered } from '../../../../../protocols/shared/backoff.ts'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { rest } from '../../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { hasLeftMesh } from '../../../../mesh/membership/index.ts'
import { roleOf, type Version } from '../format/index.ts'
import { startSync, type RunningSync } from '../sync/loop.ts'
import { unmarkFolder } from '../sync/marker.ts'
import type { DirectStatus, FolderSync, SyncStatus } from '../sync/ports.ts'
import { catchUpWithHosts } from './catch-up.ts'
import { FolderContents } from './contents.ts'
import { endLinksWithoutFiles } from './links.ts'
import type { Neighbourhood } from './neighbourhood.ts'
import { continuesLists } from './new-home.ts'
import { Reporter } from './other-devices.ts'
import type { FolderRow, FolderStatus } from './routes.ts'
import { saveSpare } from './spare-version.ts'
import { Vault, type Device } from './vault.ts'
import { neighboursOf, summariseDirect, waitingOf } from './waiting.ts'
import { writeFileDurable } from '../../../../base/storage/files.ts'

const record = z.strictObject({
  id: z.string(),
  cell: z.string(),
  name: z.string(),
  directory: z.string(),
  marker: z.string(),
  /** The hashes of the access lists that this device has seen. */
  lists: z.array(z.string()),
  /** The paths that this device holds. It is absent for a whole folder. */
  only: z.array(z.string()).exactOptional(),
})
const codec = defineCodec('folder record', 655_360, record)
export type FolderRecord = z.infer<typeof record>

/** A folder with this file beside its index sends no litter. */
const IGNORES_LITTER = 'ignores-litter'

const storeOf = (node: NodeContext) => node.store('folder-devices')
const stateOf = (node: NodeContext, id: string): string => join(node.paths.root, 'folders', id)

export async function readRecords(node: NodeContext): Promise<FolderRecord[]> {
  const records: FolderRecord[] = []
  for await (const [, value] of storeOf(node).entries()) records.push(codec.decode(value))
  return records
}

export class Joined {
  readonly record: FolderRecord
  readonly vault: Vault
  readonly reporter: Reporter
  /** The cells that were asked whether the folder has moved to them, and those whose claim contradicts this device. */
  readonly askedCells = new Set<string>()
  readonly rivalHomes = new Set<string>()
  /** It is present while the folder runs. */
  contents: FolderContents | undefined
  readonly #device: Device
  readonly #stop = new AbortController()
  readonly #saving = new Semaphore(1)
  #sync: RunningSync | undefined
  #watching: Promise<void> | undefined
  #catchingUp: Promise<void> | undefined
  /** The CID of the access lists in the spare file. */
  #spared: string | undefined
  #failure = 'the folder has not started'

  constructor(device: Device, given: FolderRecord) {
    this.record = given
    this.#device = device
    this.vault = new Vault(device, given, (version) => this.#saving.run(() => this.#accept(version)))
    this.reporter = new Reporter(device, this.vault)
  }

  /** Records a new folder. An index from an earlier time is dropped, because it would turn missing files into deletions. */
  static async create(device: Device, given: FolderRecord): Promise<Joined> {
    await rm(stateOf(device.node, given.id), { recursive: true, force: true })
    await mkdir(stateOf(device.node, given.id), { recursive: true, mode: 0o700 })
    await writeFileDurable(join(stateOf(device.node, given.id), IGNORES_LITTER), '')
    await storeOf(device.node).put(given.id, codec.encode(given))
    return new Joined(device, given)
  }

  /** Stops, and returns the folder at its new home. The index stays, and the lists make this device refuse the old home. */
  async movedTo(home: Pick<FolderRecord, 'cell' | 'lists'>): Promise<Joined> {
    await this.stop()
    const moved = { ...this.record, ...home }
    await this.#saving.run(() => storeOf(this.#device.node).put(moved.id, codec.encode(moved)))
    return new Joined(this.#device, moved)
  }

  get spareFile(): string {
    return join(stateOf(this.#device.node, this.record.id), 'spare-version')
  }

  get isRunning(): boolean {
    return this.#sync !== undefined
  }

  /** Undefined until this device has read a version, and after it was taken off the folder. */
  get role(): FolderRow['role'] {
    return this.vault.opened && roleOf(this.vault.opened.version.access, this.#device.node.membership.self.peerId)
  }

  get sync(): RunningSync {
    if (this.#sync !== undefined) return this.#sync
    throw new CodedError('E_FOLDER_PATH', this.#failure, { hint: 'check the disk, and restart the node' })
  }

  /** A folder that cannot start is reported as failed, and does not keep the others from starting. */
  async start(neighbourhood: Neighbourhood): Promise<void> {
    const { node } = this.#device
    const { id, directory, marker } = this.record
    const { name } = node.membership.self
    try {
      this.#sync = await startSync({
        directory,
        marker,
        stateDirectory: stateOf(node, id),
        device: name,
        only: this.record.only,
        ignoresLitter: existsSync(join(stateOf(node, id), IGNORES_LITTER)),
        store: this.vault,
        neighbours: neighbourhood.of(this.record),
        readOnly: () => this.role === 'reader',
        now: () => node.clock.system(),
        clock: node.clock,
        onState: this.#announcer(),
        onRound: () => {
          this.#report()
          this.#keepSpare()
        },
      })
      this.contents = new FolderContents(this.record, stateOf(node, id), this.#sync)
      this.#watching = this.#watch(this.#sync)
    } catch (error) {
      this.#failure = `the folder's index cannot be opened (${codeOf(error)})`
    }
  }

  async stop(): Promise<void> {
    const { contents } = this
    this.contents = undefined
    this.#stop.abort()
    await Promise.all([contents?.stop(), this.#sync?.stop(), this.#watching, this.#catchingUp])
    await Promise.all([this.reporter.settled(), this.#saving.settled()])
    this.vault.release()
  }

  async forget(): Promise<void> {
    const { node } = this.#device
    const { id, directory, marker } = this.record
    await this.stop()
    await this.reporter.leave()
    await this.#saving.run(() => storeOf(node).del(id))
    await rm(stateOf(node, id), { recursive: true, force: true })
    // The disk may be gone, which is a usual reason to remove a folder.
    await unmarkFolder(directory, marker).catch(() => undefined)
  }

  select(only: string[]): Promise<void> {
    const save = async (): Promise<void> => {
      this.#stop.signal.throwIfAborted()
      const { only: _, ...whole } = this.record
      await storeOf(this.#device.node).put(whole.id, codec.encode(only.length === 0 ? whole : { ...whole, only }))
      if (only.length === 0) delete this.record.only
      else this.record.only = only
    }
    return this.sync.select(only, () => this.#saving.run(save))
  }

  status(): SyncStatus {
    const nothing = { files: 0, bytes: 0 }
    const failed = { reason: this.#failure, ...nothing, pending: nothing, conflicts: [], skipped: [] }
    return this.#sync?.status() ?? { state: 'failed', ...failed }
  }

  lastSeen(): string | undefined {
    return this.#sync?.lastSeen()
  }

  trashed(): FolderStatus['trash'] {
    const files = this.#sync?.trash.files ?? []
    const unstored = this.#sync?.trash.unstored ?? 0
    return { files: files.length, bytes: files.reduce((sum, { size }) => sum + size, 0), unstored }
  }

  async verify(signal: AbortSignal): Promise<void> {
    if (this.status().state !== 'paused') return this.sync.verify(signal)
    throw new CodedError('E_INVALID_INPUT', `the folder ${this.record.name} is paused, so its files are not read`, {
      hint: `run ${kairos(`folder resume ${this.record.name}`, '"')} first`,
    })
  }

  /** Scans and merges, but waits only until `deadline` aborts. An unfinished scan is never reported as in sync. */
  async scanned(deadline: AbortSignal, options?: { mayDelay: boolean }): Promise<SyncStatus> {
    const done = new AbortController()
    const waited = rest(2 ** 31 - 1, anySignal([deadline, done.signal]))
    const fresh = await Promise.race([this.#sync?.syncNow(options), waited]).finally(() => done.abort())
    const status = fresh ?? this.status()
    const isUnproven = fresh === undefined && (status.state === 'in sync' || status.state === 'incomplete')
    return isUnproven ? { ...status, state: 'syncing' } : status
  }

  row(status: SyncStatus = this.status()): FolderRow {
    const { state, reason, version, files, bytes, pending, conflicts } = status
    const { id, cell, name, directory, only } = this.record
    const counts = { files, bytes, pending, conflictCopies: conflicts.length, ...(only && { only }) }
    const own = { name, id, cell, directory, ...(this.role && { role: this.role }) }
    const directStatus = reason === undefined ? undefined : this.directStatus()
    const waiting = waitingOf(this.#device.node, this, status, neighboursOf(directStatus))
    const isAway = waiting !== undefined || status.code === 'E_PEER_UNREACHABLE'
    const cause = !isAway ? status.cause : hasLeftMesh(this.#device.node, cell) ? 'home-left' : 'home-unreachable'
    const causes = [...new Set([cause ?? [], status.skipCauses ?? []].flat())]
    const why = { reason: reason ?? null, ...((reason !== undefined || status.skipped.length > 0) && { causes }) }
    const direct = isAway && summariseDirect(directStatus)
    return { ...own, state, ...why, version: version ?? null, ...counts, ...waiting, ...direct }
  }

  directStatus(): DirectStatus | undefined {
    return this.#sync?.directStatus()
  }

  #report(): void {
    const status = this.status()
    // Nothing is wrong with a device that waits for the home cell, and others would read "cannot sync" for days.
    if (waitingOf(this.#device.node, this, status) === undefined)
      this.reporter.note(status, this.record.only !== undefined)
  }

  /** A failure must not stop the sync, and the next round tries again. */
  #keepSpare(): void {
    const version = this.vault.opened?.version
    if (version === undefined || version.access.cid === this.#spared) return
    this.#spared = version.access.cid
    this.#saving
      .run(() => saveSpare(this.#device.node, this.spareFile, version.cid))
      .catch(() => (this.#spared = undefined))
  }

  /** Events reach the journal, so they hold only the id, and mark trouble and its end rather than every save. */
  #announcer(): (status: SyncStatus) => void {
    let announced: string | undefined
    return ({ state }) => {
      this.contents?.noteChange()
      if (state === 'paused') this.#report()
      if (state === 'syncing' || state === announced) return
      announced = state
      this.#device.node.events.publish('folder', { id: this.record.id, state })
    }
  }

  async #accept({ access: { hashes } }: Version): Promise<void> {
    const { id, lists, cell } = this.record
    // A join sends the newer files to everybody on the older list.
    const rejoin = `run ${kairos('folder rm', '"')}, repeat any unshare, and only then run ${kairos('folder join', '"')}`
    if (!continuesLists(lists, hashes))
      throw new CodedError('E_FOLDER_INVALID', `the cell ${cell} offers an older or forked access list`, {
        hint: this.vault.mayBeBehindHosts
          ? `that cell was restored, and syncing continues by itself when an owner's device has fetched the later lists from a host. If no host has them, ${rejoin}`
          : `if that cell was restored or recovered, ${rejoin}`,
      })
    if (hashes.length === lists.length || this.#stop.signal.aborted) return
    await storeOf(this.#device.node).put(id, codec.encode({ ...this.record, lists: hashes }))
    this.record.lists = hashes
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    await catchUpWithHosts(this.#device, this.vault.address, signal).catch((error: unknown) => {
      const log = this.#device.node.log.forComponent('kairos:folders')
      if (!signal.aborted) log.warn("a host's version was not merged", { id: this.record.id, reason: messageOf(error) })
    })
    this.#catchingUp = undefined
  }

  async #endLinks(signal: AbortSignal): Promise<void> {
    await endLinksWithoutFiles(this.#device, this.vault, signal).catch((error: unknown) => {
      const log = this.#device.node.log.forComponent('kairos:folders')
      if (!signal.aborted)
        log.warn('the links to deleted files were not ended', { id: this.record.id, code: codeOf(error) })
    })
  }

  async #watch(sync: FolderSync): Promise<void> {
    const { signal } = this.#stop
    const { home } = this.#device
    const { address } = this.vault
    for (let failures = 0; !signal.aborted;) {
      try {
        const { version = null, isBehindHost, hasLinks, damaged = [] } = (await home.head(address, signal)) ?? {}
        if (isBehindHost === true && !signal.aborted) this.#catchingUp ??= this.#catchUp(signal)
        // Other verbs open the head too, so only the loop knows which version it has merged.
        if (failures > 0 || damaged.length > 0 || version !== sync.status().version) sync.wake()
        failures = 0
        if (hasLinks === true) await this.#endLinks(signal)
        await home.watch(address, version, signal)
      } catch {
        // The loop meets the same failure and reports it.
        if (failures === 0 && !signal.aborted) sync.wake()
        await rest(jittered(backoffMs(failures++, 500, 15_000)), signal)
      }
    }
  }
}
