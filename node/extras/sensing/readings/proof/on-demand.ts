// A program that verifies only epochs or names does not load the decoders of readings.
import type { ExportTrust, VerifiedExport } from '../../../../../consensus/light/verify-export.ts'
import type { Columns } from '../format/columns.ts'
import type { Unzstd } from '../format/segment.ts'
import type { ComparedSite, PastComparison } from '../past/comparison.ts'

/** The largest proof of readings, 128 MiB. */
export const MAX_READINGS_PROOF_BYTES = 134_217_728

/** What the reader of a proof of readings trusts, and how the readings are compared. */
export interface ReadingsTrust extends ExportTrust {
  /** The name or peer id of the site that lags are measured against. The default is the first site. */
  readonly reference?: string | undefined
  /** Unpacks zstd. Node has its own, so only a browser must supply it. */
  readonly unzstd?: Unzstd | undefined
}

/** One site of a verified proof. */
export interface VerifiedSite extends ComparedSite {
  cell: string
  /** When the site signed these readings, in Unix milliseconds. It may hand in further readings of the span later. */
  handedInMs: number
  /** How many of the readings came from files. */
  imported: number
  /** How many of the readings only the cell attests, because it rewrote their segment for an erasure. */
  rewritten: number
  /** The readings outside the span that the proof's segments also hold. */
  outside: { readings: number; firstMs: number; lastMs: number } | null
}

/** What a proof of readings shows. The statistics and the comparison are computed from its readings. */
export interface VerifiedReadings extends PastComparison {
  readonly signal: string
  /** The span in Unix milliseconds. Its end is not included. */
  readonly fromMs: number
  readonly toMs: number
  /** The proof holds the series with all of these tags. */
  readonly where: Record<string, string>
  /** What was erased in the span. `readings` counts a whole erasure, which may reach beyond the span. */
  readonly erasures: {
    site: string
    peerId: string
    fromMs: number
    toMs: number
    where: Record<string, string>
    atMs: number
    readings: number
    /** The erasure is not finished: the site may still hold such readings, and `readings` does not count them. */
    isPending: boolean
  }[]
  /** The sites had recorded the readings by this time, which is that of the epoch. */
  readonly recordedByMs: number
  readonly epoch: VerifiedExport
  /** The mesh may have other sites, which the proof leaves out. */
  sites: VerifiedSite[]
  /** Yields the readings of one of the sites, each series in the order of its times. */
  readings(peerId: string): AsyncIterable<Columns & { readonly series?: string }>
}

/**
 * Verifies that some sites recorded exactly these readings in a span, no later than the time of an epoch. Each site has
 * signed its readings, its cell has attested them, and the mesh's validators have signed that attestation. A proof cannot
 * show that a sensor was right.
 *
 * @throws {CodedError} as `verifyExport`; E_READINGS_PROOF or E_LIGHT_PATH if a part is changed, missing or added
 */
export async function verifyReadings(bytes: Uint8Array, trust: ReadingsTrust): Promise<VerifiedReadings> {
  return (await import('./verify.ts')).verifyFile(bytes, trust)
}
