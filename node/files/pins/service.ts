import { CID } from 'multiformats/cid'
import {
  isQuarantined,
  pinCount,
  pinOf,
  allocate,
  defaultReplication,
  replicationOf,
  seats,
  type AgreedPin,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { LocalPins } from '../content/index.ts'
import { Scheduler, type PeriodicTask, type ScheduledTasks } from '../../base/host/scheduler.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { PinFilter, PinPage } from './routes.ts'
import type { PinImportLine, PinOperations, PinReads } from './types.ts'
import type {
  PinOptions,
  PinRemoval,
  PinRewrite,
  PinStatusDocument,
  PinSummary,
  PinUpdate,
  PinWait,
} from './schemas.ts'
import type { Service } from '../../base/host/service.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { expireClaims } from './agreed-claims.ts'
import { AgreedPins } from './pinset.ts'
import type { PinsetIndex } from './pinset-index.ts'
import { namesOf } from './documents.ts'
import { drainAndLeave, type Drain } from './drain.ts'
import { expirePins, reportSpace } from './periodic-tasks.ts'
import { cellHealth, summaryOf, trackedHealth, type PinHealth } from './health.ts'
import { Reconciler, Recovery, type Recovering } from './reconciler.ts'
import { StatusPages, Observer, type StatusFilter } from './status.ts'
import type { PinCell, PinContent, PinMesh, Proofs } from './ports.ts'
import { Repairer, type RepairPolicy } from './repairer.ts'
import { Tracker, type Tracked } from './tracker/index.ts'
import { untilPinned } from './wait.ts'
import type { CellState } from '../../mesh/cell/index.ts'

const SPACE_MS = 30_000
const EXPIRY_MS = 5_000
const REPAIR_MS = 2_000
const RELEASE_MS = 2_000
/** Pins that the next start is told to look at; with more it looks at all. */
const MAX_OPEN = 10_000
/** Commands that expire pins, one after the other. */
const MAX_EXPIRY_ROUNDS = 100
const PIN = 'pin/'

export interface NodePinsInit {
  cell: PinCell
  mesh: PinMesh & Recovering
  content: PinContent
  local: LocalPins
  /** Follows the cell already. */
  pinsetIndex: PinsetIndex
  proofs: Proofs
  policy: RepairPolicy
  /** Bytes for blocks on this node. */
  measure: () => Promise<{ freeBytes: number; totalBytes: number }>
  /** The time by which pins expire; the machine's clock unless told. */
  now?: () => number
  log: Log
  scheduler?: Scheduler
  onEvent?: (event: PinEvent) => void
  /** The machine's time, Unix milliseconds. */
  system?: () => number
}

/** `agreed`, `removed` and `replaced` (the whole pinset) are about the cell, the others about the copy of this node. */
export interface PinEvent {
  change: 'agreed' | 'removed' | 'replaced' | 'moved' | 'pinned' | 'failed' | 'unpinned'
  cid?: string
  name?: string
  reason?: string
}

/** The pins of a full node: its cell agrees on them, and this node holds those that are allocated to it. */
export class NodePins implements PinOperations, Service {
  readonly name = 'pins'
  readonly #init: NodePinsInit
  readonly #tracker: Tracker
  readonly #agreed: AgreedPins
  readonly #applied: AgreedPins
  readonly #observer: Observer
  readonly #pages: StatusPages
  readonly #recovery: Recovery
  readonly #repairer: Repairer
  readonly #reconciler: Reconciler
  readonly #tasks: readonly PeriodicTask[]
  #scheduled: ScheduledTasks | undefined
  readonly #stopped = new AbortController()
  #unsubscribe = (): void => {}
  #comparing: Promise<void> = Promise.resolve()
  #isCompared = false
  #hasRead = false
  /** Pins that have changed but could not be compared with what is held here. */
  readonly #unlooked = new Set<string>()

  constructor(init: NodePinsInit) {
    const { cell, mesh, content, local, pinsetIndex, proofs, policy, log, measure, system = machineTime } = init
    this.#init = init
    this.#tracker = new Tracker({
      now: system,
      pins: local,
      fetch: ({ origins, members = [] }, onProblem) => content.fetch(origins, { members, onProblem }),
      onChange: (cid) => this.#trackerChanged(cid),
    })
    const agreed = (this.#agreed = new AgreedPins({ cell, content, mesh, pinsetIndex, system }))
    const applied = (this.#applied = new AgreedPins({ cell: asApplied(cell), content, mesh, pinsetIndex, system }))
    this.#observer = new Observer({ cell, mesh, local, tracker: this.#tracker, proofs, system })
    this.#reconciler = new Reconciler({
      now: system,
      cell,
      self: mesh.self,
      local,
      tracker: this.#tracker,
      observer: this.#observer,
      pinsetIndex,
      onFailed: (cid, error) => {
        this.#unlooked.add(cid)
        log.error('a changed pin was not looked at', { cid, reason: messageOf(error) })
      },
    })
    this.#pages = new StatusPages({ mesh, agreed, applied, observer: this.#observer })
    const [tracker, reconciler] = [this.#tracker, this.#reconciler]
    this.#recovery = new Recovery({ cell, mesh, agreed, applied, local, tracker, reconciler })
    const onMoved = (reason: string): void => init.onEvent?.({ change: 'moved', reason })
    this.#repairer = new Repairer({ cell, mesh, observer: this.#observer, proofs, policy, log, onMoved, now: system })
    this.#tasks = [
      { name: 'space', everyMs: SPACE_MS, run: () => reportSpace(cell, mesh.self, measure) },
      { name: 'expiry', everyMs: EXPIRY_MS, run: () => this.#expire() },
      { name: 'repair', everyMs: REPAIR_MS, run: (signal) => this.#repair(signal) },
      { name: 'release', everyMs: RELEASE_MS, run: (signal) => this.#reconciler.release(signal) },
    ]
  }

  async start(): Promise<void> {
    const { cell } = this.#init
    this.#unsubscribe = cell.subscribe(
      (keys) => this.#changed(keys),
      () => {
        this.#look(Promise.resolve(undefined))
        this.#init.onEvent?.({ change: 'replaced' })
      },
    )
    this.#init.local.onLost((root) => this.#reconciler.changed(root.toString()))
    this.#look(this.#init.pinsetIndex.watch())
    this.#scheduled = (this.#init.scheduler ?? new Scheduler(this.#init.log)).schedule(this.#tasks)
  }

  async stop(): Promise<void> {
    const { pinsetIndex } = this.#init
    this.#stopped.abort()
    this.#unsubscribe()
    pinsetIndex.unwatch()
    await this.#scheduled?.stop()
    await this.#reconciler.settled()
    await this.#tracker.stop()
    await this.#comparing
    const open = [...this.#tracker.cids(), ...this.#reconciler.leaving, ...this.#unlooked]
    if (this.#isCompared && open.length <= MAX_OPEN) pinsetIndex.looked(open)
  }

  /** How many pins of this node are in each status that is not final. */
  get counts(): Partial<Record<Tracked['status'], number>> {
    return this.#tracker.counts()
  }

  async summary(): Promise<PinSummary> {
    const { cell, local, policy } = this.#init
    return { agreed: pinCount(cell.tree), ...(await summaryOf(this.#tracker, local)), repair: policy.enabled }
  }

  /** For `doctor`. */
  async health(): Promise<PinHealth> {
    const cell = await cellHealth({ ...this.#init, isRepairing: this.#init.policy.enabled })
    return { ...trackedHealth(this.#tracker, this.#init.system?.()), cell }
  }

  /** The peer ids of the members that are likely to get a copy of new content. The cell decides. */
  placement(options: PinOptions): string[] {
    return placementOf(this.#init.cell.tree, options, this.#init.mesh)
  }

  /** @see drainAndLeave */
  drain(how: Drain, signal: AbortSignal): AsyncGenerator<number> {
    return drainAndLeave(this.#init, how, signal)
  }

  add(path: string, options: PinOptions, signal: AbortSignal) {
    return this.#agreed.add(path, options, signal)
  }

  async *addAndWait(path: string, options: PinOptions, wait: PinWait, signal: AbortSignal) {
    const { cid } = await this.#agreed.add(path, options, signal)
    const look = async (): Promise<PinStatusDocument> => this.#statusOf(await this.#agreed.pin(cid, signal), signal)
    yield* untilPinned(look, wait, signal, this.doneSignal(cid))
  }

  doneSignal(cid: string): AbortSignal | undefined {
    return this.#tracker.doneSignal(cid)
  }

  remove(path: string, signal: AbortSignal, which?: PinRemoval) {
    return this.#agreed.remove(path, signal, which)
  }

  update(from: string, to: string, options: PinUpdate, signal: AbortSignal) {
    return this.#agreed.update(from, to, options, signal)
  }

  list(filter: PinFilter, page: PinPage) {
    return this.#agreed.list(this.#filterOf(filter), page)
  }

  #filterOf({ local, ...filter }: PinFilter): PinFilter {
    return local === true ? { ...filter, allocatedTo: this.#init.mesh.self } : filter
  }

  stale(): PinReads {
    const applied = this.#applied
    const pages = new StatusPages({ mesh: this.#init.mesh, agreed: applied, applied, observer: this.#observer })
    return {
      list: (filter, page) => applied.list(this.#filterOf(filter), page),
      get: (path, signal) => applied.get(path, signal),
      status: (path, options, signal) => pages.status(path, options, signal),
      statuses: (filter, page, signal) => pages.statuses(filter, page, signal),
      plan: () => this.#plan(),
      export: () => applied.export(),
    }
  }

  get(path: string, signal: AbortSignal) {
    return this.#agreed.get(path, signal)
  }

  status(path: string, options: { local: boolean }, signal: AbortSignal) {
    return this.#pages.status(path, options, signal)
  }

  statuses(filter: StatusFilter, page: PinPage & { local: boolean }, signal: AbortSignal) {
    return this.#pages.statuses(filter, page, signal)
  }

  async recover(path: string | undefined, options: { local: boolean }, signal: AbortSignal) {
    return { recovered: await this.#recovery.run(path, options, signal) }
  }

  async *verify(path: string, { repair }: { repair: boolean }, signal: AbortSignal) {
    const { cid } = await this.#agreed.pin(path, signal)
    const get = this.#init.content.fetch([], { isRemote: true })
    yield* this.#init.local.verify(CID.parse(cid), { repair, get, signal })
  }

  /** Resolves when this node knows what it is to hold, and has unpinned the rest. @throws {CodedError} E_NO_QUORUM */
  async known(): Promise<void> {
    await this.#init.cell.read()
    await this.#comparing
    await this.#reconciler.settled()
    await this.#tracker.unpinned()
  }

  /**
   * A node that has just started may have an old or empty state, and may have lost its record of what it holds. Once it
   * has caught up with its cell, it may collect garbage also without a quorum.
   *
   * @throws {CodedError} E_NO_QUORUM
   */
  async caughtUp(): Promise<void> {
    if (!this.#hasRead) await this.#init.cell.read()
    this.#hasRead = true
    await this.#comparing
    await this.#reconciler.settled()
  }

  async plan() {
    await this.#init.cell.read()
    return this.#plan()
  }

  async #plan() {
    const plan = await this.#repairer.plan(this.#stopped.signal)
    const peers = plan.moves.flatMap(({ add, drop }) => [...add, ...drop])
    return { ...plan, names: namesOf(new Set(peers), (peerId) => this.#init.mesh.nameOf(peerId)) }
  }

  export() {
    return this.#agreed.export()
  }

  import(lines: AsyncIterable<PinImportLine>, rewrite: PinRewrite, signal: AbortSignal) {
    return this.#agreed.import(lines, rewrite, signal)
  }

  #statusOf(pin: AgreedPin, signal: AbortSignal): Promise<PinStatusDocument> {
    return this.#observer.status(pin, { local: false }, signal)
  }

  #changed(keys: readonly string[]): void {
    const { tree } = this.#init.cell
    for (const key of keys) {
      if (!key.startsWith(PIN)) continue
      const cid = key.slice(PIN.length)
      this.#tellAgreed(cid, pinOf(tree, cid))
      this.#reconciler.changed(cid)
    }
  }

  #tellAgreed(cid: string, pin: AgreedPin | undefined): void {
    if (pin === undefined) this.#init.onEvent?.({ change: 'removed', cid })
    else this.#init.onEvent?.({ change: 'agreed', cid, name: pin.name })
  }

  #trackerChanged(cid: string): void {
    const tracked = this.#tracker.statusOf(cid)
    if (tracked?.status === 'pin_error')
      this.#init.onEvent?.({ change: 'failed', cid, reason: tracked.reason?.message ?? '' })
    if (tracked !== undefined) return
    const isOurs = pinOf(this.#init.cell.tree, cid)?.allocations.includes(this.#init.mesh.self) === true
    this.#init.onEvent?.({ change: isOurs ? 'pinned' : 'unpinned', cid })
  }

  /** Compares agreed pins with what is held here, in the background: all of them can take long. */
  #look(missed: Promise<string[] | undefined>): void {
    const { log } = this.#init
    const { signal } = this.#stopped
    this.#isCompared = false
    this.#comparing = this.#comparing
      .then(async () => {
        const changed = await missed
        const only = changed && (await this.#hasLost(changed)) ? undefined : changed
        if (!signal.aborted) await this.#reconciler.compare(signal, only)
        this.#isCompared = !signal.aborted
      })
      .catch((error: unknown) => {
        log.error('what is held here was not compared with what is agreed', { reason: messageOf(error) })
      })
  }

  /** @returns whether pins other than these are not whole here: a block was found lost while nobody was told of it */
  async #hasLost(changed: readonly string[]): Promise<boolean> {
    const { local } = this.#init
    const { pinning, failed } = (await local.stat()).pins
    const held = await Promise.all(changed.map((cid) => local.get(CID.parse(cid))))
    return pinning + failed > held.filter((pin) => pin !== undefined && pin.state !== 'pinned').length
  }

  async #expire(): Promise<void> {
    const { cell, mesh, pinsetIndex, now = machineTime } = this.#init
    for (let round = 0; round < MAX_EXPIRY_ROUNDS && cell.isLeader; round++) {
      const claims = await expireClaims({ cell, self: mesh.self }, now())
      if (claims + (await expirePins(cell, pinsetIndex, now())) === 0) return
    }
  }

  async #repair(signal: AbortSignal): Promise<void> {
    this.#repairer.watch()
    await this.#repairer.step(signal)
  }
}

/**
 * Returns the members that would get a copy of new content now, by the cell's rules. This node comes first: it has the
 * bytes. Unless the user names holders, members that are away or in quarantine are left out if the others can hold the
 * minimum.
 */
function placementOf(
  tree: Tree,
  options: PinOptions,
  mesh: Pick<PinMesh, 'self' | 'peerIdOf' | 'isConnected'>,
): string[] {
  const able = seats(tree).filter(({ draining }) => !draining)
  const asked = { min: options.replicationMin, max: options.replicationMax }
  const wanted = options.allocations?.map((member) => mesh.peerIdOf(member)) ?? [mesh.self]
  const seatOf = (peerId: string): number[] => able.filter((one) => one.peerId === peerId).map(({ seat }) => seat)
  const preferred = wanted.flatMap(seatOf)
  const rules = { ...replicationOf(asked, defaultReplication(able)), cid: '', preferred, kept: [] }
  const present = able.filter(
    ({ peerId }) => (peerId === mesh.self || mesh.isConnected(peerId)) && !isQuarantined(tree, peerId),
  )
  const chosen = allocate(options.allocations === undefined ? present : able, rules) ?? allocate(able, rules) ?? []
  return able.filter(({ seat }) => chosen.includes(seat)).map(({ peerId }) => peerId)
}

/** The cell as far as this node has applied it: `read` does not ask a majority for what is newer. */
function asApplied(cell: CellState): CellState {
  return {
    get tree() {
      return cell.tree
    },
    get applied() {
      return cell.applied
    },
    get isLeader() {
      return cell.isLeader
    },
    read: async () => {},
    submit: (request) => cell.submit(request),
    requireKnown: (type) => cell.requireKnown(type),
    subscribe: (listener, onReplaced) => cell.subscribe(listener, onReplaced),
  }
}
