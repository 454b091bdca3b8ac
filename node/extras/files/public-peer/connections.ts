import type { Connection, Libp2p } from '@libp2p/interface'
import { hostOf, ownerOf } from '../../../mesh/network/index.ts'

/** A lookup in the DHT leaves a connection to each peer that it has asked. */
export const MAX_OUTBOUND = 64
const MAX_PER_ADDRESS = 16
/** A connection that was opened or served within this time does not make way for another. */
const BUSY_MS = 10_000

/**
 * Limits each direction by itself. With libp2p's one limit, the connections of lookups and of idle peers would shut out
 * those who want a block.
 */
export class ConnectionLimits {
  readonly #libp2p: Libp2p
  readonly #usedAt = new WeakMap<Connection, number>()
  /** The connections that other peers have opened since the start. */
  accepted = 0

  constructor(libp2p: Libp2p, maxInbound: number) {
    this.#libp2p = libp2p
    libp2p.addEventListener('connection:open', ({ detail: connection }) => {
      this.noteUse(connection)
      if (connection.direction === 'inbound') this.accepted++
      this.#surplus(connection, maxInbound)?.abort(new Error('the public peer has too many connections'))
    })
  }

  noteUse(connection: Connection): void {
    this.#usedAt.set(connection, performance.now())
  }

  #surplus(opened: Connection, maxInbound: number): Connection | undefined {
    const usedAt = (one: Connection): number => this.#usedAt.get(one) ?? 0
    const others = this.#libp2p
      .getConnections()
      .filter((one) => one !== opened && one.direction === opened.direction && one.status === 'open')
      .sort((one, other) => usedAt(one) - usedAt(other))
    if (opened.direction === 'outbound')
      return others.length < MAX_OUTBOUND
        ? undefined
        : (others.find(({ streams }) => streams.length === 0) ?? others[0])
    const neighbours = others.filter((one) => addressOf(one) === addressOf(opened))
    const [oldest] = neighbours.length >= MAX_PER_ADDRESS ? neighbours : others.length >= maxInbound ? others : []
    return oldest !== undefined && performance.now() - usedAt(oldest) < BUSY_MS ? opened : oldest
  }
}

function addressOf({ remoteAddr }: Connection): string {
  return ownerOf(hostOf(remoteAddr) ?? '')
}
