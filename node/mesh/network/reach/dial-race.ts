import { TimeoutError, type Connection, type Libp2p, type PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { LinkedAbort } from '../../../../protocols/shared/linked-abort.ts'
import { isRelayed } from '../addresses/address-range.ts'
import { relayIdOf, scopeOf, withoutPeer } from '../addresses/address-scope.ts'
import { MAX_ADDRESSES_PER_PEER } from '../limits.ts'
import { replaceDials, type DialJob, type DialQueue } from '../patches/libp2p.ts'

/** The head start of each address over the next one, as in Happy Eyeballs (RFC 8305). */
const STAGGER_MS = 200
/** While a dial waits for an answer, it looks this often for new ways to the peer. */
const LOOK_AGAIN_MS = 1_000
const MAX_ADDRESSES = 2 * MAX_ADDRESSES_PER_PEER

export interface DialWays {
  /** Circuit addresses through connected members at which the peer may have a reservation. */
  detours(peer: PeerId, known: Multiaddr[]): Multiaddr[]
  /** Many hosts have the same private address: dialling this node's own would reach this node. */
  listening(): Multiaddr[]
}

/**
 * Makes libp2p dial the addresses of a peer side by side. By itself it tries one after the other for ten seconds each, and
 * a hidden node's private address, which swallows packets, would use up the whole dial before its relay is tried.
 */
export function raceDials(libp2p: Libp2p, ways: DialWays): void {
  replaceDials(libp2p, (library, job, signal) => new DialRace({ libp2p, library, ways, job, signal }).run())
}

interface RaceInit {
  libp2p: Libp2p
  library: DialQueue
  ways: DialWays
  job: DialJob
  signal: AbortSignal
}

interface Attempt {
  address: Multiaddr
  abort: LinkedAbort
  /** The address has answered or is on this machine, so no other address is tried meanwhile. */
  isPromising: boolean
}

class DialRace {
  readonly #init: RaceInit
  /** The peer, when the caller has left the choice of addresses to us. */
  readonly #peer: PeerId | undefined
  readonly #known = new Map<string, Multiaddr>()
  readonly #running = new Set<Attempt>()
  readonly #errors: unknown[] = []
  readonly #over: LinkedAbort
  #waiting: Multiaddr[] = []
  #resolving = 0
  #lookAtMs = performance.now() + LOOK_AGAIN_MS
  #hasLooked = false
  #startAtMs = 0
  #winner: Connection | undefined
  #wake = (): void => undefined

  constructor(init: RaceInit) {
    this.#init = init
    this.#peer = init.job.multiaddrs.size === 0 ? init.job.peerId : undefined
    this.#over = new LinkedAbort(init.signal)
  }

  async run(): Promise<Connection> {
    const { job, signal } = this.#init
    const before = new Set(this.#connections())
    if (this.#peer !== undefined) void this.#resolve([])
    try {
      for (;;) {
        const isHandshaking = [...this.#running].some(({ isPromising }) => isPromising)
        // Two peers that dial each other must not both give up a handshake that the other one counts on.
        const found = this.#winner ?? (isHandshaking ? undefined : this.#connections().find((one) => !before.has(one)))
        if (found !== undefined) return found
        if (signal.aborted) throw new TimeoutError('no address answered in time')
        if (job.multiaddrs.size > 0) void this.#resolve([...job.multiaddrs])
        job.multiaddrs.clear()
        if (!isHandshaking) this.#advance()
        if (this.#running.size + this.#resolving === 0) throw this.#failure()
        await this.#nextTurn()
      }
    } finally {
      this.#over.unlink()
      if (this.#running.size + this.#resolving > 0) this.#over.abort()
    }
  }

  #connections(): Connection[] {
    if (this.#peer === undefined) return []
    return this.#init.libp2p.getConnections(this.#peer).filter(({ status }) => status === 'open')
  }

  #advance(): void {
    const now = performance.now()
    const isIdle = this.#running.size === 0
    const isLookDue = now >= this.#lookAtMs && this.#running.size + this.#resolving > 0
    if (this.#peer !== undefined && (isLookDue || (!this.#hasLooked && this.#resolving === 0))) this.#look(this.#peer)
    const next = isIdle || now >= this.#startAtMs ? this.#waiting.shift() : undefined
    if (next !== undefined) void this.#attempt(next)
  }

  /** The peer may have told new addresses, or have got its place at a relay, since the dial began. */
  #look(peer: PeerId): void {
    const { libp2p, ways } = this.#init
    const inUse = new Set([...this.#waiting, ...[...this.#running].map(({ address }) => address)].map(relayIdOf))
    this.#enqueue(ways.detours(peer, [...this.#known.values()]).filter((detour) => !inUse.has(relayIdOf(detour))))
    if (this.#hasLooked) {
      libp2p.peerStore.get(peer).then(
        ({ addresses }) => {
          if (addresses.length > 0) void this.#resolve(addresses.map(({ multiaddr }) => String(multiaddr)))
        },
        () => undefined,
      )
    }
    this.#hasLooked = true
    this.#lookAtMs = performance.now() + LOOK_AGAIN_MS
  }

  async #resolve(addresses: string[]): Promise<void> {
    const { library, job } = this.#init
    this.#resolving++
    try {
      const resolved = await library.calculateMultiaddrs(job.peerId, new Set(addresses), { signal: this.#over.signal })
      const fresh = this.#withoutOwn(resolved.map(({ multiaddr }) => multiaddr))
        .filter((address) => !this.#known.has(address.toString()))
        .slice(0, MAX_ADDRESSES - this.#known.size)
      for (const address of fresh) this.#known.set(address.toString(), address)
      this.#enqueue(fresh)
    } catch (error) {
      if (this.#errors.length === 0) this.#errors.push(error)
    } finally {
      this.#resolving--
      this.#wake()
    }
  }

  #withoutOwn(addresses: Multiaddr[]): Multiaddr[] {
    if (addresses.every((address) => scopeOf(address) === 'machine')) return addresses
    const own = new Set(this.#init.ways.listening().map(String))
    const others = addresses.filter((address) => !own.has(withoutPeer(address).toString()))
    return others.length > 0 ? others : addresses
  }

  #enqueue(addresses: Multiaddr[]): void {
    this.#waiting = [...this.#waiting, ...addresses].sort((a, b) => rankOf(a) - rankOf(b))
  }

  async #attempt(address: Multiaddr): Promise<void> {
    const { library, job } = this.#init
    const isLocal = !isRelayed(address) && scopeOf(address) === 'machine'
    const attempt = { address, abort: new LinkedAbort(this.#over.signal), isPromising: isLocal }
    const onProgress = (event: { type: string }): void => {
      if (event.type === 'upgrader:encrypt-outbound-connection') attempt.isPromising = true
      // That handshake was the one with the relay.
      if (event.type === 'circuit-relay:open-hop-stream') attempt.isPromising = false
      job.onProgress?.(event)
    }
    this.#running.add(attempt)
    this.#startAtMs = performance.now() + STAGGER_MS
    try {
      const one = { ...job, multiaddrs: new Set([address.toString()]), onProgress }
      const connection = await library.dialPeer(one, attempt.abort.signal)
      this.#winner ??= connection
    } catch (error) {
      // A detour is a guess, and its failure would only hide why the peer's own addresses failed.
      if (this.#known.has(address.toString())) this.#errors.push(error)
      this.#startAtMs = 0
    } finally {
      attempt.abort.unlink()
      this.#running.delete(attempt)
      this.#wake()
    }
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, STAGGER_MS)
      this.#wake = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  #failure(): unknown {
    return this.#errors.length === 1
      ? this.#errors[0]
      : new AggregateError(this.#errors, 'none of its addresses answers')
  }
}

/** Direct addresses come before circuits, except that another host's loopback address is the least likely of all. */
function rankOf(address: Multiaddr): number {
  const scope = scopeOf(address)
  if (scope === 'machine') return isRelayed(address) ? 4 : 3
  return isRelayed(address) ? 2 : Number(scope === 'lan')
}
