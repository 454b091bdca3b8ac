import { InvalidParametersError } from '@libp2p/interface'
import type { Address, Peer, PeerData, PeerId, Tag, TagOptions } from '@libp2p/interface'
import { equals } from 'uint8arrays/equals'
import { machineTime } from '../../../base/host/wall-clock.ts'

/** As libp2p stores it; `expiry` is in Unix milliseconds. */
type StoredTag = Tag & { expiry?: bigint }
type Changes<T> = Map<string, T | undefined> | Record<string, T | undefined>

export function emptyPeer(id: PeerId): Peer {
  return { id, addresses: [], protocols: [], metadata: new Map(), tags: new Map() }
}

/** Without the tags that have expired. */
export function copyOf(peer: Peer): Peer {
  const tags = new Map<string, StoredTag>(peer.tags)
  for (const [name, { expiry }] of tags) if (expiry !== undefined && expiry < machineTime()) tags.delete(name)
  const addresses = peer.addresses.map((address) => ({ ...address }))
  return { ...peer, addresses, protocols: [...peer.protocols], metadata: new Map(peer.metadata), tags }
}

/** What `PeerStore.patch` means: each field that is given replaces the old one. */
export function patched(peer: Peer, data: PeerData): PeerData {
  const given = Object.entries(data).filter(([, value]) => value !== undefined)
  return { ...peer, ...(data.multiaddrs && { addresses: [] }), ...Object.fromEntries(given) }
}

/** Implements `PeerStore.merge`: all given data is added, and a tag or metadata without a value is removed. */
export function merged(peer: Peer, data: PeerData): Peer {
  const { multiaddrs = [], addresses = [], protocols = [], metadata, tags, peerRecordEnvelope } = data
  const given = [...multiaddrs.map((multiaddr) => ({ multiaddr, isCertified: false })), ...addresses]
  const speaksAll = protocols.every((protocol) => peer.protocols.includes(protocol))
  return {
    ...peer,
    addresses: [...peer.addresses, ...unknownOf(given, peer)],
    protocols: speaksAll ? peer.protocols : [...new Set([...peer.protocols, ...protocols])],
    metadata: withChanges(peer.metadata, metadata, (bytes) => bytes),
    tags: withChanges(peer.tags, tags, tagOf),
    ...(peerRecordEnvelope && { peerRecordEnvelope }),
  }
}

export function isSamePeer(a: Peer, b: Peer): boolean {
  const none = new Uint8Array()
  return (
    a.addresses.length === b.addresses.length &&
    a.addresses.every((address, at) => isSameAddress(address, b.addresses[at]!)) &&
    a.protocols.length === b.protocols.length &&
    a.protocols.every((protocol, at) => protocol === b.protocols[at] || b.protocols.includes(protocol)) &&
    equals(a.peerRecordEnvelope ?? none, b.peerRecordEnvelope ?? none) &&
    isSameMap(a.metadata, b.metadata, equals) &&
    isSameMap<StoredTag>(a.tags, b.tags, (one, other) => one.value === other.value && one.expiry === other.expiry)
  )
}

/** An address is the same with and without the id of its peer at its end. A first certificate for it is news. */
function unknownOf(given: Address[], { id, addresses }: Peer): Address[] {
  if (given.length === 0) return given
  const known = new Map<string, Address>()
  for (const one of addresses) known.set(`${one.multiaddr}`, one).set(`${one.multiaddr}/p2p/${id}`, one)
  return given.filter(({ multiaddr, isCertified }) => {
    const before = known.get(multiaddr.toString())
    return before === undefined || (isCertified && !before.isCertified)
  })
}

function withChanges<G, T>(map: Map<string, T>, changes: Changes<G> | undefined, valueOf: (given: G) => T) {
  if (changes === undefined) return map
  const changed = new Map(map)
  for (const [key, given] of changes instanceof Map ? changes : Object.entries(changes)) {
    if (given === undefined) changed.delete(key)
    else changed.set(key, valueOf(given))
  }
  return changed
}

/** Checks the value as libp2p does: in the cache a wrong one would make every later write of its peer fail. */
function tagOf({ value = 0, ttl }: TagOptions): StoredTag {
  if (!Number.isInteger(value) || value < 0 || value > 100)
    throw new InvalidParametersError('the value of a tag must be a whole number from 0 to 100')
  return ttl === undefined ? { value } : { value, expiry: BigInt(machineTime() + ttl) }
}

function isSameAddress(a: Address, b: Address): boolean {
  return a.isCertified === b.isCertified && a.multiaddr.toString() === b.multiaddr.toString()
}

function isSameMap<T>(a: Map<string, T>, b: Map<string, T>, isSame: (one: T, other: T) => boolean): boolean {
  return a.size === b.size && [...a].every(([key, value]) => b.has(key) && isSame(value, b.get(key)!))
}
