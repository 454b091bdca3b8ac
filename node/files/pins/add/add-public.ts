import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { AddRow } from '../../content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { cellForMarks, publishWhole } from '../marks/public-marks.ts'
import type { AddPinRow } from '../schemas.ts'

/** Makes each pin of an `add` public before the row that reports it. */
export async function* addPublic(
  { cellState, membership }: NodeContext,
  isPinned: boolean,
  add: () => AsyncIterable<AddRow | AddPinRow>,
): AsyncGenerator<AddRow | AddPinRow> {
  if (!isPinned) throw new CodedError('E_PARAMETER', 'public: only a pin can be public, so leave out pin=false')
  const proposer = { cell: cellForMarks(cellState), self: membership.self.peerId }
  const marked = new Set<string>()
  for await (const row of add()) {
    if ('cid' in row) {
      yield row
      continue
    }
    const { cid } = 'pin' in row ? row.pin : 'status' in row ? row.status : row.pending
    if (!marked.has(cid)) await publishWhole(proposer, cid)
    marked.add(cid)
    if ('pending' in row) yield row
    else yield 'pin' in row ? { pin: { ...row.pin, public: true } } : { status: { ...row.status, public: true } }
  }
}
