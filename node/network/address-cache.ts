import type { Libp2p, Peer, PeerInfo } from '@libp2p/interface'

/** Far below the age at which the address book forgets an address that was not merged again. */
const REPEAT_MS = 10_000
/** More than the 20 peers that one answer names. */
const MAX_RECENT = 64

type AddressBook = Pick<Libp2p, 'peerStore' | 'addEventListener'>

/**
 * The DHT notes the addresses of a peer with each answer that names it, and with each root that it provides: all that is
 * known of the peer is read, decoded and encoded. Here the same addresses are merged once, until the peer changes.
 */
export function mergeAddressesOnce(libp2p: AddressBook, now = (): number => performance.now()): void {
  const { peerStore } = libp2p
  const merge = peerStore.merge.bind(peerStore)
  const recent = cacheByPeer<{ addresses: string; peer: Peer; until: number }>(libp2p)
  peerStore.merge = async (peerId, data, options) => {
    if (data.multiaddrs === undefined || Object.keys(data).length > 1) return merge(peerId, data, options)
    const addresses = data.multiaddrs.join(' ')
    const last = recent.get(peerId.toString())
    if (last?.addresses === addresses && now() < last.until) return last.peer
    const peer = await merge(peerId, data, options)
    if (recent.size >= MAX_RECENT) recent.clear()
    recent.set(peerId.toString(), { addresses, peer, until: now() + REPEAT_MS })
    return peer
  }
}

/** The DHT reads all that is known of 20 peers for each answer. Here their addresses are read once, until a peer changes. */
export function readAddressesOnce(libp2p: AddressBook, now = (): number => performance.now()): void {
  const { peerStore } = libp2p
  const read = peerStore.getInfo.bind(peerStore)
  const recent = cacheByPeer<{ info: Promise<PeerInfo>; until: number }>(libp2p)
  peerStore.getInfo = async (peerId, options) => {
    options?.signal?.throwIfAborted()
    const key = peerId.toString()
    let last = recent.get(key)
    if (last === undefined || now() >= last.until) {
      if (recent.size >= MAX_RECENT) recent.clear()
      recent.set(key, (last = { info: read(peerId), until: now() + REPEAT_MS }))
      last.info.catch(() => recent.delete(key))
    }
    const { id, multiaddrs } = await last.info
    return { id, multiaddrs: [...multiaddrs] }
  }
}

/** By peer id; an entry goes when its peer changes or is deleted. */
function cacheByPeer<T>(libp2p: AddressBook): Map<string, T> {
  const { peerStore } = libp2p
  const remove = peerStore.delete.bind(peerStore)
  const recent = new Map<string, T>()
  peerStore.delete = async (peerId, options) => {
    await remove(peerId, options)
    recent.delete(peerId.toString())
  }
  libp2p.addEventListener('peer:update', ({ detail: { peer } }) => recent.delete(peer.id.toString()))
  return recent
}
