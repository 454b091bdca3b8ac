import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { encode as varint } from 'uint8-varint'
import { concat } from 'uint8arrays/concat'

const ADD_PROVIDER = Uint8Array.of(0x08, 2)

/** ADD_PROVIDER of the DHT (libp2p's specification of kad-dht, "RPC messages"): kad-dht sends one over each stream. */
export function providerMessage(root: CID, peer: PeerId, addresses: readonly Multiaddr[]): Uint8Array {
  const provider = [field(1, peer.toMultihash().bytes), ...addresses.map(({ bytes }) => field(2, bytes))]
  return concat([ADD_PROVIDER, field(2, root.multihash.bytes), field(9, concat(provider))])
}

function field(number: number, bytes: Uint8Array): Uint8Array {
  return concat([Uint8Array.of((number << 3) | 2), varint(bytes.byteLength), bytes])
}
