import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { json } from '../../../base/http/answer.ts'
import { jsonLines } from '../../../base/http/imitation.ts'
import { ALL_RESOURCES, demand } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { addPin, getPin, listPins, removePin, updatePin, type PinDocument } from '../../../files/pins/index.ts'
import { plainPath } from './blocks.ts'
import * as route from './routes.ts'

const RECURSIVE = { mode: 'recursive' } as const
/** Another node may pin recursively just after `refuseIfRecursive` has looked. */
const DIRECT = { mode: 'direct', keepRecursive: true } as const

export function pinHandlers(node: NodeContext): Handler[] {
  const { api, content } = node
  /** The answers spell a CID as the client did. The right is checked first, because resolving reads blocks. */
  const resolveAll = async ({ params, caller, asker }: Call<{ arg: string[] }>, action: string): Promise<string[]> => {
    demand(caller, action, ALL_RESOURCES)
    const cids: string[] = []
    for (const arg of params.arg) cids.push(String(await content.resolve(plainPath(arg), asker)))
    return cids
  }
  /** Kubo leaves no pin behind for content that it cannot find. */
  const requireRoot = (cid: string, signal: AbortSignal) => content.fetching()(CID.parse(cid), signal)
  return [
    serve(route.pinAdd, async (call) => {
      const { params, caller, signal, asker } = call
      const cids = await resolveAll(call, 'pin.write')
      for (const path of cids) {
        await requireRoot(path, signal)
        if (!params.recursive) await refuseIfRecursive(node, path, asker)
        const options = { ...(params.recursive ? RECURSIVE : DIRECT), expiresInSeconds: 'never' } as const
        const pin = { path, ...options, ...(params.name && { name: params.name }), wait: { copies: 1 } }
        const answer = await api.call(addPin, pin, { caller, signal })
        if ('rows' in answer) for await (const _ of answer.rows) continue
      }
      return json({ Pins: cids })
    }),
    serve(route.pinRm, async (call) => {
      const cids = await resolveAll(call, 'pin.write')
      for (const cid of cids)
        if ((await removedMode(node, cid, call.asker)) === 'recursive' && !call.params.recursive)
          throw new CodedError('E_INVALID_INPUT', `${cid} is pinned recursively`)
      for (const path of cids) await api.call(removePin, { path }, { caller: call.caller, signal: call.signal })
      return json({ Pins: cids })
    }),
    serve(route.pinUpdate, async (call) => {
      const { params, caller, signal } = call
      const [from, to] = (await resolveAll(call, 'pin.write')) as [string, string]
      await requireRoot(to, signal)
      await api.call(updatePin, { from, to, keep: !params.unpin }, { caller, signal })
      return json({ Pins: [from, to] })
    }),
    serve(route.pinLs, async (call) => {
      const rows = rowsOf(node, call, await resolveAll(call, 'pin.read'))
      if (call.params.stream) return jsonLines(call, rows)
      const pins: Record<string, object> = {}
      for await (const { Cid, ...row } of rows) pins[Cid] = row
      return json({ Keys: pins })
    }),
  ]
}

/** Returns the mode of the claim that a removal would end. @throws {CodedError} E_PIN_UNKNOWN if there is none */
export async function removedMode({ operations }: NodeContext, path: string, asker: Asker) {
  const { cid, mode, claims } = await operations.pins.get(path, asker)
  const meant = claims?.find(({ kind }) => kind === 'owner') ?? claims?.find(({ kind }) => kind.endsWith('glyph'))
  if (claims === undefined || meant !== undefined) return meant?.mode ?? mode
  const kinds = new Set(claims.map(({ kind }) => kind))
  throw new CodedError('E_PIN_UNKNOWN', `${cid} is not pinned by you, but claimed by: ${[...kinds].join(', ')}`, {
    hint: `${kairos('pin ls CID')} lists the claims`,
  })
}

/** Neither Kubo nor Cluster turns a recursive pin into a direct one, which would release its blocks. */
export async function refuseIfRecursive({ operations }: NodeContext, cid: string, asker: Asker): Promise<void> {
  const pin = await operations.pins.get(cid, asker).catch((error: unknown) => {
    if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
  })
  if (pin?.mode === 'recursive') throw new CodedError('E_INVALID_INPUT', `${cid} is already pinned recursively`)
}

async function* rowsOf(
  { api }: NodeContext,
  { params, caller, signal }: Call<ParamsOf<typeof route.pinLs>>,
  cids: string[],
) {
  const { type, name = '' } = params
  const rowOf = (cid: string, pin: PinDocument) => ({
    Cid: cid,
    Type: pin.mode,
    Name: params.names || name ? pin.name : '',
  })
  for (const path of cids) {
    const { document: pin } = await api.call(getPin, { path }, { caller, signal })
    if (type !== 'all' && type !== pin.mode) throw new CodedError('E_PIN_UNKNOWN', `${path} is not pinned as ${type}`)
    yield rowOf(path, pin)
  }
  if (cids.length > 0) return
  let after: string | null = null
  do {
    const page: { limit: number; after?: string } = { limit: 1000, ...(after !== null && { after }) }
    const { document } = await api.call(
      listPins,
      { ...page, ...(type !== 'all' && { mode: type }) },
      { caller, signal },
    )
    for (const pin of document.pins)
      if (pin.name.includes(name)) yield rowOf(params['cid-base'] === undefined ? asKuboAdds(pin.cid) : pin.cid, pin)
    after = document.next
  } while (after !== null)
}

/** The pinset has only CIDs of version 1. A list shows version 0 where it exists, since `add` returns that by default. */
export function asKuboAdds(text: string): string {
  const cid = CID.parse(text)
  const hasV0 = cid.code === dagPb.code && cid.multihash.code === sha256.code && cid.multihash.size === 32
  return hasV0 ? String(cid.toV0()) : text
}
