import { z } from 'zod'
import { defineCodec, type Codec } from '../shared/codec.ts'
import { orUndefined } from '../shared/errors.ts'
import { bytes } from '../shared/fields.ts'

/** The key under which a report appears in the `heads` of a node's status. */
export const CLOCKS_HEAD = 'clocks'
export const ROSTER_BYTES = 4
const MAX_REPORT_BYTES = 128
/** The limit of the status protocol. */
const MAX_HEAD_CHARS = 128
const MAX_MEMBERS = 64
/** The value of a T_sync of 1. */
const MAX_VALUE = 203

/** What a node says about its machine's clock (spec.md). Times are whole milliseconds. */
export interface ClockReport {
  readonly value: number
  /** How far the clock is ahead of mesh time; null if the node does not know. */
  readonly aheadMs: number | null
  /** How far it is ahead of what it is compared with. */
  readonly offsetMs: number | null
  /** Only the sole validator of a mesh says where the two middle clocks are, relative to mesh time. */
  readonly median: readonly [low: number, high: number] | null
  /** The values that a member hears from the members of its cell, with a hash of their keys. */
  readonly summary: readonly [roster: Uint8Array, values: Uint8Array] | null
}

const ms = z.int()
const values = bytes(1, MAX_MEMBERS).refine((all) => all.every((value) => value <= MAX_VALUE))
const fields = defineCodec(
  'clock report',
  MAX_REPORT_BYTES,
  z.tuple([
    z.int().min(1).max(MAX_VALUE),
    ms.nullable(),
    ms.nullable(),
    z.tuple([ms, ms]).nullable(),
    z.tuple([bytes(ROSTER_BYTES), values]).nullable(),
  ]),
)

export const clockReportCodec: Codec<ClockReport> = {
  name: fields.name,
  maxBytes: fields.maxBytes,
  encode: ({ value, aheadMs, offsetMs, median, summary }) =>
    fields.encode([value, aheadMs, offsetMs, median && [...median], summary && [...summary]]),
  decode(encoded) {
    const [value, aheadMs, offsetMs, median, summary] = fields.decode(encoded)
    return { value, aheadMs, offsetMs, median, summary }
  },
}

/** The largest cell has no room for its summary beside offsets of years. */
export function formatHead(report: ClockReport): string {
  const text = Buffer.from(clockReportCodec.encode(report)).toString('base64url')
  return text.length <= MAX_HEAD_CHARS ? text : formatHead({ ...report, summary: null })
}

/** @returns undefined if the text is no report */
export function parseHead(text: string): ClockReport | undefined {
  return orUndefined(() => clockReportCodec.decode(Uint8Array.from(Buffer.from(text, 'base64url'))))
}
