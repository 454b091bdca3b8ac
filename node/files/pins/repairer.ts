import { setImmediate } from 'node:timers/promises'
import {
  hasNoRoom,
  isDraining,
  pinCount,
  pinHolders,
  pinOf,
  pins,
  planRepair,
  seats,
  type AgreedPin,
  type PinMove,
  type RepairPlan,
} from '../../../consensus/cell-state/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { PinStatusDocument, RepairPlanDocument } from './schemas.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { planRelease, Refusals } from './copies/refusals.ts'
import { pinnedCopies } from './copies/release.ts'
import { isRefusal } from './tracker/index.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { Observer } from './status.ts'
import type { PinCell, PinMesh, Proofs } from './ports.ts'

/** Pins that are looked at in one step. */
const PAGE = 512
/** For each allowed move, the holders of this many pins are asked in one step, because not every pin needs a move. */
const ASKED_PER_MOVE = 2
/** The limit on questions to members that are being drained. */
const DRAINED_AT_ONCE = 16
/** Moves that a plan shows. */
export const MAX_SHOWN = 1_000
/** The walk through all pins. */
const ALL = ''

export interface RepairPolicy {
  /** false: only people move pins */
  readonly enabled: boolean
  readonly rebalance: boolean
  /** a member counts as lost when it was away, or could not store, for so long */
  readonly graceMs: number
  /** at most so many moves in a minute */
  readonly movesPerMinute: number
}

export interface RepairerInit {
  cell: PinCell
  mesh: PinMesh
  observer: Observer
  pinsetIndex: Pick<PinsetIndex, 'find' | 'isReady'>
  proofs: Proofs
  policy: RepairPolicy
  log: Log
  /** Unix milliseconds */
  now?: () => number
  /** Whether a member that is being drained has seen the other holders read its blocks of a pin. */
  isDrained?: (peerId: string, cid: string, signal: AbortSignal) => Promise<boolean>
  /** A move was agreed on. */
  onMoved?: (reason: string) => void
}

/**
 * The leader replaces lost copies, moves those of members that leave, and rebalances. It goes through the pinset a page
 * at a time, again and again, so that nothing is missed; the policy limits the pace, so that the loss of a member does
 * not flood the network. That walk takes hours in a large pinset, so the pins of each member that is lost, removed or
 * being drained get a walk of their own. So do those of a member without room, which is asked what it has stored.
 */
export class Repairer {
  readonly #init: RepairerInit
  readonly #now: () => number
  /** since when members are away, Unix milliseconds */
  readonly #away = new Map<string, number>()
  /** Since when members report no room, and when their pins are gone through next. */
  readonly #full = new Map<string, { since: number; walkAt: number }>()
  readonly #refusals = new Refusals()
  /** Where each walk continues. A walk is `ALL`, or the peer id of the member whose pins it goes through. */
  readonly #after = new Map<string, string | undefined>()
  #steps = 0
  #allowance = 0
  #lookedAt: number | undefined

  constructor(init: RepairerInit) {
    this.#init = init
    this.#now = init.now ?? machineTime
  }

