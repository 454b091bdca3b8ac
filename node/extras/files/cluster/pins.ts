import { isCid } from '../../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { json } from '../../../base/http/answer.ts'
import { jsonLines } from '../../../base/http/imitation.ts'
import type { Reply } from '../../../base/http/reply.ts'
import { ALL_RESOURCES, demand } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { addArchives, addFiles, refuseIfRecursive, refuseOptions, removedMode } from '../kubo/index.ts'
import {
  addPin,
  getPin,
  listPins,
  listPinStatuses,
  pinStatus,
  recoverPins,
  removePin,
  showPinStatus,
  timeOf,
  updatePin,
  type PinDocument,
} from '../../../files/pins/index.ts'
import { clusterPin, clusterStatus, listedCid, pinOptionsOf } from './documents.ts'
import * as endpoint from './endpoints.ts'

/** Cluster's filters that stand for several statuses. */
const GROUPS = new Map<string, readonly string[]>([
  ['error', ['cluster_error', 'pin_error', 'unpin_error']],
  ['queued', ['pin_queued', 'unpin_queued']],
  ['sharded', []],
  ['undefined', pinStatus.options],
])
const PAGE_PINS = 500

const from = ({ caller, signal }: Call<unknown>) => ({ caller, signal })
const pathOf = (rest: string): string => (rest.startsWith('ipns/') ? `/${rest}` : rest.replace(/^ip(fs|ld)\//, ''))
const spelled = (pin: PinDocument, path: string) => clusterPin(pin, isCid(path) ? path : listedCid(pin))

export function pinHandlers(node: NodeContext): Handler[] {
  const { api } = node
  /** The answers of a recovery are statuses, so the caller must also be able to read them. */
  const recover = (call: Call<{ local: boolean }>, which: { path?: string }) => {
    demand(call.caller, 'pin.read', ALL_RESOURCES)
    return api.call(recoverPins, { ...which, local: call.params.local }, from(call))
  }
  return [
    serve(endpoint.add, (call) => add(node, call)),
    serve(endpoint.pin, (call) => addOne(node, call)),
    serve(endpoint.unpin, async (call) => {
      const path = pathOf(call.params.rest)
      demand(call.caller, 'pin.write', ALL_RESOURCES)
      await removedMode(node, path, call.asker)
      return json(spelled((await api.call(removePin, { path }, from(call))).document, path))
    }),
    serve(endpoint.allocation, async (call) => {
      const path = call.params.cid
      return json(spelled((await api.call(getPin, { path }, from(call))).document, path))
    }),
    serve(endpoint.allocations, (call) => {
      async function* rows() {
        const { filter } = call.params
        if (filter.length > 0 && !filter.includes('pin') && !filter.includes('all')) return
        for await (const { pins } of pages(node, call)) yield* pins.map((pin) => clusterPin(pin))
      }
      return jsonLines(call, rows())
    }),
    serve(endpoint.status, async (call) => json(await statusOf(node, call, call.params.cid))),
    serve(endpoint.statuses, (call) => jsonLines(call, statuses(node, call, call.params))),
    serve(endpoint.recover, async (call) => {
      await recover(call, { path: call.params.cid })
      return json(await statusOf(node, call, call.params.cid))
    }),
    serve(endpoint.recoverAll, async (call) => {
      await recover(call, {})
      return jsonLines(call, statuses(node, call, { cids: [], filter: ['error', 'queued', 'pinning'] }))
    }),
  ]
}

/** As in Cluster, a pin is recursive and lasting by default, and an update keeps the mode and expiry of its source. */
async function addOne(node: NodeContext, call: Call<ParamsOf<typeof endpoint.pin>>): Promise<Reply> {
  const { params, caller, asker } = call
  const [path, source] = [pathOf(params.rest), params['pin-update']]
  refuseOptions(params, ['mode'])
  demand(caller, 'pin.write', ALL_RESOURCES)
  const { expiresInSeconds, ...given } = pinOptionsOf(params, node.clock.latest(), /^Qm\w+$/.test(path))
  if (given.mode === 'direct') await refuseIfRecursive(node, path, asker)
  if (source !== '') await node.api.call(updatePin, { from: source, to: path, keep: true }, from(call))
  const usual = source === '' ? ({ mode: 'recursive' } as const) : { keepExpiry: true }
  const options = { ...usual, ...given, ...(typeof expiresInSeconds === 'number' && { expiresInSeconds }) }
  // An update has just copied the mode of its source, which the request may change.
  const guard = given.mode === 'direct' && source === '' && { keepRecursive: true }
  const answer = await node.api.call(addPin, { path, ...options, ...guard }, from(call))
  return json(spelled((answer as { document: PinDocument }).document, path))
}

async function add(node: NodeContext, call: Call<ParamsOf<typeof endpoint.add>>): Promise<Reply> {
  const { params } = call
  refuseOptions(params, ['mode'])
  if (params.mode === 'direct' || params['pin-update'] !== '' || params['only-hash'] === 'true')
    throw new CodedError('E_PARAMETER', 'an upload does not support mode=direct, pin-update or only-hash', {
      hint: 'add the content with no-pin=true, and then pin it with POST /pins/CID',
    })
  const isV0 = params['cid-version'] === 0 && params.format !== 'car'
  const { name, mode: _, origins: _origins, ...options } = pinOptionsOf(params, node.clock.latest(), isV0)
  const pinning = { ...options, pin: !params['no-pin'], pinName: name }
  const rows =
    params.format === 'car'
      ? (await addArchives(node, call, pinning)).map(({ path, cid, size }) => ({ name: path, cid, bytes: size }))
      : (await addFiles(node, call, pinning)).map(({ path, cid, dagSize }) => ({ name: path, cid, size: dagSize }))
  const { allocations = [] } = pinning.pin ? await node.operations.pins.get(rows.at(-1)!.cid, call.asker) : {}
  const added = rows.map((row) => ({ ...row, allocations }))
  return params['stream-channels'] ? jsonLines(call, added) : json(added)
}

async function* pages(
  { api }: NodeContext,
  call: Call<unknown>,
): AsyncGenerator<{ pins: PinDocument[]; place: { limit: number; after?: string } }> {
  let after: string | null = null
  do {
    const page: { limit: number; after?: string } = { limit: PAGE_PINS, ...(after !== null && { after }) }
    const { document } = await api.call(listPins, page, from(call))
    yield { pins: document.pins, place: page }
    after = document.next
  } while (after !== null)
}

/** Cluster reports a CID that it does not know as unpinned. */
async function statusOf(
  { api, membership, clock }: NodeContext,
  call: Call<{ local: boolean }>,
  path: string,
  known?: PinDocument,
) {
  try {
    const pin = known ?? (await api.call(getPin, { path }, from(call))).document
    const { copies } = (await api.call(showPinStatus, { path, local: call.params.local }, from(call))).document
    return clusterStatus(path, copies, pin)
  } catch (error) {
    if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
    const { peerId, name } = membership.self
    return clusterStatus(
      path,
      [{ peerId, name, status: 'unpinned', since: timeOf(clock.now()), reason: null, attempts: 0 }],
      undefined,
    )
  }
}

async function* statuses(
  node: NodeContext,
  call: Call<{ local: boolean }>,
  { cids, filter }: { cids: string[]; filter: string[] },
) {
  const wanted = filter.flatMap((word) => GROUPS.get(word) ?? [word])
  if (!wanted.every((word) => pinStatus.safeParse(word).success))
    throw new CodedError('E_PARAMETER', `filter: give some of ${[...pinStatus.options, 'error', 'queued'].join(', ')}`)
  /** As in Cluster, a filter leaves out the peers that do not match, and the pins that then have none. */
  const filtered = (one: ReturnType<typeof clusterStatus>) => {
    if (filter.length === 0) return [one]
    const peers = Object.entries(one.peer_map).filter(([, { status }]) => wanted.includes(status))
    return peers.length === 0 ? [] : [{ ...one, peer_map: Object.fromEntries(peers) }]
  }
  for (const one of await Promise.all(cids.map((cid) => statusOf(node, call, cid)))) yield* filtered(one)
  if (cids.length > 0) return
  for await (const { pins, place } of pages(node, call)) {
    const page = call.params.local ? undefined : await node.api.call(listPinStatuses, place, from(call))
    const seen = new Map(page?.document.statuses.map(({ cid, copies }) => [cid, copies]))
    for (const pin of pins) {
      const [path, copies] = [listedCid(pin), seen.get(pin.cid)]
      yield* filtered(copies ? clusterStatus(path, copies, pin) : await statusOf(node, call, path, pin))
    }
  }
}
