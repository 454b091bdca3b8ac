// Verifies a proof of readings. This file also runs in browsers.
import { verifyStrict } from '../../../../../consensus/light/strict.ts'
import { verifyExport, type VerifiedExport } from '../../../../../consensus/light/verify-export.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import {
  areReadings,
  isOrdered,
  liesWithin,
  spanOf,
  summaryOf,
  within,
  type Columns,
  type Span,
} from '../format/columns.ts'
import { merged } from '../format/merge.ts'
import { decodeSegment, type Unzstd } from '../format/segment.ts'
import { readingsOfPiece } from '../format/series-entry.ts'
import { PLAIN, tableOf } from '../format/table.ts'
import { compareSeries } from '../past/compare.ts'
import { inOrderOfComparison, labelled } from '../past/sites.ts'
import { contentsOf, refusal, type Proved, type SiteContents } from './contents.ts'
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
  const { sites, used, names } = await contentsOf(proof, epoch.content, verify)
  const entries = sites.flatMap(({ segments }) => segments)
  if (sites.length === 0) throw refusal('it names no site')
  if (entries.some(({ cid }) => !proof.segments.has(cid))) throw refusal('a segment of the span is missing or changed')
  if (used.size < proof.blocks.size || new Set(entries.map(({ cid }) => cid)).size < proof.segments.size)
    throw refusal('it holds a block that does not belong to its sites and its span')
  if (names.size < (proof.names?.length ?? 0)) throw refusal('it names a series that does not belong to it')
  if (entries.reduce((sum, { count }) => sum + count, 0) > MAX_PROVED_READINGS)
    throw refusal('it holds too many readings')
  const load = (entry: Proved): Columns => loadProved(proof, entry, unzstd)
  function runsOf(segments: readonly Proved[]) {
    const runs = segments.map((entry) => ({ ...entry, load: () => tableOf(load(entry), entry.series) }))
    return merged(runs, proof)
  }
  const named = inOrderOfComparison(labelled(sites), reference)
  const lines = named.flatMap((site) => {
    const groups = Map.groupBy(site.segments, ({ series }) => series)
    if (groups.size === 0) groups.set(PLAIN, [])
    return Array.from(groups, ([series, segments]) => ({ ...site, series, segments, runs: runsOf(segments) }))
  })
  const past = await compareSeries(lines)
  return {
    ...past,
    signal: proof.signal,
    fromMs: proof.fromUs / 1000,
    toMs: proof.toUs / 1000,
    where: { ...proof.where },
    erasures: erasuresOf(named),
    recordedByMs: epoch.header.time,
    epoch,
    sites: past.sites.map((site, at) => {
      const { root, segments } = lines[at]!
      const { inside: _, ...origin } = originOf(segments, proof, load)
      return { ...site, cell: root.cell, handedInMs: root.atMs, ...origin }
    }),
    readings: (peerId) => runsOf(sites.find(({ root }) => root.site === peerId)?.segments ?? []),
  }
}

export function erasuresOf(sites: readonly (SiteContents & { name: string })[]): VerifiedReadings['erasures'] {
  return sites.flatMap(({ name, root, erasures }) =>
    erasures.map(({ fromUs, toUs, where, atMs, readings, isPending }) => {
      const span = { fromMs: fromUs / 1000, toMs: toUs / 1000 }
      return { site: name, peerId: root.site, ...span, where: Object.fromEntries(where), atMs, readings, isPending }
    }),
  )
}

export function loadProved({ segments }: ReadingsProof, entry: Proved, unzstd = unzstdOfNode()): Columns {
  const [bytes, isPlain] = [segments.get(entry.cid)!, entry.series === PLAIN]
  const columns = isPlain ? decodeSegment(bytes, unzstd) : readingsOfPiece(bytes)
  const found = summaryOf(columns)
  const isAsListed = isPlain
    ? (['firstUs', 'lastUs', 'count', 'min', 'max', 'sum'] as const).every((key) => found[key] === entry[key])
    : areReadings(columns) && isOrdered(columns) && liesWithin(found, spanOf(entry))
  if (isAsListed) return columns
  throw refusal('a segment differs from what its index says about it')
}

/** Of a plain signal, only the segments at the ends of the span are decoded for this. */
export function originOf(
  segments: readonly Proved[],
  span: Span,
  load: (entry: Proved) => Columns,
): Pick<VerifiedSite, 'imported' | 'rewritten' | 'outside'> & { inside: number } {
  const outside = { readings: 0, firstMs: Infinity, lastMs: -Infinity }
  const counts = { inside: 0, imported: 0, rewritten: 0 }
  for (const entry of segments) {
    const columns = entry.series === PLAIN && liesWithin(entry, span) ? undefined : load(entry)
    const whole = columns === undefined ? entry : summaryOf(columns)
    const count = columns === undefined ? entry.count : within(columns, span).values.length
    counts.inside += count
    if (entry.isImported) counts.imported += count
    if (entry.isRewritten) counts.rewritten += count
    outside.readings += whole.count - count
    outside.firstMs = Math.min(outside.firstMs, whole.firstUs / 1000)
    outside.lastMs = Math.max(outside.lastMs, whole.lastUs / 1000)
  }
  return { ...counts, outside: outside.readings === 0 ? null : outside }
}

function unzstdOfNode(): Unzstd {
  const unpack = globalThis.process?.getBuiltinModule?.('node:zlib')?.zstdDecompressSync
  if (unpack !== undefined) return (packed, length) => unpack(packed, { maxOutputLength: length })
  throw new CodedError('E_INVALID_INPUT', 'this platform cannot unpack zstd', {
    hint: 'pass a function as `unzstd`, for example `decompress` of the package fzstd',
  })
}
