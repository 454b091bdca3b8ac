import {
  DEFAULT_SIGNAL,
  slotsFromBytes,
  STEPPED_BOUND_MS,
  type SignalNews,
  type SignalsMessage,
  type Slot,
} from '../../../protocols/signals/index.ts'
import type { LockStatus } from '../coherence/index.ts'
import { isSameShape, type Site } from './compare.ts'
import { WINDOW_SLOTS } from '../phase/index.ts'
import type { Shape, SlotEvent } from './types.ts'

/** The signals of all peers together. Beyond this, further ones are not kept. */
const MAX_SERIES = 8192
/** Sites that replay one recording may be far apart in it, so a few sites of `default` keep more slots. */
const LONG_SLOTS = 2048
const MAX_LONG_SERIES = 32
/** A peer that has fallen silent is shown as stalled for this long. */
const FORGET_MS = 86_400_000
const SILENT_PERIODS = 3
const GRACE_MS = 2000

/** What is said once in each period holds for this long. */
export function staleAfterMs(periodMs: number): number {
  return SILENT_PERIODS * periodMs + GRACE_MS
}

/** The recent slots of one signal at one site. */
export class SlotSeries implements Shape {
  readonly omega: number | null
  readonly slotUs: number
  readonly slots = new Map<number, Slot>()
  newest: Slot | undefined
  isStalled = false
  standing: LockStatus | undefined
  /** Present if this is a peer's rhythm of `signal add --chain`. */
  feed: SignalNews['feed']
  /** The site has not shared the amplitudes of its rhythm. */
  hasOnlyPhases = false
  readonly #kept: number

  constructor({ omega, slotUs }: Shape, isLong = false) {
    this.omega = omega
    this.slotUs = slotUs
    this.#kept = isLong ? LONG_SLOTS : WINDOW_SLOTS
  }

  add(slot: Slot): void {
    // A number that went back is the newest too: a recording starts over when its node does.
    this.newest = slot
    if (slot.boundMs === STEPPED_BOUND_MS) this.slots.clear()
    this.slots.delete(slot.number)
    if (this.slots.set(slot.number, slot).size > this.#kept) this.slots.delete(this.slots.keys().next().value!)
  }
}

interface Peer {
  heardAt: number
  periodMs: number
  /** Until then, the peer's list for this cell holds, and its shorter list for the mesh only fills gaps. */
  cellListUntil: number
  signals: Map<string, SlotSeries>
}

/** A rhythm of `signal add --chain` at one site. */
export interface Feed {
  readonly peerId: string
  readonly series: SlotSeries
  readonly isStalled: boolean
  /** Whether the site's reports may count in the chain. */
  readonly counts: boolean
}

export interface PeerSitesInit {
  /** The name of a member. Undefined for a peer that is not one, or no longer. */
  nameOf(peerId: string): string | undefined
  onSlot(event: SlotEvent): void
  /** Whether the chain shows that a peer is no declared site, although it would be one if it fed the chain. */
  hasLeftChain?(peerId: string, isDefault: boolean): boolean
  /** Monotonic milliseconds. */
  now(): number
}

/** What the other nodes of the mesh have said about their signals. */
export class PeerSites {
  readonly #init: PeerSitesInit
  readonly #peers = new Map<string, Peer>()
  /** The slots that peers had sent before this node restarted. They are used once the peer is heard again. */
  readonly resumed = new Map<string, SlotSeries>()
  #series = 0

  constructor(init: PeerSitesInit) {
    this.#init = init
  }

  /** @param isForCell - the message came on the topic of this node's cell */
  hear(peerId: string, { periodMs, signals }: SignalsMessage, isForCell = false): void {
    const [{ signals: before, cellListUntil = 0 } = {}, now] = [this.#peers.get(peerId), this.#init.now()]
    if (!isForCell && now < cellListUntil) return this.#fillGaps(peerId, signals)
    this.#remove(peerId)
    const kept = new Map<string, SlotSeries>()
    const events: SlotEvent[] = []
    for (const { name, omega, slotUs, stalled, slots, tracks, chain, feed, onlyPhases = false } of signals) {
      if (this.#series + kept.size >= MAX_SERIES) break
      const old = before?.get(name) ?? (feed && this.resumed.get(peerId))
      if (feed !== undefined) this.resumed.delete(peerId)
      const isLong = name === DEFAULT_SIGNAL && this.#peers.size < MAX_LONG_SERIES
      const series = old && isSameShape(old, { omega, slotUs }) ? old : new SlotSeries({ omega, slotUs }, isLong)
      kept.set(name, series)
      series.isStalled = stalled
      series.standing = chain
      series.feed = feed
      series.hasOnlyPhases = onlyPhases
      for (const slot of slotsFromBytes(slots, tracks)) {
        series.add(slot)
        events.push({ signal: name, peerId, isOwn: false, omega, slotUs, slot })
      }
    }
    if (kept.size === 0) return
    this.#peers.set(peerId, {
      heardAt: now,
      periodMs,
      cellListUntil: isForCell ? now + staleAfterMs(periodMs) : 0,
      signals: kept,
    })
    this.#series += kept.size
    for (const event of events) this.#init.onSlot(event)
  }

