import { equalBytes } from '../light/bytes.ts'
import { LIST, partsCodec, type BlockParts } from './block-codec.ts'
import { cidOf } from './cid.ts'
import { headerCodec } from './header-codec.ts'
import { isSummary, summariesIn } from './summaries/summary.ts'
import type { EpochHeader } from './types.ts'

// A thin block has empty lists in place of its precommits and summaries. The next state depends on neither, so a node
// that only follows the chain needs the same few bytes in a mesh of any size.

/** A block stays whole while these two lists take no more than this, and count no more than so many reports. */
const MAX_SMALL_BYTES = 8192
const MAX_SMALL_REPORTS = 32

const EMPTY = { precommits: LIST.precommits.encode(null), reports: LIST.reports.encode([]) }

/** @returns the block itself if it is small or has no summaries */
export function thinned(block: Uint8Array): Uint8Array {
  const parts = partsCodec.decode(block)
  const envelopes = LIST.reports.decode(parts.reports)
  if (!envelopes.some(isSummary)) return block
  const count = (): number =>
    summariesIn(headerCodec.decode(parts.header).mesh, envelopes).reduce((sum, { size }) => sum + size, 0)
  const isSmall = parts.precommits.length + parts.reports.length <= MAX_SMALL_BYTES && count() <= MAX_SMALL_REPORTS
  return isSmall ? block : partsCodec.encode({ ...parts, ...EMPTY })
}

/** Whether both lists are empty, although the header links to reports. */
export function areThin(header: EpochHeader, parts: BlockParts): boolean {
  const areEmpty = equalBytes(parts.precommits, EMPTY.precommits) && equalBytes(parts.reports, EMPTY.reports)
  return areEmpty && !equalBytes(header.reports, cidOf(EMPTY.reports))
}

export function isThin(block: Uint8Array): boolean {
  const parts = partsCodec.decode(block)
  return areThin(headerCodec.decode(parts.header), parts)
}
