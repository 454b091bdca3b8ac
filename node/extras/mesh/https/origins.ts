import type { PeerId } from '@libp2p/interface'
import { z } from 'zod'
import { query } from '../../../../protocols/query/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'
import { originSchema, type HttpsConfig } from './config.ts'
import { https } from './feature.ts'
import { hostOf, originOf } from './hosts.ts'
import type { PublicOrigin } from './types.ts'

const ASK_MS = 5000
const answer = z.object({ origin: originSchema })

/** Returns `https.url`, whether or not it has a certificate. */
export function publicUrlOf({ config }: Pick<NodeContext, 'config'>): URL | undefined {
  const { url } = Reflect.get(config, 'https') as HttpsConfig
  return url === undefined ? undefined : new URL(url)
}

/**
 * Lists the public origins of this node and of the full nodes of its cell that answer, this node's first. Other cells are
 * never asked, because whoever serves a page can take the keys that it holds.
 */
async function findOrigins(node: NodeContext, signal: AbortSignal): Promise<PublicOrigin[]> {
  const own = (await node.load(https)).own()
  const { peerId, cell } = node.membership.self
  const others = fullNodesOf(node, cell).filter((peer) => peer.toString() !== peerId)
  const theirs = await Promise.all(others.map((peer) => ask(node, peer, signal).catch(() => undefined)))
  signal.throwIfAborted()
  return [own, ...theirs].filter((one) => one !== undefined)
}

/** @throws {CodedError} E_NO_HTTPS */
export async function requireOrigin(node: NodeContext, signal: AbortSignal): Promise<PublicOrigin> {
  const first = (await node.load(https)).own() ?? (await findOrigins(node, signal))[0]
  if (first !== undefined) return first
  const url = publicUrlOf(node)
  if (url !== undefined)
    throw new CodedError('E_NO_HTTPS', `this node has no valid certificate for ${hostOf(url)}`, {
      hint: `${kairos('doctor')} says why`,
    })
  throw new CodedError('E_NO_HTTPS', 'no reachable node of this cell serves HTTPS, which browsers need', {
    hint: suggest`run ${elsewhere('https setup')} on a full node that the internet can reach; if https.url is set, ${elsewhere('doctor')} there shows problems`,
  })
}

async function ask({ network }: NodeContext, peer: PeerId, ended: AbortSignal): Promise<PublicOrigin | undefined> {
  const signal = anySignal([ended, AbortSignal.timeout(ASK_MS)])
  if (network.libp2p.getConnections(peer).length === 0) await network.connect(peer.toString(), signal)
  for await (const row of query(network.libp2p, peer, { what: 'https', params: {} }, { signal }))
    return originOf(new URL(answer.parse(row).origin), peer.toString())
  return undefined
}
