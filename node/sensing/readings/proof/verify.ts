// Verifies a proof of readings. This file also runs in browsers.
import { verifyStrict } from '../../../../consensus/light/strict.ts'
import { verifyExport, type ExportTrust, type VerifiedExport } from '../../../../consensus/light/verify-export.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { summaryOf, within, type Columns, type Span } from '../format/columns.ts'
import { merged } from '../format/merge.ts'
import { decodeSegment, type Unzstd } from '../format/segment.ts'
import type { SegmentEntry } from '../format/tree.ts'
import { comparePast, type ComparedSite, type PastComparison } from '../past/compare.ts'
import { inOrderOfComparison, labelled } from '../past/sites.ts'
import { contentsOf, refusal } from './contents.ts'
import { decodeProof, MAX_PROVED_READINGS, type ReadingsProof } from './file.ts'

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
  /** The readings outside the span that the proof's segments also hold. */
  outside: { readings: number; firstMs: number; lastMs: number } | null
}

/** What a proof of readings shows. The statistics and the comparison are computed from its readings. */
export interface VerifiedReadings extends PastComparison {
  readonly signal: string
  /** The span in Unix milliseconds. Its end is not included. */
  readonly fromMs: number
  readonly toMs: number
  /** The sites had recorded the readings by this time, which is that of the epoch. */
  readonly recordedByMs: number
  readonly epoch: VerifiedExport
  /** The mesh may have other sites, which the proof leaves out. */
  sites: VerifiedSite[]
  /** Yields the readings of one of the sites, in the order of their times. */
  readings(peerId: string): AsyncIterable<Columns>
}

/**
 * Verifies that some sites recorded exactly these readings in a span, no later than the time of an epoch. Each site has
 * signed its readings, its cell has attested them, and the mesh's validators have signed that attestation. A proof cannot
 * show that a sensor was right.
 *
 * @throws {CodedError} as `verifyExport`; E_READINGS_PROOF or E_LIGHT_PATH if a part is changed, missing or added
 */
export async function verifyReadings(bytes: Uint8Array, trust: ReadingsTrust): Promise<VerifiedReadings> {
  const proof = decodeProof(bytes)
  return readingsIn(proof, verifyExport(proof.epoch, trust), trust)
}

/** @param epoch - the proof's epoch, verified */
export async function readingsIn(
  proof: ReadingsProof,
  epoch: VerifiedExport,
  { verify = verifyStrict, unzstd = unzstdOfNode(), reference }: Omit<ReadingsTrust, 'now'>,
): Promise<VerifiedReadings> {
  const { sites, used } = await contentsOf(proof, epoch.content, verify)
  const entries = sites.flatMap(({ segments }) => segments)
  if (sites.length === 0) throw refusal('it names no site')
  if (entries.some(({ cid }) => !proof.segments.has(cid))) throw refusal('a segment of the span is missing or changed')
  if (used.size < proof.blocks.size || new Set(entries.map(({ cid }) => cid)).size < proof.segments.size)
    throw refusal('it holds a block that does not belong to its sites and its span')
  if (entries.reduce((sum, { count }) => sum + count, 0) > MAX_PROVED_READINGS) throw refusal('it holds too many')
  const load = (entry: SegmentEntry): Columns => checked(entry, decodeSegment(proof.segments.get(entry.cid)!, unzstd))
  const byId = new Map(sites.map((site) => [site.root.site, site]))
  function readings(peerId: string): AsyncIterable<Columns> {
    const { segments = [] } = byId.get(peerId) ?? {}
    const runs = segments.map((entry) => ({ firstUs: entry.firstUs, load: () => load(entry) }))
    return merged(runs, proof)
  }
  const named = inOrderOfComparison(labelled(sites), reference)
  const past = await comparePast(named.map((site) => ({ ...site, runs: readings(site.peerId) })))
  return {
    ...past,
    signal: proof.signal,
    fromMs: proof.fromUs / 1000,
    toMs: proof.toUs / 1000,
    recordedByMs: epoch.header.time,
    epoch,
    sites: past.sites.map((site) => {
      const { root, segments } = byId.get(site.peerId)!
      return { ...site, cell: root.cell, handedInMs: root.atMs, ...originOf(segments, proof, load) }
    }),
    readings,
  }
}

function checked(entry: SegmentEntry, columns: Columns): Columns {
  const found = summaryOf(columns)
  if ((['firstUs', 'lastUs', 'count', 'min', 'max', 'sum'] as const).every((key) => found[key] === entry[key]))
    return columns
  throw refusal('a segment differs from what its index says about it')
}

/** Only the segments at the ends of the span are decoded for this. */
export function originOf(
  segments: readonly SegmentEntry[],
  span: Span,
  load: (entry: SegmentEntry) => Columns,
): Pick<VerifiedSite, 'imported' | 'outside'> {
  const outside = { readings: 0, firstMs: Infinity, lastMs: -Infinity }
  let imported = 0
  for (const entry of segments) {
    const isInside = entry.firstUs >= span.fromUs && entry.lastUs < span.toUs
    const count = isInside ? entry.count : within(load(entry), span).values.length
    if (entry.isImported) imported += count
    outside.readings += entry.count - count
    outside.firstMs = Math.min(outside.firstMs, entry.firstUs / 1000)
    outside.lastMs = Math.max(outside.lastMs, entry.lastUs / 1000)
  }
  return { imported, outside: outside.readings === 0 ? null : outside }
}

function unzstdOfNode(): Unzstd {
  const unpack = globalThis.process?.getBuiltinModule?.('node:zlib')?.zstdDecompressSync
  if (unpack !== undefined) return (packed, length) => unpack(packed, { maxOutputLength: length })
  throw new CodedError('E_INVALID_INPUT', 'this platform cannot unpack zstd', {
    hint: 'pass a function as `unzstd`, for example `decompress` of the package fzstd',
  })
}
