import { spaceOf } from '../../../../consensus/cell-state/index.ts'
import { listMembers } from '../../../mesh/cell/index.ts'
import { kindOf } from '../../../base/host/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { version } from '../../../base/host/version.ts'
import { json } from '../../../base/http/answer.ts'
import { errorSentence, jsonLines } from '../../../base/http/imitation.ts'
import { Reply } from '../../../base/http/reply.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { showId } from '../../../base/http/identity-routes.ts'
import type { ClusterConfig } from './config.ts'
import * as endpoint from './endpoints.ts'
import { pinHandlers } from './pins.ts'

/** How long a client may rely on a metric. */
const METRIC_TTL_MS = 30_000

export function create(node: NodeContext, { port }: ClusterConfig): RunningFeature {
  if (port === undefined) return {}
  const { api } = node.config
  const listener = node.api.createListener({
    ...api,
    name: 'cluster',
    port,
    hosts: [api.host, ...api.allow_hosts],
    corsOrigins: api.cors_origins,
    handlers: [...peerHandlers(node), ...pinHandlers(node)],
    formatError,
  })
  return {
    start: () => listener.start(),
    stop: () => listener.stop(),
    status: () => [{ label: 'cluster API', text: listener.url }],
  }
}

/** The peers of the cluster are the members of the cell. Each is its own IPFS daemon. */
async function peersOf({ api, network }: NodeContext, { caller, signal }: Call<unknown>) {
  const self = (await api.call(showId, {}, { caller, signal })).document
  const { members } = (await api.call(listMembers, { stale: true }, { caller, signal })).document
  const connections = network.libp2p.getConnections()
  return members.map(({ peerId, name, isSelf }) => {
    const open = connections.filter(({ remotePeer }) => String(remotePeer) === peerId)
    const addresses = isSelf ? self.addresses : open.map(({ remoteAddr }) => String(remoteAddr))
    const error = isSelf || open.length > 0 ? '' : 'the member is not connected to this node'
    return {
      id: peerId,
      peername: name,
      addresses,
      cluster_peers: members.map((member) => member.peerId),
      cluster_peers_addresses: [],
      version: isSelf ? version().version : 'unknown',
      commit: '',
      rpc_protocol_version: `/kairos/${self.protocolVersion}`,
      error,
      ipfs: { id: peerId, addresses, error },
    }
  })
}

function peerHandlers(node: NodeContext): Handler[] {
  return [
    serve(endpoint.health, () => new Reply(204, {})),
    serve(endpoint.version, () => json({ version: version().version })),
    serve(endpoint.id, async (call) =>
      json((await peersOf(node, call)).find(({ id }) => id === node.membership.self.peerId)),
    ),
    serve(endpoint.peers, async (call) => jsonLines(call, await peersOf(node, call))),
    serve(endpoint.metricNames, () => json(['freespace', 'ping'])),
    serve(endpoint.metric, async (call) => {
      const { name } = call.params
      const present = (await peersOf(node, call)).filter(({ error }) => error === '').map(({ id }) => id)
      const now = node.clock.system()
      const times = { expire: (now + METRIC_TTL_MS) * 1e6, received_at: now * 1e6 }
      const peers = name === 'freespace' || name === 'ping' ? present : []
      const valueOf = (peer: string) =>
        name === 'ping' ? '' : String(spaceOf(node.cellState!.tree, peer)?.freeBytes ?? 0)
      return json(peers.map((peer) => ({ name, peer, value: valueOf(peer), valid: true, ...times })))
    }),
  ]
}

function formatError(error: unknown): Reply {
  const { status } = kindOf(error)
  return json({ code: status, message: errorSentence(error) }, status)
}
