import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { AddRow } from '../../content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Call } from '../../../base/http/serve.ts'
import { requireMayShare } from '../marks/mark-rights.ts'
import { cellForMarks, publishWhole } from '../marks/public-marks.ts'
import { pinSharing } from '../optional.ts'
import type { PinningAddOptions } from '../types.ts'
import { pinsOf } from '../unavailable.ts'
import type { AddPinRow, PinOptions } from '../schemas.ts'
import type { addContent } from './add-route.ts'

/** Stores the content of the call. */
export type Add = (commit?: PinningAddOptions['commit']) => AsyncIterable<AddRow | AddPinRow>

/** Makes each pin of an `add` public, or shares it, before the row that reports it. */
export async function* addOpenly(
  node: NodeContext,
  call: Call<ParamsOf<typeof addContent>>,
  add: Add,
): AsyncGenerator<AddRow | AddPinRow> {
  const { params, caller, asker } = call
  const { share } = params
  if (params.pin === false)
    throw new CodedError('E_PARAMETER', 'only a pin can be public or shared, so leave out pin=false')
  if ((params.sharedName ?? params.with) !== undefined)
    return yield* (await import('./add-data-set.ts')).addDataSet(node, call, add)
  const proposer = params.public && { cell: cellForMarks(node.cellState), self: node.membership.self.peerId }
  if (share !== undefined) await requireMayShare(node, caller, { share })
  const mark = async (cid: string): Promise<{ public?: true; share?: string[] }> => {
    if (proposer) await publishWhole(proposer, cid)
    const audience = share && (await (await node.load(pinSharing)).share({ cid, share, confirm: false }, asker))
    return { ...(proposer && { public: true }), ...(audience?.length && { share: [...audience] }) }
  }
  const marked = new Map<string, Awaited<ReturnType<typeof mark>>>()
  // A share and a public mark belong to the owner's claim, so the content gets that besides its version.
  const commit = async (cid: string, all: PinOptions) => {
    const { added, publishes: _publishes, marksPublic: _marks, ...options } = all
    const { version } = added?.name === undefined ? {} : await pinsOf(node).add(cid, { ...options, added }, asker)
    return { ...(await pinsOf(node).add(cid, { ...all, added: {} }, asker)), ...(version && { version }) }
  }
  for await (const row of add(commit)) {
    if ('cid' in row) {
      yield row
      continue
    }
    const { cid } = 'pin' in row ? row.pin : 'status' in row ? row.status : row.pending
    const marks = marked.get(cid) ?? (await mark(cid))
    marked.set(cid, marks)
    if ('pending' in row) yield row
    else yield 'pin' in row ? { pin: { ...row.pin, ...marks } } : { ...row, status: { ...row.status, ...marks } }
  }
}
