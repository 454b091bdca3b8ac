import { CID } from 'multiformats/cid'
import { EVERYWHERE, pinOf, seats, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { LocalPins } from '../content/index.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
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

export interface HoldingInit {
  cell: Pick<PinCell, 'tree'>
  self: string
  local: Pick<LocalPins, 'get' | 'list'>
  tracker: Pick<Tracker, 'want' | 'drop' | 'statusOf' | 'cids'>
  observer: Pick<Observer, 'statuses'>
  pinsetIndex: Pick<PinsetIndex, 'find'>
  /** The index here could not be read. */
  onFailed?: (cid: string, error: unknown) => void
  /** Unix milliseconds */
  now?: () => number
}

/**
 * Tells the tracker what this node is to hold: all at the start, then what changes.
 *
 * A whole copy that is no longer allocated here is kept until its new holders are seen to have it. So the last copy of
 * a pin is deleted only when the pin is removed.
 */
export class Reconciler {
  readonly #init: HoldingInit
  readonly #leaving: RecheckQueue
  readonly #following = new Set<Promise<void>>()

  constructor(init: HoldingInit) {
    this.#init = init
    this.#leaving = new RecheckQueue(init.now ?? machineTime)
  }

  /** Copies that are kept though they are not allocated here, until others have them. */
  get leaving(): readonly string[] {
    return this.#leaving.cids
  }

  /**
   * Compares what is allocated here with what is held here or on its way, to find changes that were missed.
   *
   * @param missed - the pins that can have changed; all when absent
   */
  async compare(signal: AbortSignal, missed?: readonly string[]): Promise<void> {
    const { pinsetIndex, self, local, tracker } = this.#init
    if (missed !== undefined) {
      for (const cid of missed) if (!signal.aborted) await this.follow(cid)
      return
    }
    for (const cid of tracker.cids()) if (this.#mine(cid) === undefined) await this.follow(cid)
    for await (const { cid } of pinsetIndex.find({ by: 'holder', peerId: self })) {
      if (signal.aborted) return
      const held = await local.get(CID.parse(cid))
      const isWhole = held?.state === 'pinned' && held.mode === this.#mine(cid)?.mode
      const isMoving = this.#leaving.has(cid) || tracker.statusOf(cid) !== undefined
      if (!isWhole || isMoving) await this.follow(cid)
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
    if (this.#keep(cid)) return
    const held = await this.#init.local.get(CID.parse(cid))
    // It may have become ours while that was read.
    if (this.#keep(cid)) return
    if (held?.state === 'pinned' && this.#pin(cid) !== undefined) return this.#leaving.add(cid)
    this.#leaving.delete(cid)
    if (held !== undefined || this.#init.tracker.statusOf(cid) !== undefined) this.#init.tracker.drop(cid)
  }

  /** Drops what the others are now seen to have; the rest is looked at again, less and less often. */
  async release(signal: AbortSignal): Promise<void> {
    const pins = this.#leaving.due(ASKED_AT_ONCE).flatMap((cid) => this.#pin(cid) ?? [])
    const seen = await this.#init.observer.statuses(pins, { local: false }, signal)
    for (const [at, { cid, revision }] of pins.entries()) {
      const isAsItWas = this.#pin(cid)?.revision === revision && this.#leaving.has(cid)
      if (!isAsItWas || this.#mine(cid) !== undefined || !isHeldEnough(seen[at]!)) continue
      this.#leaving.delete(cid)
      this.#init.tracker.drop(cid)
    }
  }

  /** @returns whether it is to be held here */
  #keep(cid: string): boolean {
    const pin = this.#mine(cid)
    if (pin === undefined) return false
    this.#leaving.delete(cid)
    this.#init.tracker.want(wantedOf(pin, this.#init.self))
    return true
  }

  #mine(cid: string): AgreedPin | undefined {
    const pin = this.#pin(cid)
    return pin?.allocations.includes(this.#init.self) === true ? pin : undefined
  }

  #pin(cid: string): AgreedPin | undefined {
    return pinOf(this.#init.cell.tree, cid)
  }
}

/** In at least `min` failure domains, or at all of its holders where these are fewer. */
function isHeldEnough({ copies, pinned, replicationMin }: PinStatusDocument): boolean {
  if (copies.length === 0) return false
  if (replicationMin !== EVERYWHERE && pinned >= replicationMin) return true
  return copies.every(({ status }) => status === 'pinned')
}

function wantedOf({ cid, mode, priority, origins, owner, allocations, metadata }: AgreedPin, self: string): Wanted {
  const members = [...new Set([owner, ...allocations])].filter((peerId) => peerId !== self)
  // The chain pins its own epochs, a thousand blocks each time, and must go on meanwhile.
  return { cid, mode, priority, origins, members, ...(metadata['kind'] === 'epochs' && { isBackground: true }) }
}

interface Wait {
  dueAt: number
  ms: number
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
    this.#waits.set(cid, { dueAt: this.#now(), ms: FIRST_WAIT_MS })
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
      wait.dueAt = now + wait.ms
      wait.ms = Math.min(2 * wait.ms, LAST_WAIT_MS)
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
  reconciler: Pick<Reconciler, 'follow'>
}

/** Tries failed copies again at once, here and at the other nodes that are to hold them. */
export class Recovery {
  readonly #init: RecoveryInit

  constructor(init: RecoveryInit) {
    this.#init = init
  }

  /** @returns how many copies are tried again. @throws {CodedError} E_PIN_UNKNOWN, and what a holder refused with */
  async run(path: string | undefined, { local }: { local: boolean }, signal: AbortSignal): Promise<number> {
    const { agreed, applied, cell, mesh } = this.#init
    const pin = path === undefined ? undefined : await (local ? applied : agreed).pin(path, signal)
    const holders = pin?.allocations ?? seats(cell.tree).map(({ peerId }) => peerId)
    const isHere = pin === undefined || holders.includes(mesh.self)
    const here = isHere ? await this.#here(pin?.cid) : 0
    if (local) return here
    // A node that is away tries again by itself when it is back.
    const others = holders.filter((peerId) => peerId !== mesh.self && mesh.isConnected(peerId))
    const elsewhere = await Promise.all(others.map((peerId) => this.#there(peerId, pin?.cid, signal)))
    return elsewhere.reduce((sum, count) => sum + count, here)
  }

  async #here(cid: string | undefined): Promise<number> {
    const { tracker, local, reconciler } = this.#init
    const recovered = tracker.recover(cid)
    if (cid === undefined || tracker.statusOf(cid) !== undefined) return recovered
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