  #fillGaps(peerId: string, signals: readonly SignalNews[]): void {
    const peer = this.#peers.get(peerId)!
    peer.heardAt = this.#init.now()
    for (const { name, omega, slotUs, slots, tracks, onlyPhases } of signals) {
      const series = peer.signals.get(name)
      if (series === undefined || !isSameShape(series, { omega, slotUs })) continue
      for (const heard of slotsFromBytes(slots, tracks).filter(({ number }) => !series.slots.has(number))) {
        const slot = onlyPhases ? { ...heard, value: heard.value * (series.newest?.value ?? 1) } : heard
        series.add(slot)
        this.#init.onSlot({ signal: name, peerId, isOwn: false, omega, slotUs, slot })
      }
    }
  }

  keepOnly(isKept: (peerId: string) => boolean): void {
    for (const peerId of this.#peers.keys()) if (!isKept(peerId)) this.#remove(peerId)
  }

  /** A peer has one such rhythm, whatever its name is. */
  feeds(): Feed[] {
    return [...this.#peers].flatMap(([peerId, peer]) => {
      const series = peer.signals.values().find(({ feed }) => feed !== undefined)
      if (series === undefined) return []
      return { peerId, series, isStalled: series.isStalled || this.#isSilent(peer), counts: series.feed!.counts }
    })
  }

  names(): string[] {
    this.#forget()
    return [...this.#peers.values()].flatMap(({ signals }) => [...signals.keys()])
  }

  /** The signal that a peer feeds the chain with, and what the peer says about it. */
  feedOf(peerId: string): { name: string; standing: LockStatus } | undefined {
    for (const [name, { standing }] of this.#peers.get(peerId)?.signals ?? []) if (standing) return { name, standing }
    return undefined
  }

  /** The signal that most peers feed the chain with. */
  usualFeed(): string | undefined {
    const names = [...this.#peers.keys()].flatMap((peerId) => this.feedOf(peerId)?.name ?? [])
    return [...Map.groupBy(names, (name) => name).values()].toSorted((a, b) => b.length - a.length)[0]?.[0]
  }

  sitesOf(signal: string): Site[] {
    this.#forget()
    return [...this.#peers].flatMap(([peerId, peer]) => {
      const series = peer.signals.get(signal)
      if (series === undefined) return []
      const name = this.#init.nameOf(peerId) ?? peerId
      return [{ ...series, peerId, name, isOwn: false, isStalled: series.isStalled || this.#isSilent(peer) }]
    })
  }

  #isSilent({ heardAt, periodMs }: Peer): boolean {
    return this.#init.now() - heardAt > staleAfterMs(periodMs)
  }

  #forget(): void {
    for (const [peerId, peer] of this.#peers)
      if (this.#init.now() - peer.heardAt > FORGET_MS || this.#init.nameOf(peerId) === undefined) this.#remove(peerId)
      else if (this.#isSilent(peer)) this.#forgetEndedSite(peerId, peer)
  }

  /** The message that a signal was removed may be lost, or never sent. That signal would be shown as stalled for a day. */
  #forgetEndedSite(peerId: string, { signals }: Peer): void {
    for (const [name, { feed }] of signals) {
      const isDefault = name === DEFAULT_SIGNAL
      if (!(isDefault || feed?.counts) || this.#init.hasLeftChain?.(peerId, isDefault) !== true) continue
      signals.delete(name)
      this.#series -= 1
    }
  }

  #remove(peerId: string): void {
    this.#series -= this.#peers.get(peerId)?.signals.size ?? 0
    this.#peers.delete(peerId)
  }
}
