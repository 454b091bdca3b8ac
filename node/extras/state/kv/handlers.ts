import type * as kv from '../../../../consensus/kv/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { printable } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { compactedError, kvError } from './check.ts'
import * as route from './routes.ts'
import type { WatchRow } from './schemas.ts'
import { readShared } from './shared-keys.ts'
import { leaseOf, rangeAfter, Translator } from './translate.ts'
import type { KeyService, LeaseState, WatchResponse } from './types.ts'

/** A page of the largest values stays within the limit of an answer. */
const PRESENT_PAGE = 160

export function createHandlers(node: NodeContext, keys: KeyService): Handler[] {
  return [
    serve(route.putKey, async ({ params, caller }) => {
      const json = new Translator(params)
      return json.putDocument(await change(keys, caller, json.conditional(json.put(params), params)))
    }),
    serve(route.deleteKeys, async ({ params, caller }) => {
      const json = new Translator(params)
      const response = await change(keys, caller, json.conditional(json.delete(params), params))
      return json.deleteDocument(response as kv.DeleteRangeResponse)
    }),
    serve(route.getKey, (call) => getKey(node, keys, call)),
    serve(route.listKeys, async ({ params, caller }) => {
      const json = new Translator(params)
      return json.listDocument(await keys.range(caller, { ...json.list(params), serializable: params.stale }))
    }),
    serve(route.runTransaction, async ({ params, caller }) => {
      const json = new Translator(params)
      return json.txnDocument(await keys.txn(caller, json.txn(params)))
    }),
    serve(route.watchKeys, (call) => watchRows(keys, call)),
    serve(route.compactKeys, async ({ params, caller }) => ({
      ...(await keys.compact(caller, params.revision)),
      compactRevision: params.revision,
    })),
    serve(route.advanceKeys, ({ params, caller }) => keys.advance(caller, params.revision)),
    serve(route.defragmentKeys, ({ caller }) => keys.defragment(caller)),
    serve(route.showKeyStatus, ({ caller }) => keys.status(caller)),
    ...leaseHandlers(keys),
  ]
}

function leaseHandlers(keys: KeyService): Handler[] {
  const documentOf = ({ id, ttl, grantedTtl, keys }: LeaseState, json = new Translator({})) => {
    return { id, ttl, grantedTtl, keys: keys.map((key) => json.text(key)) }
  }
  const existing = (id: string): kv.LeaseId => {
    if (leaseOf(id) === '') throw kvError('E_KV_LEASE_NOT_FOUND')
    return leaseOf(id)
  }
  return [
    serve(route.grantLease, async ({ params: { ttl, id }, caller }) =>
      documentOf(await keys.leaseGrant(caller, ttl, id && leaseOf(id))),
    ),
    serve(route.renewLease, async ({ params, caller }) =>
      documentOf(await keys.leaseKeepAlive(caller, existing(params.id))),
    ),
    serve(route.revokeLease, async ({ params, caller }) => ({
      id: leaseOf(params.id),
      ...(await keys.leaseRevoke(caller, existing(params.id))),
    })),
    serve(route.getLease, async ({ params, caller }) =>
      documentOf(await keys.leaseTimeToLive(caller, existing(params.id), true), new Translator(params)),
    ),
    serve(route.listLeases, async ({ caller }) => ({ leases: [...(await keys.leases(caller)).leases] })),
  ]
}

/** Runs a put or a deletion, which may be wrapped in its conditions. */
async function change(keys: KeyService, caller: Caller, operation: kv.Operation): Promise<{ revision: number }> {
  if (operation.type === 'put') return keys.put(caller, operation)
  if (operation.type !== 'txn') return keys.deleteRange(caller, operation)
  const { succeeded, responses } = await keys.txn(caller, operation)
  if (succeeded) return responses[0]!
  const [found] = (responses[0] as kv.RangeResponse).kvs
  const state = found === undefined ? 'it does not exist' : `it was last changed at revision ${found.modRevision}`
  throw kvError(
    'E_KV_CHANGED',
    `the key is not as expected: ${state}; nothing was changed`,
    'read the key and try again',
  )
}

async function getKey(node: NodeContext, keys: KeyService, call: Call<ParamsOf<typeof route.getKey>>) {
  const { params, caller, asker } = call
  const { cell = node.membership.self.cell, revision, stale } = params
  const json = new Translator(params)
  const key = json.bytes(params.key)
  const isOwn = cell === node.membership.self.cell
  if (!isOwn && revision !== undefined)
    throw new CodedError('E_PARAMETER', 'revision: the keys of other cells can be read only at their current revision')
  const read = isOwn ? await keys.range(caller, { key, revision, serializable: stale }) : undefined
  const found = read === undefined ? await readShared(node, cell, key, asker) : read.kvs[0]
  if (found !== undefined) return { ...json.entry(found), revision: read?.revision ?? found.modRevision }
  const message = printable(`the key ${Buffer.from(key).toString()} does not exist${isOwn ? '' : ` in ${cell}`}`)
  const hint = isOwn
    ? `${kairos('kv ls')} lists the keys`
    : suggest`${elsewhere('kv ls', ['shared/'], { on: 'cells' })} in ${cell} lists its shared keys`
  throw kvError('E_KV_KEY_NOT_FOUND', message, hint)
}

async function* watchRows(keys: KeyService, call: Call<ParamsOf<typeof route.watchKeys>>): AsyncGenerator<WatchRow> {
  const { params, caller, signal } = call
  const json = new Translator(params)
  const range = json.keys(params, true)
  let { from } = params
  if (from === undefined) {
    let page = await keys.range(caller, { ...range, limit: PRESENT_PAGE, countOnly: !params.present })
    const { revision } = page
    for (;;) {
      for (const found of page.kvs) yield { type: 'present', revision, ...json.entry(found), more: true }
      if (!page.more) break
      page = await keys.range(caller, { ...rangeAfter(range, page.kvs.at(-1)!.key), limit: PRESENT_PAGE, revision })
    }
    from = revision + 1
  }
  const filters = { noPut: params.only === 'delete', noDelete: params.only === 'put', prevKv: params.previous }
  const request = { ...range, ...filters, startRevision: from, progressNotify: true, requireLeader: true }
  for await (const response of keys.watch(caller, request, signal).responses) yield* rowsOf(response, from, json)
}

function* rowsOf(response: WatchResponse, from: number, json: Translator): Generator<WatchRow> {
  const { created, events, compactRevision, resumeRevision } = response
  if (compactRevision !== undefined) throw compactedError(compactRevision)
  if (resumeRevision !== undefined) {
    const hint = `resume with --from ${resumeRevision}, and no change is lost`
    throw kvError('E_KV_SLOW', `the watch was read too slowly and ends before revision ${resumeRevision}`, hint)
  }
  if (events.length === 0) yield { type: 'progress', revision: Math.max(from - 1, created ? 0 : response.revision) }
  for (const [index, { type, kv: found, prevKv }] of events.entries()) {
    const revision = found.modRevision
    const entry = json.entry(found)
    yield {
      type,
      revision,
      ...(type === 'put' ? entry : { key: entry.key, ...(entry.encoding && { encoding: entry.encoding }) }),
      ...(prevKv && { previous: json.entry(prevKv) }),
      ...(events[index + 1]?.kv.modRevision === revision && { more: true }),
    }
  }
}
