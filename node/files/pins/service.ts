/**
 * A pin goes through four steps, and `NodePins` connects them.
 *
 * 1. The cell agrees on the pin and on its holders (`pinset.ts`).
 * 2. Each member sees the change (`#changed`), and compares what it should hold with what it holds (`reconciler.ts`).
 * 3. The member fetches what it lacks, and lets go of what it no longer has to hold (`tracker/`).
 * 4. The leader watches the holders (`status.ts`), and moves the copies of those that are lost (`repairer.ts`).
 *
 * Every step starts from the agreed pinset and from the disk, so a node that has crashed simply runs them again.
 */
import { CID } from 'multiformats/cid'
import { isDraining, pinCount, pinOf, pinsHeldBy, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { LocalPins } from '../content/index.ts'
import { Scheduler, type PeriodicTask, type ScheduledTasks } from '../../base/host/scheduler.ts'
import { steadyClock, type WallClock } from '../../base/host/wall-clock.ts'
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
import type { Asker } from '../../base/http/caller.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { expireClaims } from './claims/agreed-claims.ts'
import { actionsFor, claimedIn, forReader } from './claims/readers.ts'
import type { Removals } from './claims/removals.ts'
import { findHealing, takeCensus, type Census } from './copies/census.ts'
import type { CopyGuard } from './copies/guard.ts'
import { isHeldWithout, pinnedCopies } from './copies/release.ts'
import { AgreedPins } from './pinset.ts'
import type { PinsetIndex } from './pinset-index.ts'
import { namesOf } from './documents.ts'
import { drainAndLeave, type Drain, type DrainInit } from './drain.ts'
import { expirePins, SpaceReporter } from './periodic-tasks.ts'
import { cellHealth, summaryOf, trackedHealth, type PinHealth } from './health.ts'
import type { PinVersions } from './optional.ts'
import { VERSION_CLAIMS } from './claims/version-claims.ts'
import { placementOf } from './placement.ts'
import { Reconciler, Recovery, type Recovering } from './reconciler.ts'
import { StatusPages, Observer, type StatusFilter } from './status.ts'
import type { PinCell, PinContent, PinMesh, Proofs } from './ports.ts'
import { MAX_SHOWN, Repairer, type RepairPolicy } from './repairer.ts'
import { isRefusal, Tracker, type Tracked } from './tracker/index.ts'
import { untilPinned } from './wait.ts'
import { asApplied } from './as-applied.ts'
import { restartClaims } from './claims/timed-claims.ts'

const EXPIRY_MS = 5_000
const REPAIR_MS = 2_000
const RELEASE_MS = 2_000
/** Commands that expire pins, one after the other. */
const MAX_EXPIRY_ROUNDS = 100
const MAX_REMOVED = 4096
const PIN = 'pin/'

export interface NodePinsInit {
  cell: PinCell
  mesh: PinMesh & Recovering
  content: PinContent
  local: LocalPins
  /** Follows the cell already. */
  pinsetIndex: PinsetIndex
  proofs: Proofs
  removals?: Removals
  versions?: () => Promise<PinVersions>
  /** Absent only where there are no blocks to check. */
  guard?: CopyGuard
  /** Asks another member, as `isDrained` of this class answers. */
  askDrained?: (peerId: string, cid: string, signal: AbortSignal) => Promise<boolean>
  policy: RepairPolicy
  /** Bytes for blocks on this node. */
  measure: () => Promise<{ freeBytes: number; totalBytes: number }>
  /** Returns why the block store cannot be written. */
  findWriteFault?: () => Promise<string | undefined>
  /** It defaults to the machine's clock. */
  clock?: WallClock
  log: Log
  scheduler?: Scheduler
  onEvent?: (event: PinEvent) => void
  /** How many pins the tracker may queue in memory. */
  maxQueued?: number
}

/** `agreed`, `removed` and `replaced` (the whole pinset) are about the cell, the others about the copy of this node. */
export interface PinEvent {
  change: 'agreed' | 'removed' | 'replaced' | 'moved' | 'pinned' | 'failed' | 'unpinned'
  cid?: string
  name?: string
  reason?: string
  /** For the pin of a feature, the actions of which a token needs one to see the event. */
  needs?: string[]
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
  readonly #space: SpaceReporter
  #counting: Promise<Census> | undefined
  readonly #tasks: readonly PeriodicTask[]
  #scheduled: ScheduledTasks | undefined
  readonly #stopped = new AbortController()
  #unsubscribe = (): void => {}
  #comparing: Promise<void> = Promise.resolve()
  #hasRead = false
  /** The state before the newest change, and what it said of the pins of features that have been removed since. */
  #treeBefore: PinCell['tree'] | undefined
  readonly #lastNeeds = new BoundedMap<string, string[]>(MAX_REMOVED)
  /** The pins in the backlog that the tracker does not know, as last counted. */
  #waiting = { queued: 0, failed: 0 }

  constructor(init: NodePinsInit) {
    const { cell, mesh, content, local, pinsetIndex, proofs, log, clock = steadyClock() } = init
    this.#init = init
    this.#tracker = new Tracker({
      now: clock.now,
      pins: local,
      fetch: ({ origins, members = [] }, onProblem, onBusy) => content.fetch(origins, { members, onProblem, onBusy }),
      onChange: (cid) => this.#trackerChanged(cid),
    })
    const agreed = (this.#agreed = new AgreedPins({ ...init, clock }))
    const applied = (this.#applied = new AgreedPins({
      cell: asApplied(cell),
      content,
      mesh,
      pinsetIndex,
      clock,
      versions: init.versions,
    }))
    const hasBacklog = (): boolean => this.#reconciler.hasBacklog
    this.#observer = new Observer({ cell, mesh, local, tracker: this.#tracker, hasBacklog, proofs, system: clock.now })
    this.#reconciler = new Reconciler({
      now: clock.now,
      cell,
      self: mesh.self,
      local,
      tracker: this.#tracker,
      observer: this.#observer,
      pinsetIndex,
      isStored: (cid) => local.isStored(cid),
      guard: init.guard,
      maxQueued: init.maxQueued,
      onFailed: (cid, error) => log.error('a changed pin was not looked at', { cid, reason: messageOf(error) }),
    })
    this.#pages = new StatusPages({ mesh, agreed, applied, observer: this.#observer })
    const [tracker, reconciler] = [this.#tracker, this.#reconciler]
    const countParked = (): Promise<number> => this.#countWaiting().then(() => this.#waiting.failed)
    this.#recovery = new Recovery({ cell, mesh, agreed, applied, local, tracker, reconciler, countParked })
    const onMoved = (reason: string): void => init.onEvent?.({ change: 'moved', reason })
    const isDrained = async (peerId: string, cid: string, signal: AbortSignal): Promise<boolean> =>
      peerId === mesh.self ? this.isDrained(cid, signal) : (init.askDrained?.(peerId, cid, signal) ?? true)
    this.#repairer = new Repairer({ ...init, observer: this.#observer, onMoved, isDrained, now: clock.now })
    this.#space = new SpaceReporter({ ...init, self: mesh.self, tracker })
    this.#tasks = [
      { name: 'expiry', everyMs: EXPIRY_MS, run: () => this.#expire() },
      { name: 'repair', everyMs: REPAIR_MS, run: (signal) => this.#repair(signal) },
      { name: 'release', everyMs: RELEASE_MS, run: (signal) => this.#release(signal) },
    ]
  }

  async start(): Promise<void> {
    const { cell, local, pinsetIndex } = this.#init
    this.#unsubscribe = cell.subscribe(
      (keys) => this.#changed(keys),
      () => {
        this.#treeBefore = cell.tree
        this.#init.onEvent?.({ change: 'replaced' })
      },
    )
    this.#treeBefore = cell.tree
    local.onLost((root) => this.#reconciler.changed(root.toString()))
    local.listExpected(() => this.#reconciler.waiting())
    pinsetIndex.onRebuild(() => this.#resume())
    this.#resume()
    this.#space.task.start()
    this.#scheduled = (this.#init.scheduler ?? new Scheduler(this.#init.log)).schedule(this.#tasks)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#unsubscribe()
    this.#init.pinsetIndex.stopComparing()
    await Promise.all([this.#scheduled?.stop(), this.#space.task.stop()])
    await this.#init.guard?.settled()
    await this.#reconciler.settled()
    await this.#tracker.stop()
    await this.#comparing
    // This waits for a running call, and reads nothing more.
    await this.#reconciler.fill(this.#stopped.signal)
  }

  /** How many pins of this node are in each status that is not final. */
  get counts(): Partial<Record<Tracked['status'], number>> {
    const counts = this.#tracker.counts()
    const { queued, failed } = this.#waiting
    if (queued > 0) counts.pin_queued = (counts.pin_queued ?? 0) + queued
    if (failed > 0) counts.pin_error = (counts.pin_error ?? 0) + failed
    return counts
  }

  async summary(): Promise<PinSummary> {
    const { cell, local, policy } = this.#init
    await this.#countWaiting()
    const here = await summaryOf({ counts: () => this.counts }, local)
    return { agreed: pinCount(cell.tree), ...here, repair: policy.enabled }
  }

  /** For `doctor`. */
  async health(): Promise<PinHealth> {
    const census = await this.census()
    const cell = await cellHealth({ ...this.#init, isRepairing: this.#init.policy.enabled })
    const { failed, underWay } = trackedHealth(this.#tracker, this.#init.clock?.now())
    failed.count += this.#waiting.failed
    underWay.count += this.#waiting.queued
    const leaving = new Set(this.#reconciler.leaving)
    const isDrained = isDraining(this.#init.cell.tree, this.#init.mesh.self)
    const withheld = this.#init.guard?.withheld.filter(({ cid }) => isDrained || leaving.has(cid)) ?? []
    return { failed, underWay, cell, census, withheld }
  }

  /** Callers that come together, as the checks of `doctor` do, share one count. */
  census(): Promise<Census> {
    const parts = { ...this.#init, observer: this.#observer, leaving: new Set(this.#reconciler.leaving) }
    this.#counting ??= this.summary()
      .then((own) => takeCensus({ ...parts, own }, this.#stopped.signal))
      .finally(() => (this.#counting = undefined))
    return this.#counting
  }

  findHealing(cids: readonly string[]): Promise<string[]> {
    return findHealing({ ...this.#init, observer: this.#observer }, cids, this.#stopped.signal)
  }

  /** The peer ids of the members that are likely to get a copy of new content. The cell decides. */
  placement(options: PinOptions): string[] {
    return placementOf(this.#init.cell.tree, options, this.#init.mesh)
  }

  /** @see drainAndLeave */
  async *drain(how: Drain, signal: AbortSignal): AsyncGenerator<number> {
    await this.caughtUp()
    const init: DrainInit = {
      ...this.#init,
      countLeaving: () => this.#reconciler.countLeaving(),
      leaving: () => this.#reconciler.leaving,
      statusOf: (pin, ended) => this.#statusOf(pin, ended),
    }
    yield* drainAndLeave(init, how, signal)
  }

  /** Whether the other holders have just read this node's blocks of a pin, so that the leader may take the copy away. */
  async isDrained(cid: string, signal: AbortSignal): Promise<boolean> {
    const { cell, guard, mesh } = this.#init
    const pin = pinOf(cell.tree, cid)
    if (pin === undefined || guard === undefined) return guard === undefined
    const seen = await this.#statusOf(pin, signal)
    const others = pinnedCopies(seen).filter(({ peerId }) => peerId !== mesh.self)
    const unreadable = others.length === 0 ? undefined : await guard.poll(pin, others, { signal: this.#stopped.signal })
    return unreadable !== undefined && (unreadable.length === 0 || isHeldWithout(seen, [mesh.self, ...unreadable]))
  }

  add(path: string, options: PinOptions, asker: Asker) {
    return this.#agreed.add(path, options, asker)
  }

  async *addAndWait(path: string, options: PinOptions, wait: PinWait, asker: Asker) {
    const { cid } = await this.#agreed.add(path, options, asker)
    const look = async (): Promise<PinStatusDocument> =>
      this.#statusOf(await this.#agreed.pin(cid, asker), asker.signal)
    yield* untilPinned(look, wait, asker.signal, this.doneSignal(cid))
  }

  doneSignal(cid: string): AbortSignal | undefined {
    return this.#tracker.doneSignal(cid)
  }

  statusesOf(cids: readonly string[], signal: AbortSignal): Promise<PinStatusDocument[]> {
    const found = cids.flatMap((cid) => pinOf(this.#init.cell.tree, cid) ?? [])
    return this.#observer.statuses(found, { local: false }, signal)
  }

  remove(path: string, asker: Asker, which?: PinRemoval) {
    return this.#agreed.remove(path, asker, which)
  }

  update(from: string, to: string, options: PinUpdate, asker: Asker) {
    return this.#agreed.update(from, to, options, asker)
  }

  list(filter: PinFilter, page: PinPage, asker: Asker) {
    return this.#agreed.list(this.#filterOf(filter, asker), page)
  }

  #filterOf({ local, ...filter }: PinFilter, asker: Asker): PinFilter {
    return forReader(local === true ? { ...filter, allocatedTo: this.#init.mesh.self } : filter, asker.caller)
  }

  stale(): PinReads {
    const applied = this.#applied
    const pages = new StatusPages({ mesh: this.#init.mesh, agreed: applied, applied, observer: this.#observer })
    return {
      list: (filter, page, asker) => applied.list(this.#filterOf(filter, asker), page),
      get: (path, asker) => applied.get(path, asker),
      status: (path, options, asker) => pages.status(path, options, asker),
      statuses: (filter, page, asker) => pages.statuses(filter, page, asker),
      plan: (limit) => this.#plan(limit),
      export: (asker) => applied.export(asker),
    }
  }

  get(path: string, asker: Asker) {
    return this.#agreed.get(path, asker)
  }

  status(path: string, options: { local: boolean }, asker: Asker) {
    return this.#pages.status(path, options, asker)
  }

  statuses(filter: StatusFilter, page: PinPage & { local: boolean }, asker: Asker) {
    return this.#pages.statuses(filter, page, asker)
  }

  async recover(path: string | undefined, options: { local: boolean }, asker: Asker) {
    return { recovered: await this.#recovery.run(path, options, asker) }
  }

  async *verify(path: string, { repair }: { repair: boolean }, asker: Asker) {
    const { cid } = await this.#agreed.pin(path, asker)
    const get = this.#init.content.fetch([], { isRemote: true })
    yield* this.#init.local.verify(CID.parse(cid), { repair, get, signal: asker.signal })
  }

  /** Resolves when this node knows what it is to hold, and has unpinned the rest. @throws {CodedError} E_NO_QUORUM */
  async known(): Promise<void> {
    await this.#init.cell.read()
    this.#hasRead = true
    await this.caughtUp()
    await this.#reconciler.fill(this.#stopped.signal)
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
    await this.#init.pinsetIndex.caughtUp()
    await this.#comparing
    await this.#reconciler.settled()
  }

  async plan(limit?: number) {
    await this.#init.cell.read()
    return this.#plan(limit)
  }

  async #plan(limit = MAX_SHOWN) {
    const [plan, census] = await Promise.all([this.#repairer.plan(this.#stopped.signal, limit), this.census()])
    const lacking = new Map(census.lacking.map(({ cid, name, wants, has }) => [cid, { cid, name, wants, has }]))
    plan.short = plan.short.map((pin) => ({ ...pin, has: lacking.get(pin.cid)?.has ?? pin.has }))
    for (const { cid } of plan.short) lacking.delete(cid)
    if (lacking.size > 0 && plan.moreShort === undefined) plan.lacking = lacking.values().take(limit).toArray()
    if (plan.lacking && lacking.size > limit) plan.moreShort = lacking.size - limit
    if (census.isPartial) plan.counted = census.looked
    const peers = plan.moves.flatMap(({ add, drop }) => [...add, ...drop])
    return { ...plan, names: namesOf(new Set(peers), (peerId) => this.#init.mesh.nameOf(peerId)) }
  }

  export(asker: Asker) {
    return this.#agreed.export(asker)
  }

  import(lines: AsyncIterable<PinImportLine>, rewrite: PinRewrite, asker: Asker) {
    return this.#agreed.import(lines, rewrite, asker)
  }

  #statusOf(pin: AgreedPin, signal: AbortSignal): Promise<PinStatusDocument> {
    return this.#observer.status(pin, { local: false }, signal)
  }

  #changed(keys: readonly string[]): void {
    this.#space.noteCellChange()
    const { tree } = this.#init.cell
    const cidsOf = (prefix: string) =>
      new Set(keys.flatMap((key) => (key.startsWith(prefix) ? key.split('/')[1]! : [])))
    const changed = cidsOf(PIN)
    // The document of a pin also changes when it gains or loses a name.
    for (const cid of cidsOf(VERSION_CLAIMS).difference(changed)) this.#tellAgreed(cid, pinOf(tree, cid))
    for (const cid of changed) {
      this.#tellAgreed(cid, pinOf(tree, cid))
      this.#reconciler.changed(cid)
    }
    this.#treeBefore = tree
  }

  #tellAgreed(cid: string, pin: AgreedPin | undefined): void {
    this.#tell(pin === undefined ? { change: 'removed', cid } : { change: 'agreed', cid, name: pin.name })
  }

  #tell(event: PinEvent & { cid: string }): void {
    const { cid } = event
    const tree = [this.#init.cell.tree, this.#treeBefore].find((one) => one && pinOf(one, cid))
    const needs = tree ? actionsFor(claimedIn(tree, pinOf(tree, cid)!)) : (this.#lastNeeds.get(cid) ?? [])
    if (event.change === 'removed' && needs.length > 0) this.#lastNeeds.set(cid, needs)
    this.#init.onEvent?.(needs.length > 0 ? { ...event, needs } : event)
  }

  #trackerChanged(cid: string): void {
    const tracked = this.#tracker.statusOf(cid)
    if (tracked?.status === 'pin_error') {
      this.#tell({ change: 'failed', cid, reason: tracked.reason?.message ?? '' })
      this.#reconciler.failed(cid)
      if (isRefusal(tracked.reason)) this.#space.noteRefusal()
    }
    // If this fails, the periodic task tries again.
    if (this.#reconciler.isStarving) this.#reconciler.fill(this.#stopped.signal).catch(() => undefined)
    if (tracked !== undefined) return
    // A stopping node no longer follows the changes, so the pin may need work again.
    if (!this.#stopped.signal.aborted) this.#reconciler.finished(cid)
    const isOurs = pinOf(this.#init.cell.tree, cid)?.allocations.includes(this.#init.mesh.self) === true
    this.#tell({ change: isOurs ? 'pinned' : 'unpinned', cid })
  }

  /** Runs in the background, because it may have to compare all pins. */
  #resume(): void {
    const { log } = this.#init
    const { signal } = this.#stopped
    this.#comparing = this.#comparing
      .then(() => (signal.aborted ? undefined : this.#reconciler.resume(signal)))
      .catch((error: unknown) => {
        if (!signal.aborted)
          log.error('what is held here was not compared with what is agreed', { reason: messageOf(error) })
      })
  }

  async #release(signal: AbortSignal): Promise<void> {
    await this.#reconciler.fill(signal)
    await this.#countWaiting()
    await this.#reconciler.release(signal)
  }

  /** Derives the numbers from counters, because the backlog may have millions of rows. */
  async #countWaiting(): Promise<void> {
    const { cell, mesh, local } = this.#init
    if (!this.#reconciler.hasBacklog) return void (this.#waiting = { queued: 0, failed: 0 })
    const held = (await local.stat()).pins
    const { pin_queued = 0, pinning = 0, pin_error = 0 } = this.#tracker.counts()
    const all = Math.max(0, pinsHeldBy(cell.tree, mesh.self) - held.pinned - pin_queued - pinning - pin_error)
    const failed = Math.min(all, Math.max(0, held.failed - pin_error))
    this.#waiting = { queued: all - failed, failed }
  }

  async #expire(): Promise<void> {
    const { cell, mesh, pinsetIndex, clock = steadyClock() } = this.#init
    // The time is read first, so that an unconfirmed span that ends meanwhile expires nothing before it has been moved.
    const now = clock.earliest()
    await (await this.#init.versions?.())?.expire(now)
    await restartClaims({ cell, self: mesh.self }, clock)
    for (let round = 0; round < MAX_EXPIRY_ROUNDS && cell.isLeader; round++) {
      const claims = await expireClaims({ cell, self: mesh.self }, now)
      if (claims + (await expirePins(cell, pinsetIndex, now)) === 0) return
    }
  }

  async #repair(signal: AbortSignal): Promise<void> {
    this.#repairer.watch()
    this.#observer.noteAbsences()
    await this.#repairer.step(signal)
  }
}
