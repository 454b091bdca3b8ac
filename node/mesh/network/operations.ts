import { peerIdFromString } from '@libp2p/peer-id'
import type { PeerId } from '@libp2p/interface'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { errorDocument } from '../../base/host/errors.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { readAddress } from './addresses/read-address.ts'
import type { PeerRow, PingRow } from './schemas.ts'
import type { Network } from './types.ts'

interface PeerParts extends Pick<Parts, 'network'> {
  /** The reports that this node has heard. */
  pool: { ageSeconds(peerId: string): PeerRow['reportAgeSeconds'] }
}

export async function peersOf({ network, pool }: PeerParts): Promise<PeerRow[]> {
  const rows = await network.peers()
  return rows.map((peer) => ({ ...peer, reportAgeSeconds: pool.ageSeconds(peer.peerId) }))
}

/** @throws {CodedError} E_DIAL_FAILED, or the peer's refusal */
export async function connectTo(parts: PeerParts, address: string, signal: AbortSignal): Promise<PeerRow> {
  const peerId = await parts.network.connect(address, signal)
  const row = (await peersOf(parts)).find((peer) => peer.peerId === peerId)
  if (row === undefined) throw new CodedError('E_DIAL_FAILED', `${peerId} closed the connection after it was dialled`)
  return row
}

interface Ping {
  count: number
  signal: AbortSignal
}

export async function* ping({ libp2p }: Network, target: string, { count, signal }: Ping): AsyncGenerator<PingRow> {
  const { ping } = libp2p.services as unknown as {
    ping: { ping: (peer: unknown, options: { signal: AbortSignal }) => Promise<number> }
  }
  const peer = target.startsWith('/') ? readAddress(target) : peerIdOf(target)
  for (let sequence = 1; sequence <= count; sequence++) {
    try {
      yield { peerId: target, sequence, roundTripMs: await ping.ping(peer, { signal }) }
    } catch (error) {
      signal.throwIfAborted()
      yield { peerId: target, sequence, roundTripMs: null, error: errorDocument(error) }
    }
  }
}

/** @throws {CodedError} E_PEER_ID_INVALID */
export function peerIdOf(text: string): PeerId {
  try {
    return peerIdFromString(text)
  } catch (cause) {
    throw new CodedError('E_PEER_ID_INVALID', `${text} is neither the name of a known node nor a peer id`, {
      hint: `${kairos('peers')} lists them`,
      cause,
    })
  }
}
