import type { PeerId, Stream } from '@libp2p/interface'
import { encode as varint } from 'uint8-varint'
import { concat } from 'uint8arrays/concat'
import { CodedError } from '../shared/errors.ts'
import { shuffled } from '../shared/shuffled.ts'
import { OutboundStream } from '../shared/outbound-stream.ts'
import { frameCodec, refusalCodec, type BftFrame } from './codec.ts'
import { MAX_BATCH_BYTES, STALL_MS } from './constants.ts'
import { PeerQueue, type Priority } from './queue.ts'

/** With more peers than this, only validators are told, or every full node would dial every other. */
const MAX_TOLD_PEERS = 32

/** A peer that this node talks to. */
export interface BftPeer {
  readonly peer: PeerId
  /** Whether the peer votes at the running height or the next. Other peers get only governance and attestations. */
  readonly isValidator: boolean
}

export interface LinksInit {
  self: PeerId
  /** Returns a new array whenever the peers have changed. */
  peers(): readonly BftPeer[]
  openStream(peer: PeerId, signal: AbortSignal): Promise<Stream>
  /** Something for the peer was lost: E_BFT_QUEUE_FULL, or why its stream cannot be opened or broke. */
  lost(peer: PeerId, code: string): void
  /** Called when a node is no longer a peer. */
  ended(peer: PeerId): void
}

interface Link extends BftPeer {
  readonly queue: PeerQueue
  readonly lane: OutboundStream
}

export interface Envelope {
  readonly frame: BftFrame
  readonly priority: Priority
  /** When the queue is full, lower heights are dropped first. A frame without a height has 0. */
  readonly height: number
}

/** Keeps one stream and one send queue for each peer. */
export class Links {
  readonly #init: LinksInit
  readonly #links = new Map<string, Link>()
  #peers: readonly BftPeer[] = []
  #isStopped = false

  constructor(init: LinksInit) {
    this.#init = init
  }

  get validators(): PeerId[] {
    this.#refresh()
    return [...this.#links.values()].filter(({ isValidator }) => isValidator).map(({ peer }) => peer)
  }

  isValidator(peer: PeerId): boolean {
    this.#refresh()
    return this.#links.get(peer.toString())?.isValidator === true
  }

  toValidators(envelope: Envelope): void {
    this.#send(envelope, ({ isValidator }) => isValidator)
  }

  toAll(envelope: Envelope, except?: PeerId): void {
    this.#send(envelope, (link) => this.#isTold(link) && except?.equals(link.peer) !== true)
  }

  /** Sends to `count` peers chosen at random. */
  toSome(count: number, envelope: Envelope, except: PeerId): void {
    this.#refresh()
    const others = [...this.#links.values()].filter((link) => this.#isTold(link) && !link.peer.equals(except))
    const chosen = new Set<BftPeer>(shuffled(others).slice(0, count))
    this.#send(envelope, (peer) => chosen.has(peer))
  }

  to(peers: readonly PeerId[], envelope: Envelope): void {
    this.#send(envelope, ({ peer }) => peers.some((to) => to.equals(peer)))
  }

  connected(peer: PeerId): void {
    this.#links.get(peer.toString())?.lane.connected()
  }

  stop(): void {
    this.#isStopped = true
    for (const { lane } of this.#links.values()) lane.stop()
    this.#links.clear()
  }

  /** Only validators put attestations and commands on the chain. Other peers merely offer a way round a broken link. */
  #isTold({ isValidator }: BftPeer): boolean {
    return isValidator || this.#links.size <= MAX_TOLD_PEERS
  }

  #send({ frame, priority, height }: Envelope, wants: (peer: BftPeer) => boolean): void {
    this.#refresh()
    const to = [...this.#links.values()].filter(wants)
    if (to.length === 0) return
    const encoded = frameCodec.encode(frame)
    const bytes = concat([varint(encoded.byteLength), encoded])
    for (const { peer, queue, lane } of to) {
      if (queue.push(priority, height, bytes) > 0) this.#init.lost(peer, 'E_BFT_QUEUE_FULL')
      lane.send()
    }
  }

  #refresh(): void {
    const peers = this.#isStopped ? [] : this.#init.peers()
    if (peers === this.#peers) return
    this.#peers = peers
    const wanted = new Map(peers.map((peer) => [peer.peer.toString(), peer]))
    wanted.delete(this.#init.self.toString())
    for (const [id, { peer, lane }] of this.#links) {
      if (wanted.has(id)) continue
      lane.stop()
      this.#links.delete(id)
      this.#init.ended(peer)
    }
    for (const [id, peer] of wanted) this.#links.set(id, { ...(this.#links.get(id) ?? this.#link(peer.peer)), ...peer })
  }

  #link(peer: PeerId): Omit<Link, 'isValidator'> {
    const queue = new PeerQueue()
    const lane = new OutboundStream({
      queue,
      refusalOf,
      maxBatchBytes: MAX_BATCH_BYTES,
      stallMs: STALL_MS,
      openStream: (signal) => this.#init.openStream(peer, signal),
      onLost: (code) => this.#init.lost(peer, code),
      onWritten: () => undefined,
    })
    return { peer, queue, lane }
  }
}

function refusalOf(frame: Uint8Array): Error {
  const { code, message } = refusalCodec.decode(frame)
  return new CodedError(code, message)
}
