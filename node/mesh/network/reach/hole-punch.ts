import { isIP } from 'node:net'
import type { Connection, IdentifyResult, Libp2p, PeerId, Stream } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { LinkedAbort } from '../../../../protocols/shared/linked-abort.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { hostOf, isDiallable, isWebRtc } from '../addresses/address-range.ts'
import { scopeOf, tcpAddress, tcpPortOf, withoutPeer } from '../addresses/address-scope.ts'
import { MAX_TRACKED_ADDRESSES } from '../limits.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { componentsOf, replacing } from '../patches/libp2p.ts'

export const DCUTR_PROTOCOL = '/libp2p/dcutr'
/** Addresses that are offered, and that are dialled, in one attempt. */
const MAX_PUNCH_ADDRESSES = 4
const ATTEMPT_TIMEOUT_MS = 5_000
const ANSWERS_TO_PEER = { burst: 4, ratePerSecond: 1 / 15 }

/** The two ends of the exchange, which the types of @libp2p/dcutr do not show. */
interface Dcutr {
  upgradeInbound(relayed: Connection): Promise<void>
  handleIncomingUpgrade(stream: Stream, relayed: Connection): Promise<void>
}

/** A port below the ephemeral ranges of Linux, macOS and Windows, so that no outgoing connection holds it. */
export function choosePunchPort(): number {
  return 20_000 + Math.floor(Math.random() * 12_768)
}

export interface HolePunchInit {
  libp2p: Libp2p
  /** The local port of this node's dials to the internet. */
  port(): number
  listening(): Multiaddr[]
  signal: AbortSignal
}

/**
 * Opens a direct TCP connection between two hidden nodes: both dial at the same moment, each from the port that its router
 * has already mapped for the connection to a relay. @libp2p/dcutr exchanges the addresses and sets the moment (adr/0001).
 */
export class HolePunch {
  readonly #init: HolePunchInit
  readonly #observed = new WeakMap<Connection, Multiaddr>()
  /** The addresses being punched, since a connection is announced before its dial returns. */
  readonly #dialling = new Set<string>()
  readonly #punched = new WeakSet<Connection>()
  readonly #answers = new TokenBuckets(MAX_TRACKED_ADDRESSES)

  constructor(init: HolePunchInit) {
    this.#init = init
  }

  isPunched(connection: Connection): boolean {
    const { remoteAddr } = connection
    return this.#punched.has(connection) || isWebRtc(remoteAddr) || this.#dialling.has(remoteAddr.toString())
  }

  /** Notes how a member sees this node. These addresses are never announced: nobody listens on them. */
  observe({ connection, observedAddr }: IdentifyResult): void {
    if (observedAddr === undefined || connection.direction !== 'outbound' || !connection.direct) return
    if (isPunchable(observedAddr)) this.#observed.set(connection, withoutPeer(observedAddr))
  }

  /** Makes one attempt. The caller sees from the peer's connections whether it worked. */
  async begin(relayed: Connection): Promise<void> {
    if (this.#addresses().length === 0) return
    await (await this.#dcutr(relayed.remotePeer)).upgradeInbound(keptOpen(relayed))
  }

  async answer(stream: Stream, relayed: Connection): Promise<void> {
    try {
      if (relayed.direct || !this.#answers.take(relayed.remotePeer.toString(), ANSWERS_TO_PEER, machineTime()))
        throw new CodedError('E_PUNCH_REFUSED', 'no hole is punched for this peer now')
      await (await this.#dcutr(relayed.remotePeer)).handleIncomingUpgrade(stream, keptOpen(relayed))
    } catch (error) {
      stream.abort(error as Error)
    }
  }

  /** Lists the addresses that members have observed, newest first, and then the same hosts with this node's punch port. */
  #addresses(): Multiaddr[] {
    const { libp2p, port, listening } = this.#init
    const newestFirst = libp2p.getConnections().sort((a, b) => b.timeline.open - a.timeline.open)
    const observed = newestFirst.flatMap((connection) => this.#observed.get(connection) ?? [])
    const expected = [...observed, ...listening().filter(isPunchable)].map((one) => tcpAddress(hostOf(one)!, port()))
    const distinct = new Map([...observed.slice(0, 2), ...expected].map((address) => [address.toString(), address]))
    return [...distinct.values()].slice(0, MAX_PUNCH_ADDRESSES)
  }

  /** The library is loaded on first use. It gets our addresses and our dialler, and is never started. */
  async #dcutr(peer: PeerId): Promise<Dcutr> {
    const { dcutr } = await import('@libp2p/dcutr')
    const components = replacing(componentsOf(this.#init.libp2p), {
      addressManager: { getAddresses: () => this.#addresses() },
      // The announced addresses were tried already.
      peerStore: { get: async () => ({ addresses: [] }) },
      connectionManager: {
        openConnection: (addresses: Multiaddr[], options: DialOptions) => this.#dial(peer, addresses, options),
      },
    })
    return dcutr({ timeout: ATTEMPT_TIMEOUT_MS, retries: 1 })(components as never) as Dcutr
  }

  /** Dials past libp2p's queue, which would drop `initiator` and might make the dial wait. */
  #dial(peer: PeerId, addresses: Multiaddr[], options: DialOptions): Promise<Connection> {
    const targets = punchTargets(addresses, this.#init.listening()).map((one) => one.encapsulate(`/p2p/${peer}`))
    const signal = anySignal([options.signal, this.#init.signal])
    return Promise.any(
      targets.map(async (target) => {
        const key = target.toString()
        if (this.#dialling.has(key)) throw new CodedError('E_PUNCH_REFUSED', 'this address is being dialled already')
        // The socket would be destroyed when its signal aborts, even long after the dial.
        const attempt = new LinkedAbort(signal)
        this.#dialling.add(key)
        try {
          const how = { signal: attempt.signal, initiator: options.initiator ?? true, localPort: this.#init.port() }
          const connection = await componentsOf(this.#init.libp2p).transportManager.dial(target, how)
          this.#punched.add(connection)
          return connection
        } finally {
          attempt.unlink()
          this.#dialling.delete(key)
        }
      }),
    )
  }
}

interface DialOptions {
  signal: AbortSignal
  initiator?: boolean
}

/**
 * Chooses which of a peer's offered addresses are dialled. This node's own public addresses are left out: a dial from the
 * machine itself would pass the firewall that protects its other services.
 */
export function punchTargets(offered: Multiaddr[], own: Multiaddr[]): Multiaddr[] {
  const ownHosts = new Set(own.map(hostOf))
  return offered
    .filter((address) => isPunchable(address) && !ownHosts.has(hostOf(address)))
    .slice(0, MAX_PUNCH_ADDRESSES)
    .map((address) => tcpAddress(hostOf(address)!, tcpPortOf(address)!))
}

/** A peer cannot point a punch at loopback, at a private network, at a well-known port or at a DNS name. */
function isPunchable(address: Multiaddr): boolean {
  if (!isDiallable(address)) return false
  const host = hostOf(address) ?? ''
  const isSpecial = /^(0\.|::|2(2[4-9]|[3-5]\d)\.|ff)/i.test(host)
  return isIP(host) !== 0 && !isSpecial && (tcpPortOf(address) ?? 0) >= 1024 && scopeOf(address) === 'internet'
}

/** dcutr would close the relayed connection at once, in the middle of the requests that run on it. */
function keptOpen(relayed: Connection): Connection {
  return replacing(relayed, { close: async () => undefined })
}
