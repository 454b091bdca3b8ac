import type { Connection, Libp2p } from '@libp2p/interface'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { isDiallable, isRelayed } from '../addresses/address-range.ts'
import { scopeOf, tcpPortOf, withoutPeer } from '../addresses/address-scope.ts'
import { redialMs } from '../connections/backoff.ts'
import { MAX_ADDRESS_BYTES } from '../limits.ts'
import { reservationStoreOf } from '../patches/relay.ts'

const RELAYS_WANTED = 2
/** One for IPv4 and one for IPv6. */
const ADDRESSES_PER_RELAY = 2

export interface RelayCandidate {
  connection: Connection
  /** A relay on the internet is worth more than any on the LAN, however near that is. */
  isPublic: boolean
}

/** Keeps relay reservations with two members, and prefers the nearest. */
export class Reservations {
  readonly #libp2p: Libp2p
  readonly #onChange: () => void
  readonly #failures = new WeakMap<Connection, { count: number; retryMs: number }>()
  readonly #asking = new Set<Connection>()
  #held: Connection[] = []

  constructor(libp2p: Libp2p, onChange: () => void) {
    this.#libp2p = libp2p
    this.#onChange = onChange
  }

  relays(): string[] {
    return this.#held.map(({ remotePeer }) => remotePeer.toString())
  }

  circuits(): Multiaddr[] {
    return this.#held.flatMap((one) =>
      circuitsOf(one, reservationStoreOf(this.#libp2p).getReservation(one.remotePeer)?.addrs ?? []),
    )
  }

  /** A place that is held is kept when a nearer relay appears, so that the node's addresses stay valid. */
  update(candidates: RelayCandidate[]): void {
    const isHeld = ({ connection }: RelayCandidate): boolean =>
      reservationStoreOf(this.#libp2p).getReservation(connection.remotePeer) !== undefined
    const isTaken = (candidate: RelayCandidate): boolean => isHeld(candidate) || this.#asking.has(candidate.connection)
    const ranked = candidates
      .filter((one) => isHeld(one) || (this.#failures.get(one.connection)?.retryMs ?? 0) <= performance.now())
      .sort(
        (a, b) =>
          Number(b.isPublic) - Number(a.isPublic) ||
          Number(isTaken(b)) - Number(isTaken(a)) ||
          (a.connection.rtt ?? Number.MAX_VALUE) - (b.connection.rtt ?? Number.MAX_VALUE),
      )
    for (const one of ranked.slice(0, RELAYS_WANTED)) if (!isTaken(one)) void this.#reserve(one.connection)
    this.#held = ranked
      .filter(isHeld)
      .slice(0, RELAYS_WANTED)
      .map(({ connection }) => connection)
  }

  async #reserve(connection: Connection): Promise<void> {
    this.#asking.add(connection)
    try {
      await reservationStoreOf(this.#libp2p).addRelay(connection.remotePeer, 'configured')
      this.#failures.delete(connection)
    } catch (error) {
      const count = (this.#failures.get(connection)?.count ?? 0) + 1
      this.#failures.set(connection, { count, retryMs: performance.now() + redialMs(count, Math.random()) })
      connection.log('no reservation at this relay: %s', messageOf(error))
    } finally {
      this.#asking.delete(connection)
      this.#onChange()
    }
  }
}

/** The relay's best addresses. The library puts that of the connection first, which nobody listens on if the relay dialled. */
function circuitsOf({ remotePeer: relay, direction }: Connection, addresses: Uint8Array[]): Multiaddr[] {
  const usable = addresses
    .slice(direction === 'inbound' && addresses.length > 1 ? 1 : 0)
    .filter((bytes) => bytes.byteLength <= MAX_ADDRESS_BYTES / 2)
    .map((bytes) => withoutPeer(multiaddr(bytes)))
    .filter((address) => isDiallable(address) && !isRelayed(address))
  const widest = (['internet', 'lan', 'machine'] as const)
    .map((scope) => usable.filter((address) => scopeOf(address) === scope))
    .find((some) => some.length > 0)
  const tcpFirst = widest?.sort((a, b) => Number(tcpPortOf(a) === undefined) - Number(tcpPortOf(b) === undefined))
  const byFamily = Map.groupBy(tcpFirst ?? [], (address) => address.getComponents()[0]?.name)
  return [...byFamily.values()]
    .slice(0, ADDRESSES_PER_RELAY)
    .map(([address]) => address!.encapsulate(`/p2p/${relay}/p2p-circuit`))
}
