import { setTimeout as delay } from 'node:timers/promises'
import type { Connection, Libp2p, PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { BLOCKS_PROTOCOL } from '../../../../protocols/blocks/constants.ts'
import { CALLS_PROTOCOL } from '../../../../protocols/calls/constants.ts'
import { isRelayed, isWebRtc } from '../addresses/address-range.ts'
import { scopeOf, withoutPeer } from '../addresses/address-scope.ts'
import { MAX_TRACKED_ADDRESSES } from '../limits.ts'
import { isAnswering } from '../connections/liveness.ts'
import { partsOf } from '../patches/connection-parts.ts'
import { TokenBuckets, type Allowance } from '../../../../protocols/shared/token-bucket.ts'
import { DCUTR_PROTOCOL, type HolePunch } from './hole-punch.ts'

/** The pauses between attempts; the last one repeats. Some routers can never be punched. */
const RETRY_MS = [1_000, 5_000, 15_000, 60_000, 300_000]
const SHORTEST_PAUSE_MS = 5_000
/** Each new relayed connection starts the pauses afresh, so this bounds how often one peer can have its addresses dialled. */
const ATTEMPTS_FOR_PEER = { burst: 12, ratePerSecond: 1 / 15 }
/** A direct dial gets this long before a punch begins. A peer on the same LAN answers within that time. */
const HEAD_START_MS = 500
const DIRECT_DIAL_TIMEOUT_MS = 5_000
/** Requests that are under way on the relayed connection get this long to finish. */
const GRACE_MS = 2_000
/** The transfers of a browser get this many further periods of grace, because a person is waiting for them. */
const MAX_TRANSFER_GRACES = 60
const TRANSFERS = new Set([BLOCKS_PROTOCOL, '/ipfs/bitswap/1.2.0', CALLS_PROTOCOL])
const PING_TIMEOUT_MS = 5_000

/** Replaces each relayed connection by a direct one where that is possible, and moves the traffic over. */
export class Upgrades {
  readonly #libp2p: Libp2p
  readonly #punch: HolePunch
  readonly #signal: AbortSignal
  /** The peers that are being worked on, each with a way to cut its pause short. */
  readonly #working = new Map<string, AbortController>()
  readonly #attempts = new TokenBuckets(MAX_TRACKED_ADDRESSES)
  readonly #allowance: Allowance

  constructor(libp2p: Libp2p, punch: HolePunch, signal: AbortSignal, allowance = ATTEMPTS_FOR_PEER) {
    this.#allowance = allowance
    this.#libp2p = libp2p
    this.#punch = punch
    this.#signal = signal
  }

  /** A peer has identified itself on a new connection, has told new addresses, or has lost a connection. */
  review(peer: PeerId): void {
    const working = this.#working.get(peer.toString())
    if (working !== undefined) working.abort()
    else if (this.#open(peer).some(({ direct }) => !direct)) void this.#work(peer)
  }

  #open(peer: PeerId): Connection[] {
    return this.#libp2p.getConnections(peer).filter(({ status }) => status === 'open')
  }

  #direct(peer: PeerId): Connection | undefined {
    return this.#open(peer).findLast((connection) => connection.direct && isAnswering(connection))
  }

  async #work(peer: PeerId): Promise<void> {
    for (let attempt = 0; !this.#signal.aborted; attempt++) {
      const relayed = this.#open(peer).findLast(({ direct }) => !direct)
      if (relayed === undefined) break
      const news = new AbortController()
      this.#working.set(peer.toString(), news)
      try {
        if (this.#direct(peer) === undefined) await this.#connect(relayed)
        await this.#retire(peer)
      } catch (error) {
        relayed.log('the connection stays relayed: %s', messageOf(error))
      }
      if (this.#open(peer).includes(relayed)) await this.#pause(attempt, news.signal)
      else {
        attempt = -1
        await this.#pause(0, news.signal)
      }
    }
    this.#working.delete(peer.toString())
  }

  /** News from the peer shortens a long pause. The pause keeps a minimum, so that a peer cannot keep this node dialling. */
  async #pause(attempt: number, news: AbortSignal): Promise<void> {
    const wholeMs = RETRY_MS[Math.min(attempt, RETRY_MS.length - 1)]!
    const leastMs = Math.min(wholeMs, SHORTEST_PAUSE_MS)
    await delay(leastMs, undefined, { signal: this.#signal }).catch(() => undefined)
    await delay(wholeMs - leastMs, undefined, { signal: anySignal([this.#signal, news]) }).catch(() => undefined)
  }

  /** Both ends dial the other's own addresses, since either may be the reachable one. The lower peer id leads the punch. */
  async #connect(relayed: Connection): Promise<void> {
    const peer = relayed.remotePeer
    if (!this.#attempts.take(peer.toString(), this.#allowance, performance.now())) return
    const { addresses, protocols } = await this.#libp2p.peerStore.get(peer)
    const isOnThisMachine = scopeOf(relayed.remoteAddr) === 'machine'
    const direct = addresses
      .map(({ multiaddr }) => withoutPeer(multiaddr).encapsulate(`/p2p/${peer}`))
      .filter((address) => !isRelayed(address) && (isOnThisMachine || scopeOf(address) !== 'machine'))
    const signal = anySignal([this.#signal, AbortSignal.timeout(DIRECT_DIAL_TIMEOUT_MS)])
    const dial = direct.length === 0 ? undefined : this.#libp2p.dial(direct, { signal }).catch(() => undefined)
    await Promise.race([dial, delay(HEAD_START_MS, undefined, { signal: this.#signal })])
    const leads = this.#libp2p.peerId.toString() < peer.toString() && protocols.includes(DCUTR_PROTOCOL)
    if (leads && this.#direct(peer) === undefined) await this.#punch.begin(relayed)
    if (this.#direct(peer) === undefined) await dial
  }

  #isTransferring(peer: PeerId): boolean {
    return this.#open(peer).some(({ direct, streams }) => !direct && streams.some((one) => TRANSFERS.has(one.protocol)))
  }

  /** Long-lived streams, such as those of Raft and BFT, open again on the connection that is left. */
  async #retire(peer: PeerId): Promise<void> {
    const direct = this.#direct(peer)
    if (direct === undefined) return
    let graces = isWebRtc(direct.remoteAddr) ? MAX_TRANSFER_GRACES : 0
    do await delay(GRACE_MS, undefined, { signal: this.#signal })
    while (graces-- > 0 && this.#isTransferring(peer))
    // The peer may have come through the relay because the direct connection is dead.
    const signal = anySignal([this.#signal, AbortSignal.timeout(PING_TIMEOUT_MS)])
    await unlessAborted(partsOf(direct).muxer!.ping(), signal)
    const relayed = this.#open(peer).filter((connection) => !connection.direct)
    await Promise.all(relayed.map((one) => one.close({ signal }).catch((error: Error) => one.abort(error))))
  }
}