  /** Notes who is away or has no room. Every node calls it often, so that a new leader knows it, too. */
  watch(): void {
    const { cell, mesh, policy } = this.#init
    for (const { peerId } of seats(cell.tree)) {
      if (!hasNoRoom(cell.tree, peerId)) this.#full.delete(peerId)
      else if (!this.#full.has(peerId))
        this.#full.set(peerId, { since: this.#now(), walkAt: this.#now() + policy.graceMs })
      if (peerId === mesh.self || mesh.isConnected(peerId)) this.#away.delete(peerId)
      else if (!this.#away.has(peerId)) this.#away.set(peerId, this.#now())
    }
  }

  /** Repairs one page of each walk. @returns how many moves were agreed on */
  async step(signal: AbortSignal): Promise<number> {
    const { cell, policy, pinsetIndex } = this.#init
    const now = this.#now()
    this.#allowance = Math.min(
      policy.movesPerMinute,
      this.#allowance + ((now - (this.#lookedAt ?? now - 60_000)) / 60_000) * policy.movesPerMinute,
    )
    this.#lookedAt = now
    if (!cell.isLeader || !policy.enabled || this.#allowance < 1) return 0
    const full = [...this.#full].flatMap(([peerId, { walkAt }]) => (walkAt <= now && pinsetIndex.isReady ? peerId : []))
    const walks = [...new Set([ALL, ...this.#holdersToReplace(), ...full])]
    for (const walk of this.#after.keys()) if (!walks.includes(walk)) this.#after.delete(walk)
    // Each walk gets the allowance first in its turn.
    const first = this.#steps++ % walks.length
    let made = 0
    for (const walk of [...walks.slice(first), ...walks.slice(0, first)])
      if (this.#allowance >= 1 && !signal.aborted) made += await this.#advance(walk, signal)
    return made
  }

  /** Returns the members that are lost, removed or being drained, if a walk through all pins takes more than a step. */
  #holdersToReplace(): string[] {
    const { cell, pinsetIndex } = this.#init
    if (pinCount(cell.tree) <= PAGE || !pinsetIndex.isReady) return []
    const staying = seats(cell.tree).filter(
      ({ peerId, draining, sleeps }) => !draining && (sleeps || this.#downSince(peerId) === undefined),
    )
    return pinHolders(cell.tree).filter((holder) => !staying.some(({ peerId }) => peerId === holder))
  }

  /** Repairs the next page of a walk. @returns how many moves were agreed on */
  async #advance(walk: string, signal: AbortSignal): Promise<number> {
    const { cell } = this.#init
    const start = this.#after.get(walk)
    const found = await this.#read(walk, start)
    const page = this.#affordable(found.slice(0, PAGE).map(({ pin }) => pin))
    const full = this.#full.get(walk)
    const planned = await this.#plan(page, signal, { asksFull: full !== undefined })
    const moves = await this.#withoutEarlyDrops(planned.moves, signal)
    let [tried, made] = [0, 0]
    for (const { cid, revision, add, drop, reason } of moves) {
      if (this.#allowance < 1 || signal.aborted || !cell.isLeader) break
      tried += 1
      if (!(await this.#move({ cid, revision, add: [...add], drop: [...drop] }))) continue
      made += 1
      this.#allowance -= 1
      this.#init.onMoved?.(reason)
    }
    const end = found.length > page.length ? found[page.length - 1]?.cursor : undefined
    // Moves that the pace did not allow come first next time.
    const lastTried = found.find(({ pin }) => pin.cid === moves[tried - 1]?.cid)
    this.#after.set(walk, tried < moves.length ? (lastTried?.cursor ?? start) : end)
    if (full && end === undefined && tried === moves.length) full.walkAt = this.#now() + this.#init.policy.graceMs / 2
    return made
  }

  /** Any other member keeps a dropped copy until it has checked the rest, but a drained one may be switched off. */
  async #withoutEarlyDrops(moves: readonly PinMove[], signal: AbortSignal): Promise<readonly PinMove[]> {
    const { cell, mesh, isDrained } = this.#init
    if (isDrained === undefined) return moves
    const turns = new Semaphore(DRAINED_AT_ONCE)
    const mayDrop = async (peerId: string, cid: string): Promise<boolean> =>
      !isDraining(cell.tree, peerId) ||
      !(peerId === mesh.self || mesh.isConnected(peerId)) ||
      turns.run(() => isDrained(peerId, cid, signal))
    const checked = moves.map(async (move) => {
      const allowed = await Promise.all(move.drop.map((peerId) => mayDrop(peerId, move.cid)))
      return { ...move, drop: move.drop.filter((_, at) => allowed[at]) }
    })
    return (await Promise.all(checked)).filter(({ add, drop }) => add.length + drop.length > 0)
  }

  /** Reads one pin more than a page, which shows whether the walk goes on. */
  async #read(walk: string, after: string | undefined): Promise<{ pin: AgreedPin; cursor: string }[]> {
    const { cell, pinsetIndex } = this.#init
    if (walk === ALL) return take(pins(cell.tree, after), PAGE + 1).map((pin) => ({ pin, cursor: pin.cid }))
    const found = []
    for await (const { cid, cursor } of pinsetIndex.find({ by: 'holder', peerId: walk }, after)) {
      const pin = pinOf(cell.tree, cid)
      if (pin !== undefined && found.push({ pin, cursor }) > PAGE) break
    }
    return found
  }

  /** What `step` would do on all pages of the state as it is applied here, without a limit to its pace. */
  async plan(signal: AbortSignal, limit = MAX_SHOWN): Promise<RepairPlanDocument> {
    const document: RepairPlanDocument = { moves: [], short: [], more: 0 }
    const { cell } = this.#init
    this.watch()
    for (let after: string | undefined; ;) {
      const page = take(pins(cell.tree, after), PAGE)
      const { moves, short } = await this.#plan(page, signal, { asksFull: true, isContinued: after !== undefined })
      for (const { cid, name, add, drop, reason } of moves) {
        if (document.moves.length < limit) document.moves.push({ cid, name, add: [...add], drop: [...drop], reason })
        else document.more += 1
      }
      for (const pin of short) {
        if (document.short.length < limit) document.short.push(pin)
        else document.moreShort = (document.moreShort ?? 0) + 1
      }
      if (page.length < PAGE) return document
      after = page.at(-1)!.cid
      await setImmediate()
      signal.throwIfAborted()
    }
  }

  /** Cuts a page so that it has no more pins to move than one step may ask the holders about. */
  #affordable(page: readonly AgreedPin[]): readonly AgreedPin[] {
    const { moves } = this.#planned(page)
    const beyond = moves[Math.ceil(this.#allowance) * ASKED_PER_MOVE]
    return beyond === undefined
      ? page
      : page.slice(
          0,
          page.findIndex(({ cid }) => cid === beyond.cid),
        )
  }

  /** Asks about the copies of pins that would be moved, and with `asksFull` of those that have a holder without room. */
  async #plan(
    page: readonly AgreedPin[],
    signal: AbortSignal,
    { asksFull = false, isContinued = false },
  ): Promise<RepairPlan> {
    const first = this.#planned(page)
    const named = new Set(first.moves.map(({ cid }) => cid))
    for (const { cid, allocations } of asksFull ? page : [])
      if (allocations.some((peerId) => this.#isFullTooLong(peerId))) named.add(cid)
    const affected = page.filter(({ cid }) => named.has(cid))
    if (affected.length === 0) return first
    const statuses = await this.#init.observer.statuses(affected, { local: false, isContinued }, signal)
    for (const status of statuses)
      for (const peerId of this.#findFailed(status)) this.#refusals.note(status, peerId, this.#now())
    const seen = new Map(statuses.map((status) => [status.cid, status]))
    const { moves, short } = this.#planned(affected, seen)
    const stuck = affected.map((pin) => ({
      pin,
      status: seen.get(pin.cid)!,
      failed: this.#findFailed(seen.get(pin.cid)),
    }))
    // Any other move may make room, so those come first.
    return {
      moves: moves.length > 0 ? moves : planRelease(stuck),
      short: [...first.short.filter(({ cid }) => !named.has(cid)), ...short],
    }
  }

  #findFailed(status: PinStatusDocument | undefined): string[] {
    const refused = status?.copies.filter(({ attempts, reason }) => attempts > 0 && isRefusal(reason)) ?? []
    return refused.map(({ peerId }) => peerId).filter((peerId) => this.#isFullTooLong(peerId))
  }

  #isFullTooLong(peerId: string): boolean {
    return this.#now() - (this.#full.get(peerId)?.since ?? Infinity) >= this.#init.policy.graceMs
  }

  /** @param seen - without it, every holder is taken to have its copy */
  #planned(page: readonly AgreedPin[], seen?: ReadonlyMap<string, PinStatusDocument>): RepairPlan {
    const { cell, proofs, policy } = this.#init
    const [byCid, now] = [new Map(page.map((pin) => [pin.cid, pin])), this.#now()]
    const facts = {
      isDown: (peerId: string) => this.#downSince(peerId),
      badCopies: (cid: string) => proofs.badCopies(cid),
      pinnedCopies: (cid: string) =>
        seen ? pinnedCopies(seen.get(cid)!).map(({ peerId }) => peerId) : byCid.get(cid)!.allocations,
      failedCopies: (cid: string) => this.#findFailed(seen?.get(cid)),
      hasRefused: (peerId: string, cid: string) => this.#refusals.has(peerId, cid),
      lacksRoom: (peerId: string, cid: string) =>
        this.#full.has(peerId) || this.#refusals.wouldRepeat(cell.tree, peerId, cid, now),
    }
    return planRepair(cell.tree, page, facts, { rebalance: policy.rebalance })
  }

  #downSince(peerId: string): number | undefined {
    const since = this.#away.get(peerId)
    return since !== undefined && this.#now() - since >= this.#init.policy.graceMs ? since : undefined
  }

  async #move(move: { cid: string; revision: number; add: string[]; drop: string[] }): Promise<boolean> {
    try {
      await this.#init.cell.submit({ type: 'pin-move', ...move })
      return true
    } catch (error) {
      // The pin has changed meanwhile, or there is no quorum: the next round looks again.
      this.#init.log.debug('a copy was not moved', { cid: move.cid, reason: messageOf(error) })
      return false
    }
  }
}

function take<T>(source: Iterable<T>, count: number): T[] {
  const taken: T[] = []
  for (const one of source) {
    taken.push(one)
    if (taken.length === count) break
  }
  return taken
}
