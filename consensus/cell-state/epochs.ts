import { bytes } from '../../protocols/shared/fields.ts'
import { defineCommand } from './command-table.ts'
import type { Draft } from './draft.ts'
import { complexSchema, whole } from './fields.ts'
import { requireVersion } from './needed-version.ts'
import { attestedRecord, counterRecord, KEY, type AttestedRecord } from './records.ts'

/**
 * Attests to the mesh the T_cell of an epoch and, through the state root, everything agreed so far. The cell may attest
 * the same epoch again, because other things change, but never an earlier epoch or a different T_cell.
 */
export const epochAttest = defineCommand({
  type: 'epoch-attest',
  since: 2,
  schema: { epoch: whole, t: complexSchema.nullable() },
  grows: 0,
  apply(draft, { epoch, t }) {
    const before = draft.get(KEY.attested, attestedRecord)
    const isOld = before !== undefined && (epoch < before.epoch || (epoch === before.epoch && !isEqual(t, before.t)))
    if (isOld) return { ok: false, code: 'E_EPOCH_OLD' }
    draft.set(KEY.attested, attestedRecord, { epoch, index: draft.index, t })
    return { ok: true }
  },
})

/** Called by a command that changes data that other cells read, so that the cell attests its state soon. */
export function noteShared(draft: Draft): void {
  draft.set(KEY.shared, counterRecord, draft.index)
}

/** From now on, the cell attests the root of its tree of proofs (`proof-tree.ts`). The first secret stays. */
const proofSecret = defineCommand({
  type: 'proof-secret',
  since: 11,
  schema: { secret: bytes(32) },
  grows: 0,
  apply(draft, { secret }) {
    if (draft.has(KEY.proofSecret)) return { ok: true }
    draft.setBytes(KEY.proofSecret, secret)
    requireVersion(draft, 11)
    noteShared(draft)
    return { ok: true }
  },
})

export const EPOCH_COMMANDS = [epochAttest, proofSecret] as const

type T = AttestedRecord['t']

function isEqual(one: T, other: T): boolean {
  return one?.[0] === other?.[0] && one?.[1] === other?.[1]
}
