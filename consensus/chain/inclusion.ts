import type { Codec } from '../../protocols/shared/codec.ts'
import { foldHashes, leafHash, splitOf } from '../tlog/hashes.ts'
import { isIncluded } from '../tlog/proofs.ts'
import { bytes, cellName, defineCanonical, listOf, record, whole } from './fields.ts'
import { MAX_CELL_SITES, MAX_REPORT_BYTES } from './limits.ts'
import type { SignedSummary } from './summaries/summary.ts'

/** Proves that a report is among those of a cell's summary. */
export interface Inclusion {
  readonly cell: string
  /** The report's envelope. */
  readonly report: Uint8Array
  readonly index: number
  /** The siblings from the leaf up (RFC 6962 §2.1.1). */
  readonly path: readonly Uint8Array[]
}

export const inclusionCodec: Codec<Inclusion> = defineCanonical(
  'inclusion proof',
  2048,
  record<Inclusion>({
    cell: cellName,
    report: bytes(1, MAX_REPORT_BYTES),
    index: whole(0, MAX_CELL_SITES - 1),
    path: listOf(bytes(32), 16),
  }),
)

/** @param reports - all envelopes of the summary, in its order */
export function inclusionOf(cell: string, reports: readonly Uint8Array[], index: number): Inclusion {
  return { cell, report: reports[index]!, index, path: pathTo(index, reports.map(leafHash)) }
}

function pathTo(index: number, leaves: readonly Uint8Array[]): Uint8Array[] {
  if (leaves.length === 1) return []
  const split = splitOf(leaves.length)
  const [left, right] = [leaves.slice(0, split), leaves.slice(split)]
  return index < split
    ? [...pathTo(index, left), foldHashes(right)]
    : [...pathTo(index - split, right), foldHashes(left)]
}

/** @returns the summary that contains the report; undefined if the proof leads to none of them */
export function summaryWith(
  { cell, report, index, path }: Inclusion,
  summaries: readonly SignedSummary[],
): SignedSummary | undefined {
  const claim = { leaf: leafHash(report), index, proof: path }
  return summaries.find((summary) => summary.cell === cell && isIncluded(claim, summary))
}
