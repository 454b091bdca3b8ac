import type { Libp2p, PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { query, type QueryRequest } from '../../../../protocols/query/index.ts'
import { parsedAddress } from '../addresses/address-range.ts'
import { withoutPeer } from '../addresses/address-scope.ts'
import { MAX_ADDRESS_BYTES, MAX_ADDRESSES_PER_PEER } from '../limits.ts'

const introduction = z.object({
  peerId: z.string().max(128).refine(isPeerId),
  name: z.string().max(128),
  role: z.string().max(32),
  cell: z.string().max(128),
  addresses: z
    .array(z.string().max(2 * MAX_ADDRESS_BYTES))
    .transform((addresses) => addresses.slice(0, MAX_ADDRESSES_PER_PEER)),
})

/** A member as a peer describes it. Only the member's certificate proves any of this. */
export type Introduction = z.output<typeof introduction>

/**
 * Asks a peer for members that it knows. Malformed rows are left out.
 *
 * @throws {CodedError} as `query`
 */
export async function askForMembers(
  libp2p: Libp2p,
  peer: PeerId,
  request: QueryRequest,
  { most, signal }: { most: number; signal: AbortSignal },
): Promise<Introduction[]> {
  const members: Introduction[] = []
  for await (const row of query(libp2p, peer, request, { signal })) {
    const { data } = introduction.safeParse(row)
    if (data !== undefined && members.push(data) >= most) break
  }
  return members
}

/** Stores a member's addresses before it is dialled, because a lookup in the DHT would dial twenty other nodes. */
export async function noteAddresses(
  { peerStore }: Pick<Libp2p, 'peerStore'>,
  { peerId, addresses }: Pick<Introduction, 'peerId' | 'addresses'>,
): Promise<void> {
  const multiaddrs = addresses.flatMap((address) => parsedAddress(address) ?? []).map(withoutPeer)
  if (multiaddrs.length > 0) await peerStore.merge(peerIdFromString(peerId), { multiaddrs })
}

function isPeerId(text: string): boolean {
  try {
    return peerIdFromString(text).toString() === text
  } catch {
    return false
  }
}
