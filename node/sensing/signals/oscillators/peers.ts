import type { OscillatorNews, OscillatorsMessage } from '../../../../protocols/oscillators/index.ts'
import type { Motion } from './motion.ts'
import type { Peer } from './oscillator.ts'

/** The oscillators of all peers together. Beyond this, further ones are not kept. */
const MAX_OSCILLATORS = 8192
/** Lost values are extrapolated for this many slots, because liars gain weight when an honest peer is left out. */
const STALLED_SLOTS = 8
/** A stalled oscillator counts against the lock until it is forgotten. */
const FORGET_SLOTS = 60
/** An author's list for this cell holds for this many slots. */
const CELL_LIST_SLOTS = 3

export interface Identity {
  readonly name: string
  readonly cell: string
}

export interface HeardOscillator extends Peer, Identity {
  readonly news: OscillatorNews
}

interface Author extends Identity {
  latest: OscillatorsMessage
  before: OscillatorsMessage | undefined
  /** Monotonic milliseconds. */
  heardAt: number
  isForCell: boolean
}

/** What the other nodes have said about their oscillators. */
export class PeerOscillators {
  readonly #authors = new Map<string, Author>()
  #count = 0

  /** @param isForCell - the list is for this node's cell, so it includes the author's list for the mesh */
  hear(peerId: string, identity: Identity, latest: OscillatorsMessage, nowMs: number, isForCell = false): void {
    const known = this.#authors.get(peerId)
    const before = known?.latest
    if (!isForCell && known?.isForCell && nowMs - known.heardAt < CELL_LIST_SLOTS * known.latest.slotS * 1000) return
    // Gossip may swap two messages. A larger step back means that mesh time has been corrected.
    if (before !== undefined && latest.timeS < before.timeS && latest.timeS >= before.timeS - 2 * before.slotS) return
    this.#remove(peerId)
    const { length } = latest.oscillators
    if (length === 0 || this.#count + length > MAX_OSCILLATORS) return
    this.#authors.set(peerId, { ...identity, latest, before, heardAt: nowMs, isForCell })
    this.#count += length
  }

  /** Forgets the authors that have long been silent, or are no members any more. */
  forget(nowMs: number, isMember: (peerId: string) => boolean): void {
    for (const [peerId, { heardAt, latest }] of this.#authors)
      if (nowMs - heardAt > FORGET_SLOTS * latest.slotS * 1000 || !isMember(peerId)) this.#remove(peerId)
  }

  names(): string[] {
    return [...this.#authors.values()].flatMap(({ latest }) => latest.oscillators.map(({ name }) => name))
  }

  /** Prefers values from before `timeS`, so that it does not matter which node computes a slot first. */
  of(signal: string, timeS: number): HeardOscillator[] {
    return [...this.#authors].flatMap(([peerId, { name, cell, latest, before }]) => {
      const named = (message: OscillatorsMessage | undefined): OscillatorNews | undefined =>
        message?.oscillators.find((one) => one.name === signal)
      if (named(latest) === undefined) return []
      const message = latest.timeS >= timeS && before?.timeS === timeS - latest.slotS && named(before) ? before : latest
      const news = named(message)!
      const isRecent = Math.abs(timeS - message.timeS) <= STALLED_SLOTS * message.slotS
      const motion: Motion = { timeS: message.timeS, turns: news.turns, hertz: news.hertz }
      return { peerId, name, cell, news, motion: isRecent ? motion : undefined }
    })
  }

  #remove(peerId: string): void {
    this.#count -= this.#authors.get(peerId)?.latest.oscillators.length ?? 0
    this.#authors.delete(peerId)
  }
}
