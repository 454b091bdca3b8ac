// Verifies a proof of readings. This file also runs in browsers.
import { verifyStrict } from '../../../../consensus/light/strict.ts'
import { verifyExport, type VerifiedExport } from '../../../../consensus/light/verify-export.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { summaryOf, within, type Columns, type Span } from '../format/columns.ts'
import { merged } from '../format/merge.ts'
import { decodeSegment, type Unzstd } from '../format/segment.ts'
import type { SegmentEntry } from '../format/tree.ts'
import { comparePast } from '../past/compare.ts'
import { inOrderOfComparison, labelled } from '../past/sites.ts'
import { contentsOf, refusal } from './contents.ts'
import { decodeProof, MAX_PROVED_READINGS, type ReadingsProof } from './file.ts'
import type { ReadingsTrust, VerifiedReadings, VerifiedSite } from './on-demand.ts'

export async function verifyFile(bytes: Uint8Array, trust: ReadingsTrust): Promise<VerifiedReadings> {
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
    const runs = segments.map((entry) => ({
      firstUs: entry.firstUs,
      isImported: entry.isImported,
      load: () => load(entry),
    }))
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
