import { CID } from 'multiformats/cid'
import { pinOf, pinsHeldBy, seats, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import type { LocalPins } from '../content/index.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Asker } from '../../base/http/caller.ts'
import { isWorthKeeping, type CopyGuard } from './copies/guard.ts'
import { isHeldEnough, isHeldWithout, pinnedCopies } from './copies/release.ts'
import type { PinStatusDocument } from './schemas.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { Observer } from './status.ts'
import type { PinCell, PinMesh } from './ports.ts'
import type { Tracker, Wanted } from './tracker/index.ts'
import type { AgreedPins } from './pinset.ts'

/** Local pins that are compared with the agreed ones in one step. */
const PAGE = 512
/** Copies on their way out whose other holders are asked in one step. */
const ASKED_AT_ONCE = 64
/** Between two looks at a copy on its way out; doubled each time. */
const FIRST_WAIT_MS = 2_000
const LAST_WAIT_MS = 300_000
/** The number of these copies that one call goes through, whether they are due or not. */
const LOOKED_AT = 4_096
/** Pins that the tracker queues in memory. The backlog fills only half of that, so that new pins need not wait for it. */
const MAX_QUEUED = 10_000
/** The tracker may have this many times as many pins in all. Further failed pins are parked in the backlog. */
const TRACKED_PER_QUEUED = 4
const PARKED_MS = 600_000

export interface HoldingInit {
  cell: Pick<PinCell, 'tree'>
  self: string
  local: Pick<LocalPins, 'get' | 'list' | 'stat' | 'expectListed'>
  tracker: Pick<Tracker, 'want' | 'drop' | 'statusOf' | 'cids' | 'queued' | 'size' | 'forget'>
  observer: Pick<Observer, 'statuses'>
  pinsetIndex: Pick<PinsetIndex, 'find' | 'setBacklog' | 'isBacklogWhole' | 'refillBacklog' | 'isReplaying'>
  /** Whether the store has this block, pinned or not. */
  isStored?: (cid: CID) => Promise<boolean>
  /** Without it, as in a simulation that has no blocks, the status of the other copies decides alone. */
  guard?: Pick<CopyGuard, 'poll' | 'forget'> | undefined
  maxQueued?: number | undefined
  /** The index here could not be read. */
  onFailed?: (cid: string, error: unknown) => void
  /** Unix milliseconds */
  now?: () => number
}

/**
 * Tells the tracker what this node is to hold. A pin stays in the backlog on disk until its copy here is as agreed, so a
 * start looks only at the backlog, and pins for which the tracker has no room wait there.
 *
 * A whole copy that is no longer allocated here is kept until its new holders have hashed theirs, and so is content
 * that was added here for other holders. So the last copy of a pin is deleted only when the pin is removed.
 */
export class Reconciler {
  readonly #init: HoldingInit
  readonly #leaving: RecheckQueue
  readonly #following = new Set<Promise<void>>()
  /** The number of running `follow` calls for each CID. */
  readonly #looking = new Map<string, number>()
  /** Pins that the tracker was given and that must be looked at again after the replay. */
  readonly #outdated = new Set<string>()
  readonly #maxQueued: number
  /** Where the current pass through the backlog has paused. */
  #pass: { after?: string } | undefined
  #needsPass = true
  /** When the parked pins are tried again; undefined if there are none. */
  #parkedUntil: number | undefined
  readonly #now: () => number
  #filling: Promise<void> = Promise.resolve()
  #fills = 0

  constructor(init: HoldingInit) {
    this.#init = init
    this.#maxQueued = init.maxQueued ?? MAX_QUEUED
    this.#now = init.now ?? machineTime
    this.#leaving = new RecheckQueue(this.#now)
  }

  /** Copies that are kept though they are not allocated here, until others have them. */
  get leaving(): readonly string[] {
    return this.#leaving.cids
  }

  /** Counts these, and the pins that have just changed and may become such copies. */
  countLeaving(): number {
    const undecided = [...this.#looking.keys()].filter((cid) => this.#pin(cid) && !this.#mine(cid))
    return new Set([...this.#leaving.cids, ...undecided]).size
  }

  /** Whether the backlog may have pins that the tracker does not know. */
  get hasBacklog(): boolean {
    return this.#needsPass || this.#pass !== undefined || this.#parkedUntil !== undefined
  }

  /** Whether the tracker is about to run out of work although the backlog has more. */
  get isStarving(): boolean {
    return this.#pass !== undefined && this.#fills === 0 && this.#init.tracker.queued() < this.#maxQueued / 4
  }

  /** Yields the pins that may be unknown to the tracker, although their blocks here are not garbage. */
  async *waiting(): AsyncGenerator<string> {
    yield* this.#leaving.cids.filter((cid) => this.#isSource(cid))
    if (!this.hasBacklog) return
    for await (const { cid } of this.#init.pinsetIndex.find({ by: 'backlog' }))
      if (this.#mine(cid) !== undefined || this.#isSource(cid)) yield cid
  }

  /** Continues with the backlog. All pins are compared first if the backlog may lack some. */
  async resume(signal: AbortSignal): Promise<void> {
    const { pinsetIndex } = this.#init
    if (!(await pinsetIndex.isBacklogWhole()) || (await this.#hasLost(signal)) || (await this.#isMiscounted())) {
      await pinsetIndex.refillBacklog(() => this.compare(signal).then(() => !signal.aborted))
    }
    await this.fill(signal)
  }

  /** Gives the tracker pins from the backlog while it has room. */
  fill(signal: AbortSignal): Promise<void> {
    this.#fills += 1
    const filled = this.#filling.then(() => this.#fill(signal)).finally(() => (this.#fills -= 1))
    this.#filling = filled.catch(() => undefined)
    return filled
  }

  async #fill(signal: AbortSignal): Promise<void> {
    const { pinsetIndex, tracker } = this.#init
    const isDue = this.#needsPass || (this.#parkedUntil ?? Infinity) <= this.#now()
    if (this.#pass === undefined && isDue) [this.#pass, this.#needsPass, this.#parkedUntil] = [{}, false, undefined]
    const pass = this.#pass
    if (pass === undefined || signal.aborted) return
    for await (const { cid, cursor } of pinsetIndex.find({ by: 'backlog' }, pass.after)) {
      if (signal.aborted || tracker.queued() >= this.#maxQueued / 2) return
      if (!this.#isMoving(cid) || this.#outdated.has(cid)) await this.follow(cid)
      pass.after = cursor
    }
    this.#pass = undefined
  }

  /** Whether a pin outside the backlog is not whole here, because a block was found lost while nobody listened. */
  async #hasLost(signal: AbortSignal): Promise<boolean> {
    const { local, pinsetIndex } = this.#init
    const broken = async (): Promise<number> => {
      const { pinning, failed } = (await local.stat()).pins
      return pinning + failed
    }
    const sought = await broken()
    let found = 0
    for await (const { cid } of pinsetIndex.find({ by: 'backlog' })) {
      if (found >= sought || signal.aborted) return false
      const held = await local.get(CID.parse(cid))
      if (held !== undefined && held.state !== 'pinned') found += 1
    }
    // Pins may have been completed meanwhile.
    return found < Math.min(sought, await broken())
  }

  /** Whether the backlog is empty although this node holds another number of pins than is agreed. */
  async #isMiscounted(): Promise<boolean> {
    const { cell, self, local, pinsetIndex } = this.#init
    const agreed = pinsHeldBy(cell.tree, self)
    if (pinsetIndex.isReplaying) return false
    for await (const _ of pinsetIndex.find({ by: 'backlog' })) return false
    const { pinned } = (await local.stat()).pins
    return pinned !== agreed && agreed === pinsHeldBy(cell.tree, self)
  }

  /** Compares all that is allocated here with all that is held here or on its way. */
  async compare(signal: AbortSignal): Promise<void> {
    const { pinsetIndex, self, local, tracker } = this.#init
    for (const cid of tracker.cids()) if (this.#mine(cid) === undefined) await this.follow(cid)
    for await (const { cid } of pinsetIndex.find({ by: 'holder', peerId: self })) {
      if (signal.aborted) return
      const held = await local.get(CID.parse(cid))
      const isWhole = held?.state === 'pinned' && held.mode === this.#mine(cid)?.mode
      if (!isWhole || this.#isMoving(cid)) await this.follow(cid)
    }
    let after: string | undefined
    for (;;) {
      const page = await local.list({ limit: PAGE, ...(after !== undefined && { after }) })
      for (const { cid } of page) {
        if (signal.aborted) return
        if (this.#mine(cid) === undefined) await this.follow(cid)
      }
      if (page.length < PAGE) return
      after = page.at(-1)!.cid
    }
  }

  /** Starts checking a pin that has changed or was removed, without waiting for the result. */
  changed(cid: string): void {
    const done = this.follow(cid)
      .catch((error: unknown) => this.#init.onFailed?.(cid, error))
      .finally(() => this.#following.delete(done))
    this.#following.add(done)
  }

  /** Resolves when all that has changed is looked at. */
  async settled(): Promise<void> {
    await Promise.all(this.#following)
  }

  /** A pin has changed, or gone. */
  async follow(cid: string): Promise<void> {
    this.#looking.set(cid, (this.#looking.get(cid) ?? 0) + 1)
    this.#outdated.delete(cid)
    this.#init.pinsetIndex.setBacklog(cid, true)
    let isDone: boolean
    try {
      isDone = !this.#keep(cid) && (await this.#letGo(cid))
    } finally {
      const others = this.#looking.get(cid)! - 1
      if (others > 0) this.#looking.set(cid, others)
      else this.#looking.delete(cid)
    }
    if (isDone && this.#mine(cid) === undefined) this.finished(cid)
  }

  /** Called when the tracker has ended its work on a pin. */
  finished(cid: string): void {
    if (this.#looking.has(cid) || this.#outdated.has(cid) || this.#isMoving(cid)) return
    this.#init.pinsetIndex.setBacklog(cid, false)
  }

  /** Called when the tracker has failed to fetch a pin. With a full store, millions of pins may fail. */
  failed(cid: string): void {
    const { tracker, local } = this.#init
    if (tracker.size <= TRACKED_PER_QUEUED * this.#maxQueued) return
    tracker.forget(cid)
    local.expectListed(cid)
    this.#parkedUntil ??= this.#now() + PARKED_MS
  }

  /** Has the next `fill` try the parked pins again. */
  retryParked(): void {
    if (this.#parkedUntil !== undefined) this.#needsPass = true
  }

  /** @returns whether nothing is left to do for a pin that is not allocated here */
  async #letGo(cid: string): Promise<boolean> {
    const { local, tracker, pinsetIndex, isStored } = this.#init
    const isSource = isStored !== undefined && this.#isSource(cid)
    if (isSource) local.expectListed(cid)
    const isAwaited = isSource && (await isStored(CID.parse(cid)))
    const held = await local.get(CID.parse(cid))
    // It may have become ours while that was read.
    if (this.#keep(cid)) return false
    if ((isWorthKeeping(held) || isAwaited) && this.#pin(cid) !== undefined) {
      this.#leaving.add(cid)
      return false
    }
    this.#leaving.delete(cid)
    this.#init.guard?.forget(cid)
    if (held === undefined && tracker.statusOf(cid) === undefined) return true
    // During a replay the state is older than the copy, which may be the last one of a pin that a later entry adds.
    if (pinsetIndex.isReplaying) this.#putOff(cid)
    else if (this.#admits(cid, 0)) tracker.drop(cid)
    return false
  }

  #putOff(cid: string): void {
    this.#needsPass = true
    if (this.#isMoving(cid)) this.#outdated.add(cid)
  }

  /** Drops what the others can now read; the rest is looked at again, less and less often. */
  async release(signal: AbortSignal): Promise<void> {
    if (this.#init.pinsetIndex.isReplaying) return
    const pins = this.#leaving.due(ASKED_AT_ONCE).flatMap((cid) => this.#pin(cid) ?? [])
    const seen = await this.#init.observer.statuses(pins, { local: false }, signal)
    await Promise.all(pins.map((pin, at) => this.#release(pin, seen[at]!, signal)))
  }

  async #release(pin: AgreedPin, seen: PinStatusDocument, signal: AbortSignal): Promise<void> {
    const [{ cid, revision }, { guard, tracker }] = [pin, this.#init]
    if (!isHeldEnough(seen)) return
    const onLate = (): void => void (this.#leaving.has(cid) && this.#leaving.add(cid))
    const unreadable = guard === undefined ? [] : await guard.poll(pin, pinnedCopies(seen), { signal, onLate })
    const isAsItWas = this.#pin(cid)?.revision === revision && this.#leaving.has(cid) && this.#mine(cid) === undefined
    if (!isAsItWas || unreadable === undefined || !isHeldWithout(seen, unreadable)) return
    this.#leaving.delete(cid)
    guard?.forget(cid)
    tracker.drop(cid)
  }

  /** @returns whether it is to be held here */
  #keep(cid: string): boolean {
    const pin = this.#mine(cid)
    if (pin === undefined) return false
    this.#leaving.delete(cid)
    this.#init.guard?.forget(cid)
    if (this.#admits(cid, pin.priority)) this.#init.tracker.want(wantedOf(pin, this.#init.self))
    else this.#init.local.expectListed(cid)
    return true
  }

  /** A pin that is not admitted waits in the backlog for the next pass. */
  #admits(cid: string, priority: number): boolean {
    const { tracker } = this.#init
    if (tracker.queued(priority) < this.#maxQueued || tracker.statusOf(cid) !== undefined) return true
    this.#needsPass = true
    return false
  }

  #isMoving(cid: string): boolean {
    return this.#leaving.has(cid) || this.#init.tracker.statusOf(cid) !== undefined
  }

  /** The node that was asked for a pin may have its only copy, without being a holder. Every node has the epochs. */
  #isSource(cid: string): boolean {
    const pin = this.#pin(cid)
    return pin?.owner === this.#init.self && pin.metadata['kind'] !== 'epochs'
  }

  #mine(cid: string): AgreedPin | undefined {
    const pin = this.#pin(cid)
    return pin?.allocations.includes(this.#init.self) === true ? pin : undefined
  }

  #pin(cid: string): AgreedPin | undefined {
    return pinOf(this.#init.cell.tree, cid)
  }
}

function wantedOf({ cid, mode, priority, origins, owner, allocations, metadata }: AgreedPin, self: string): Wanted {
  const members = [...new Set([owner, ...allocations])].filter((peerId) => peerId !== self)
  // The chain pins its own epochs, a thousand blocks each time, and must go on meanwhile.
  return { cid, mode, priority, origins, members, ...(metadata['kind'] === 'epochs' && { isBackground: true }) }
}

interface Wait {
  dueAt: number
  attempts: number
}

/** CIDs that are looked at again and again, after a wait that doubles each time, until they are deleted. */
class RecheckQueue {
  /** the one that was looked at longest ago comes first */
  readonly #waits = new Map<string, Wait>()
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  get cids(): readonly string[] {
    return [...this.#waits.keys()]
  }

  has(cid: string): boolean {
    return this.#waits.has(cid)
  }

  /** Due at once, also when it is there: something about it has changed. */
  add(cid: string): void {
    this.#waits.set(cid, { dueAt: this.#now(), attempts: 0 })
  }

  delete(cid: string): void {
    this.#waits.delete(cid)
  }

  /** @returns at most so many whose time has come; they wait again */
  due(limit: number): string[] {
    const now = this.#now()
    const due: string[] = []
    // What is looked at goes to the end: each is met once.
    for (const [cid, wait] of this.#waits.entries().take(Math.min(this.#waits.size, LOOKED_AT))) {
      if (due.length === limit) break
      this.#waits.delete(cid)
      this.#waits.set(cid, wait)
      if (wait.dueAt > now) continue
      wait.dueAt = now + backoffMs(wait.attempts++, FIRST_WAIT_MS, LAST_WAIT_MS)
      due.push(cid)
    }
    return due
  }
}

export interface Recovering {
  /** Has another full node try again what failed there. @returns how many pins. @throws {CodedError} as `askPins` */
  recoverAt(peerId: string, cid: string | undefined, signal: AbortSignal): Promise<number>
}

export interface RecoveryInit {
  cell: Pick<PinCell, 'tree'>
  mesh: Pick<PinMesh, 'self' | 'nameOf' | 'isConnected'> & Recovering
  agreed: Pick<AgreedPins, 'pin'>
  /** As this node has it. */
  applied: Pick<AgreedPins, 'pin'>
  local: Pick<LocalPins, 'get'>
  tracker: Pick<Tracker, 'recover' | 'statusOf'>
  reconciler: Pick<Reconciler, 'follow' | 'retryParked'>
  /** The number of failed pins that wait in the backlog, unknown to the tracker. */
  countParked: () => Promise<number>
}

/** Tries failed copies again at once, here and at the other nodes that are to hold them. */
export class Recovery {
  readonly #init: RecoveryInit

  constructor(init: RecoveryInit) {
    this.#init = init
  }

  /** @returns how many copies are tried again. @throws {CodedError} E_PIN_UNKNOWN, and what a holder refused with */
  async run(path: string | undefined, { local }: { local: boolean }, asker: Asker): Promise<number> {
    const { agreed, applied, cell, mesh } = this.#init
    const pin = path === undefined ? undefined : await (local ? applied : agreed).pin(path, asker)
    const holders = pin?.allocations ?? seats(cell.tree).map(({ peerId }) => peerId)
    const isHere = pin === undefined || holders.includes(mesh.self)
    const here = isHere ? await this.#here(pin?.cid) : 0
    if (local) return here
    // A node that is away tries again by itself when it is back.
    const others = holders.filter((peerId) => peerId !== mesh.self && mesh.isConnected(peerId))
    const elsewhere = await Promise.all(others.map((peerId) => this.#there(peerId, pin?.cid, asker.signal)))
    return elsewhere.reduce((sum, count) => sum + count, here)
  }

  async #here(cid: string | undefined): Promise<number> {
    const { tracker, local, reconciler, countParked } = this.#init
    if (cid === undefined) {
      const parked = await countParked()
      reconciler.retryParked()
      return parked + tracker.recover(undefined)
    }
    const recovered = tracker.recover(cid)
    if (tracker.statusOf(cid) !== undefined) return recovered
    const held = await local.get(CID.parse(cid))
    if (held?.state === 'pinned') return 0
    await reconciler.follow(cid)
    return 1
  }

  async #there(peerId: string, cid: string | undefined, signal: AbortSignal): Promise<number> {
    try {
      return await this.#init.mesh.recoverAt(peerId, cid, signal)
    } catch (error) {
      // That node has not applied the pin yet, so it has not failed there either.
      if (codeOf(error) === 'E_PIN_UNKNOWN') return 0
      const name = this.#init.mesh.nameOf(peerId)
      throw new CodedError(codeOf(error), `${name} did not try again: ${messageOf(error)}`, { cause: error })
    }
  }
}
