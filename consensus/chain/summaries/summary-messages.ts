import type { Codec } from '../../../protocols/shared/codec.ts'
import { bytes, defineCanonical, listOf, oneOf, record, signature, whole } from '../fields.ts'
import { MAX_CELL_SITES, MAX_REPORT_BYTES } from '../limits.ts'

/** The most reports that one message asks for or carries. */
export const MAX_RELAYED_REPORTS = 256

/** A member asks the others to sign the summary of these reports. `hash` is the sha-256 of the summary's bytes. */
export interface SummaryProposal {
  readonly type: 'proposal'
  readonly epoch: number
  readonly hash: Uint8Array
  readonly digests: readonly Uint8Array[]
}

/** A member lacks reports of the proposal with this hash. */
interface Want {
  readonly type: 'want'
  readonly hash: Uint8Array
  readonly digests: readonly Uint8Array[]
}

interface Reports {
  readonly type: 'reports'
  readonly envelopes: readonly Uint8Array[]
}

interface Share {
  readonly type: 'share'
  readonly hash: Uint8Array
  readonly signature: Uint8Array
}

/** What the members of a cell tell each other to make a summary (protocols/summary/spec.md). */
export type CellMessage = SummaryProposal | Want | Reports | Share

const hash = bytes(32)
const proposal = record<SummaryProposal>({
  type: oneOf('proposal'),
  epoch: whole(1),
  hash,
  digests: listOf(hash, MAX_CELL_SITES),
})
const want = record<Want>({ type: oneOf('want'), hash, digests: listOf(hash, MAX_RELAYED_REPORTS) })
const reports = record<Reports>({
  type: oneOf('reports'),
  envelopes: listOf(bytes(1, MAX_REPORT_BYTES), MAX_RELAYED_REPORTS),
})
const share = record<Share>({ type: oneOf('share'), hash, signature })

export const cellMessageCodec: Codec<CellMessage> = defineCanonical('cell message', 140_000, (value) => {
  const type = (value as { type?: unknown } | null)?.type
  if (type === 'proposal') return proposal(value)
  if (type === 'want') return want(value)
  return type === 'reports' ? reports(value) : share(value)
})
