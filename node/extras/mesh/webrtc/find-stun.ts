import type { Connection, Libp2p } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { askForStun, STUN_PROTOCOL } from '../../../../protocols/webrtc/index.ts'
import { hostOf, isRelayed, isWebRtc } from '../../../mesh/network/index.ts'

const MAX_ASKED = 3
const ASK_MS = 3_000

/** A DNS name counts as a host here. */
const hostIn = (address: Multiaddr): string[] =>
  isRelayed(address) ? [] : [hostOf(address) ?? address.getComponents()[0]?.value ?? '']

/**
 * Finds a member that answers STUN, among those that this node has dialled. No other server is ever used.
 *
 * @param mayReceive - whether packets may be sent to this address of a member
 * @returns its `stun:` URL in a list, which is empty if there is no such member
 */
export async function findStun(
  libp2p: Libp2p,
  mayReceive: (host: string, port: number) => boolean,
  signal: AbortSignal,
): Promise<string[]> {
  async function ask(connection: Connection, known: Multiaddr[]): Promise<string[]> {
    const port = await askForStun(connection, anySignal([signal, AbortSignal.timeout(ASK_MS)]))
    const hosts = [connection.remoteAddr, ...known].flatMap(hostIn).filter((host) => mayReceive(host, port))
    // It is IPv4 that routers translate.
    const host = hosts.find((one) => !one.includes(':')) ?? hosts.map((one) => `[${one}]`)[0]
    return host === undefined ? [] : [`stun:${host}:${port}`]
  }
  let asked = 0
  for (const connection of libp2p.getConnections()) {
    if (connection.direction !== 'outbound' || !connection.direct || isWebRtc(connection.remoteAddr)) continue
    const peer = await libp2p.peerStore.get(connection.remotePeer).catch(() => undefined)
    if (peer?.protocols.includes(STUN_PROTOCOL) !== true) continue
    const known = peer.addresses.map(({ multiaddr }) => multiaddr)
    const urls = await ask(connection, known).catch(() => [])
    if (urls.length > 0 || ++asked === MAX_ASKED) return urls
  }
  return []
}
