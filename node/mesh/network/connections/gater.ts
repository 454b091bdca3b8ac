import type { Connection, MultiaddrConnection, PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { hostOf, isDiallable, isRelayed, ownerOf, type AddressRanges } from '../addresses/address-range.ts'
import type { PeerScores } from '../peers/peer-score.ts'
import type { Gater } from '../types.ts'
import * as limits from '../limits.ts'
import { PendingHandshakes } from '../transport/pending-handshakes.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'

export interface GaterInit {
  /** Addresses with the looser limits, and without bans by host. */
  trusted: AddressRanges
  ledger: PeerScores
  now(): number
  isIsolated?(): boolean
  connections(peerId: PeerId): Connection[]
  /** Lists the reservations at this node's relay; empty if the node is not a relay. */
  reservations(): Iterable<{ peerId: string; host: string | undefined }>
  /** Whether this node's role lets it give the peer a place. Without it, only the limits decide. */
  hasPlaceFor?(peerId: string): boolean
}

/**
 * Decides who may connect and how often, and who is banned. Do not use `connectionManager.allow` instead: an allow-list
 * there disables its limits for everyone.
 */
export function createGater(init: GaterInit): Gater {
  const rates = new TokenBuckets(limits.MAX_TRACKED_ADDRESSES)
  const pending = new PendingHandshakes()

  const isShutOut = (peerId: PeerId): boolean => init.isIsolated?.() === true || init.ledger.isBanned(peerId.toString())

  const refusesHost = (host: string): boolean =>
    !init.trusted.has(host) && init.ledger.bannedOf(ownerOf(host)) >= limits.BANNED_IDS_PER_HOST

  function denyInboundConnection(connection: MultiaddrConnection): boolean {
    const host = hostOf(connection.remoteAddr)
    if (init.isIsolated?.() === true || (host !== undefined && refusesHost(host))) return true
    const trusted = host === undefined || init.trusted.has(host)
    const owner = host === undefined ? relayOf(connection.remoteAddr) : ownerOf(host)
    const ratePerSecond = trusted ? limits.TRUSTED_CONNECTIONS_PER_S : limits.STRANGER_CONNECTIONS_PER_S
    if (!rates.take(owner, { ratePerSecond, burst: ratePerSecond }, init.now())) return true
    pending.add(owner, connection, trusted ? limits.TRUSTED_PENDING : limits.STRANGER_PENDING)
    return false
  }

  function denyEncrypted(peerId: PeerId): boolean {
    return isShutOut(peerId) || init.connections(peerId).length >= limits.MAX_CONNECTIONS_PER_PEER
  }

  return {
    refusesHost,
    denyInboundConnection,
    denyInboundEncryptedConnection: denyEncrypted,
    denyOutboundEncryptedConnection: denyEncrypted,
    denyInboundUpgradedConnection(_peerId, connection) {
      pending.remove(connection)
      return false
    },
    denyDialPeer: isShutOut,
    denyDialMultiaddr: (address) => !isDiallable(address),
    denyInboundRelayReservation: (source) =>
      init.hasPlaceFor?.(source.toString()) === false || tooManyReservations(init, source),
    denyOutboundRelayedConnection: (source, destination) =>
      init.ledger.isBanned(destination.toString()) || circuitsOf(init, source) > limits.MAX_CIRCUITS_PER_SOURCE,
    denyInboundRelayedConnection: (_relay, remote) => init.ledger.isBanned(remote.toString()),
    filterMultiaddrForPeer: (_peerId, address) =>
      address.bytes.byteLength <= limits.MAX_ADDRESS_BYTES && isDiallable(address),
  }
}

function tooManyReservations(init: GaterInit, source: PeerId): boolean {
  const address = init.connections(source).findLast(({ remoteAddr }) => !isRelayed(remoteAddr))?.remoteAddr
  const host = address === undefined ? undefined : hostOf(address)
  if (host === undefined) return true
  if (init.trusted.has(host)) return false
  const others = [...init.reservations()].filter(
    (held) => held.peerId !== source.toString() && held.host !== undefined && ownerOf(held.host) === ownerOf(host),
  )
  return others.length >= limits.MAX_RESERVATIONS_PER_HOST
}

/** A circuit lives as long as the hop stream that asked for it. */
function circuitsOf(init: GaterInit, source: PeerId): number {
  return init
    .connections(source)
    .flatMap(({ streams }) => streams)
    .filter(({ protocol, direction }) => protocol === limits.HOP_PROTOCOL && direction === 'inbound').length
}

/** All that arrives over one relay shares the relay's allowance. */
function relayOf(address: Multiaddr): string {
  return `relay ${address.toString().split('/p2p-circuit')[0] ?? ''}`
}
