import * as dagCbor from '@ipld/dag-cbor'
import type { PeerId } from '@libp2p/interface'
import { z } from 'zod'
import { MAX_KEY_BYTES, parseRequest } from '../../../consensus/kv/index.ts'
import { serveKeys, type KvRequest } from '../../../protocols/kv/index.ts'
import { decodeBounded } from '../../../protocols/shared/codec.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { names } from '../../files/names/index.ts'
import type { LocalStore } from './local-store.ts'
import { prove } from './shared-keys.ts'

const key = bytes(0, MAX_KEY_BYTES + 1)
const flag = z.boolean().optional()

/** The calls that do not go through the log. */
const otherCall = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('prove'), key, root: bytes(36) }),
  z.strictObject({ type: z.literal('timeToLive'), id: z.string().max(16), keys: z.boolean() }),
  z.strictObject({ type: z.literal('leases') }),
  z.strictObject({ type: z.literal('status') }),
  z.strictObject({
    type: z.literal('watch'),
    key,
    rangeEnd: key.optional(),
    startRevision: z.int().optional(),
    noPut: flag,
    noDelete: flag,
    prevKv: flag,
    progressNotify: flag,
    requireLeader: flag,
  }),
])

/** Whether a peer may use the keys of this node's cell. Witnesses and relays may not. */
export function usesKeys({ membership }: Pick<NodeContext, 'membership'>, peer: PeerId): boolean {
  const member = membership.member(peer)
  return member?.cell === membership.self.cell && (member.role === 'light' || member.role === 'full')
}

/** Serves the light nodes of the cell, and proves shared keys to everybody. */
export function servePeers(node: NodeContext, store: LocalStore, signal: AbortSignal): Promise<void> {
  async function* answer(
    { body, subject }: KvRequest,
    isOfCell: boolean,
    ended: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const decoded = decodeBounded('kv call', body)
    const call = otherCall.safeParse(decoded).data ?? parseRequest(decoded).data
    if (call === undefined || call.type === 'sweep' || call.type === 'checkpoint')
      throw new CodedError('E_INVALID_INPUT', 'the request is not valid')
    if (call.type === 'prove') return yield dagCbor.encode(await prove(store.view, call, node.use(names).proveEntry))
    if (!isOfCell) throw new CodedError('E_FORBIDDEN', 'only the nodes of a cell may use its keys')
    if (call.type !== 'watch') return yield dagCbor.encode(await store.call(call, subject))
    for await (const response of store.watch(call, ended).responses) yield dagCbor.encode(response)
  }
  return serveKeys({ libp2p: node.network.libp2p, isOfCell: (peer) => usesKeys(node, peer), answer, signal })
}
