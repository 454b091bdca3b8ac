import { z } from 'zod'
import { defineCodec } from '../../protocols/shared/codec.ts'
import { defineCommand } from './command-table.ts'
import { nonceSchema, whole } from './fields.ts'
import { MAX_VALUE_BYTES } from './limits.ts'
import { appliedRecord, KEY, readRecord } from './records.ts'
import type { Tree } from './tree.ts'

const RESET_KEY = 'meta/time-reset'
const resetRecord = defineCodec(
  'state time reset',
  MAX_VALUE_BYTES,
  z.strictObject({ series: nonceSchema, index: whole }),
)

/** @returns the latest time that a command has carried, Unix milliseconds */
export function timeOf(tree: Tree): number {
  return readRecord(tree, KEY.applied, appliedRecord)?.[2] ?? 0
}

/** @returns the last reset of the cell's time, if there was one */
export function timeResetOf(tree: Tree): ReturnType<typeof resetRecord.decode> | undefined {
  return readRecord(tree, RESET_KEY, resetRecord)
}

/**
 * The only command that moves the state's time back. The cell may have forgotten used tickets that looked expired, so
 * `series` starts a new series of tickets and all earlier ones are void.
 */
export const timeReset = defineCommand({
  type: 'time-reset',
  since: 5,
  schema: { to: whole, series: nonceSchema },
  grows: 0,
  apply(draft, { to, series }) {
    draft.time = Math.min(draft.time, to)
    draft.set(RESET_KEY, resetRecord, { series, index: draft.index })
    return { ok: true }
  },
})
