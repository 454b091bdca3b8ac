import * as dagCbor from '@ipld/dag-cbor'
import { isUnconfirmed } from '../../../../consensus/cell-state/index.ts'
import { z } from 'zod'
import { MAX_ADVANCED_REVISION, MAX_KEY_BYTES, parseRequest } from '../../../../consensus/kv/index.ts'
import type { Member } from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { decodeBounded } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { holds, requireRight, type Limit } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ALL_RESOURCES } from '../../../base/http/rights.ts'
import { names } from '../../../files/names/index.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Call as RouteCall, Handler } from '../../../base/http/serve.ts'
import { SHARED_KEYS } from './commands.ts'
import { isOperation } from './check.ts'
import type { LocalStore } from './local-store.ts'
import { proveKey, readKeys, writeKeys } from './peer-routes.ts'
import { needsOf, READ, resourceOf, WRITE } from './rights.ts'
import { prove } from './shared-keys.ts'
import type { Call } from './types.ts'

const MAX_SUBJECT_CHARS = 256

const key = bytes(0, MAX_KEY_BYTES + 1)
const flag = z.boolean().optional()

/** The calls that are no requests of the state machine. */
const otherCall = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('timeToLive'), id: z.string().max(16), keys: z.boolean() }),
  z.strictObject({ type: z.literal('advance'), revision: z.int().min(1).max(MAX_ADVANCED_REVISION) }),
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

/** A limited member needs the same rights for a call as a token does (guard.ts). */
function authorize(limit: Limit, call: Call | z.output<typeof otherCall>): void {
  if (call.type === 'watch') return requireRight(limit, [READ], resourceOf(call))
  if (call.type === 'compact' || call.type === 'advance') return requireRight(limit, [WRITE], ALL_RESOURCES)
  if (call.type === 'status' || call.type === 'leases' || call.type === 'timeToLive') return requireRight(limit, [READ])
  if (!isOperation(call)) return requireRight(limit, [WRITE])
  for (const { action, resource } of needsOf(call)) requireRight(limit, [action], resource)
}

/** Serves the light nodes of the cell, and proves shared keys to everybody. */
export function servePeers(node: NodeContext, store: LocalStore): Handler[] {
  async function* answer(
    { params: { body, subject }, signal }: RouteCall<ParamsOf<typeof readKeys>>,
    { peerId: peer, allow: limit }: Member,
  ): AsyncGenerator<Uint8Array> {
    const decoded = decodeBounded('kv call', body)
    const call = otherCall.safeParse(decoded).data ?? parseRequest(decoded).data
    if (call === undefined || call.type === 'sweep' || call.type === 'checkpoint')
      throw new CodedError('E_INVALID_INPUT', 'the request is not valid')
    if (limit !== undefined) authorize(limit, call)
    // A call without a subject may use every lease, and so delete any key that has one.
    const owner = limit === undefined ? subject : `node:${peer}/${subject ?? ''}`.slice(0, MAX_SUBJECT_CHARS)
    if (call.type === 'timeToLive') {
      const lease = await store.call(call, owner)
      const keys = lease.keys.filter((key) => holds(limit, [READ], resourceOf({ key })))
      return yield dagCbor.encode({ ...lease, keys })
    }
    if (call.type !== 'watch') return yield dagCbor.encode(await store.call(call, owner))
    for await (const response of store.watch(call, signal).responses) yield dagCbor.encode(response)
  }
  return [
    servePeer(readKeys, answer),
    servePeer(writeKeys, answer),
    servePeer(proveKey, async ({ params }, { allow, cell }) => {
      requireRight(allow, [READ], resourceOf(params))
      if (cell !== node.membership.self.cell && isUnconfirmed(node.cellState!.tree, SHARED_KEYS))
        throw new CodedError(
          'E_FORBIDDEN',
          `its shared keys wait for ${kairos('share confirm')} after a restore or a recovery`,
        )
      const { proveEntry, isOverdue } = node.use(names)
      const isLate = await isOverdue(params.root)
      return prove(store.view, params, proveEntry, isLate)
    }),
  ]
}
