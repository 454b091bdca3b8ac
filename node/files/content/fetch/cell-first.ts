// A want names a CID, so other cells hear it only after the own cell has been asked.
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { toString } from 'uint8arrays/to-string'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'

/** A node of the cell that has not answered in this time does not hold up the search. */
const CELL_ANSWER_MS = 250

/** Tells which peers a search may ask. */
export interface SearchPorts {
  /** Returns `cell` for a peer that may know every want, and `mesh` for a peer of another cell that may share content. */
  circleOf(peer: PeerId): 'cell' | 'mesh' | undefined
  /** Dials possible holders that the DHT does not name, because it knows only what is shared with the mesh. */
  dialHolders(isThorough: boolean): void
  /** How long a reader of this root still waits when every connected peer has refused it. Without this, it waits to the end. */
  patienceMs?(root: CID): number
}

type Presence = CustomEvent<{ sender: PeerId; cid: CID; has: boolean }>

/** The private members of bitswap's want list that are used here (node/files/content/workarounds.md). */
export interface WantList {
  network: {
    sendMessage(peer: PeerId, message: { wantlist: Map<string, { cid: Uint8Array }> }, options?: unknown): Promise<void>
  }
  /** The keys of the wants that each peer has been sent. */
  peers: Map<PeerId, Set<string>>
  sendMessagesDebounced(): Promise<void>
  addEventListener(type: 'presence', listener: (event: Presence) => void): void
}

interface Search {
  /** The nodes of the cell that have not yet said that they lack the block. */
  unanswered: Set<string>
  answered: PromiseWithResolvers<void>
  widened: PromiseWithResolvers<void>
  isWide: boolean
  isRepeated: boolean
  sinceMs: number
  /** The peers that have said that they lack the block. They say the same of a block that is private. */
  refusers: Set<string>
}

const keyOf = ({ multihash }: CID): string => toString(multihash.bytes, 'base64')

export class CellFirst {
  readonly #wants: WantList
  readonly #ports: SearchPorts
  readonly #searches = new Map<string, Set<Search>>()

  constructor(wants: WantList, ports: SearchPorts) {
    this.#wants = wants
    this.#ports = ports
    const { network } = wants
    wants.network = {
      sendMessage: async (peer, message, options) => {
        for (const [key, { cid }] of message.wantlist)
          if (!this.#mayHear(peer, keyOf(CID.decode(cid)))) message.wantlist.delete(key)
        if (message.wantlist.size > 0) await network.sendMessage(peer, message, options)
      },
    }
    wants.addEventListener('presence', ({ detail: { sender, cid, has } }) => {
      for (const { unanswered, answered, refusers } of has ? [] : (this.#searches.get(keyOf(cid)) ?? [])) {
        refusers.add(sender.toString())
        if (unanswered.delete(sender.toString()) && unanswered.size === 0) answered.resolve()
      }
    })
  }

  /** Returns those of these peers that a search asks, the own cell first. */
  inOrder(peers: PeerId[]): PeerId[] {
    const { cell = [], mesh = [] } = Object.groupBy(peers, (peer) => this.#ports.circleOf(peer) ?? 'none')
    return [...cell, ...mesh]
  }

  /** Whether every connected peer has refused the block in a running round. */
  isRefused(cid: CID, counts: (round: Pick<Search, 'isRepeated' | 'sinceMs'>) => boolean = () => true): boolean {
    if (this.#ports.patienceMs === undefined) return false
    const asked = this.inOrder([...this.#wants.peers.keys()]).map(String)
    const rounds = [...(this.#searches.get(keyOf(cid)) ?? [])].filter((round) => round.isWide && counts(round))
    return rounds.some(({ refusers }) => asked.every((peer) => refusers.has(peer)))
  }

  /** Whether a reader that has waited since this time should give up. A share may have been a moment late for the first round. */
  isHopeless(cid: CID, root: CID, sinceMs: number): boolean {
    const isRefused = this.isRefused(cid, (round) => round.isRepeated && round.sinceMs >= sinceMs)
    return isRefused && performance.now() - sinceMs >= this.#ports.patienceMs!(root)
  }

  /** Resolves when other cells may hear of the block. */
  untilWide(cid: CID, signal: AbortSignal): Promise<void> {
    const searches = [...(this.#searches.get(keyOf(cid)) ?? [])]
    return unlessAborted(Promise.race(searches.map(({ widened }) => widened.promise)), signal)
  }

  /**
   * Begins one round of a search, and widens it to other cells when the own cell lacks the block.
   *
   * @returns a function that ends the round, and returns the peers that were asked
   */
  begin(cid: CID, isRepeated: boolean): () => PeerId[] {
    const [key, ended] = [keyOf(cid), new AbortController()]
    const ofCell = [...this.#wants.peers.keys()].filter((peer) => this.#ports.circleOf(peer) === 'cell')
    const search: Search = {
      unanswered: new Set(ofCell.map(String)),
      answered: Promise.withResolvers(),
      widened: Promise.withResolvers(),
      isWide: false,
      isRepeated,
      sinceMs: performance.now(),
      refusers: new Set(),
    }
    const searches = this.#searches.get(key) ?? new Set()
    this.#searches.set(key, searches.add(search))
    if (ofCell.length === 0) search.answered.resolve()
    const widen = (): unknown => ended.signal.aborted || this.#widen(key, search, isRepeated)
    const waited = anySignal([ended.signal, AbortSignal.timeout(CELL_ANSWER_MS)])
    void unlessAborted(search.answered.promise, waited).then(widen, widen)
    return () => {
      const asked = [...this.#wants.peers.keys()].filter((peer) => this.#mayHear(peer, key))
      ended.abort()
      if (searches.delete(search) && searches.size === 0) this.#searches.delete(key)
      return asked
    }
  }

  #widen(key: string, search: Search, isRepeated: boolean): void {
    search.isWide = true
    search.widened.resolve()
    for (const [peer, sent] of this.#wants.peers.entries()) if (this.#ports.circleOf(peer) === 'mesh') sent.delete(key)
    void this.#wants.sendMessagesDebounced()
    this.#ports.dialHolders(isRepeated)
  }

  #mayHear(peer: PeerId, key: string): boolean {
    const circle = this.#ports.circleOf(peer)
    return circle === 'mesh' ? [...(this.#searches.get(key) ?? [])].some(({ isWide }) => isWide) : circle === 'cell'
  }
}
