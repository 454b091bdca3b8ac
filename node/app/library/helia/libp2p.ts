import type { GossipSub } from '@libp2p/gossipsub'
import type { Libp2p, StreamMiddleware } from '@libp2p/interface'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { mayRead, type Audience } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { invalid } from '../../../base/http/right-list.ts'
import { isReservedName } from '../../../mesh/network/limit-rules.ts'
import { replacing } from '../../../mesh/network/patches/libp2p.ts'
import { requireOwnName } from './names.ts'
import { unsupported } from './refusal.ts'
import type { MeshRouting } from './routing.ts'

export type ApplicationLibp2p = Libp2p<{ pubsub: GossipSub }>

/** Peers read 8 KiB of a node's description, which also has its addresses and its own protocols. */
const MAX_PROTOCOL_BYTES = 3072

/**
 * The node's libp2p, without the calls by which a program could break the node by accident. The program shares the
 * node's process, so it is the peers that enforce the limits of a member.
 */
export function shareLibp2p(
  node: NodeContext,
  audience: Audience,
  pubsub: GossipSub,
  routing: MeshRouting,
): ApplicationLibp2p {
  const { libp2p } = node.network
  const check = (protocols: unknown): string[] =>
    [protocols].flat().map((protocol) => {
      requireOwnName(node.membership.self.allow, protocol)
      return protocol
    })
  const requireStarted = (): void => {
    if (libp2p.status !== 'started') throw new CodedError('E_STOPPING', 'the node has stopped')
  }
  const keepAddresses = async (): Promise<never> => unsupported('change its addresses', 'set network.listen')
  return replacing(libp2p as ApplicationLibp2p, {
    services: { pubsub },
    contentRouting: routing,
    peerRouting: routing,
    async handle(protocols, handler, options) {
      requireStarted()
      const all = new Set([...check(protocols), ...libp2p.getProtocols().filter((one) => !isReservedName(one))])
      // The encoding adds up to three bytes to each name.
      if (all.values().reduce((sum, one) => sum + Buffer.byteLength(one) + 3, 0) > MAX_PROTOCOL_BYTES)
        throw invalid(`the names of all protocols would exceed ${MAX_PROTOCOL_BYTES} bytes`, 'unhandle some of them')
      // Libraries such as OrbitDB hand their data to whoever opens a stream.
      const guarded: typeof handler = (stream, connection) =>
        mayRead(node.membership.self, node.membership.member(connection.remotePeer), audience)
          ? handler(stream, connection)
          : stream.abort(new CodedError('E_FORBIDDEN', 'the application is not shared with this peer'))
      await libp2p.handle(protocols, guarded, options)
    },
    async unhandle(protocols, options) {
      if (libp2p.status === 'started') await libp2p.unhandle(check(protocols), options)
    },
    async dialProtocol(peer, protocols, options) {
      requireStarted()
      return libp2p.dialProtocol(peer, check(protocols), options)
    },
    use: (protocol: unknown, middleware: StreamMiddleware | StreamMiddleware[] = []) =>
      libp2p.use(check(protocol)[0]!, middleware),
    unuse: (protocol: unknown) => libp2p.unuse(check(protocol)[0]!),
    listen: keepAddresses,
    unlisten: keepAddresses,
    start: async () => requireStarted(),
    stop: async () => unsupported('stop its libp2p', 'call `node.stop()`'),
  } satisfies Partial<ApplicationLibp2p>)
}
