/** The index of one site's readings of one signal: a tree by year, month and day (protocols/readings/spec.md). */
import { CID } from 'multiformats/cid'
import { create as digestOf } from 'multiformats/hashes/digest'
import { z } from 'zod'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { bytes as someBytes } from '../../../../../protocols/shared/fields.ts'
import { memoize } from '../../../../../protocols/shared/memoize.ts'
import { MAX_SERIES } from '../../../../../protocols/readings/series.ts'
import { sha256 } from '../../../../../protocols/shared/sha256.ts'
import { LAST_US } from '../../../../../protocols/readings/limits.ts'
import { cutEvery, DAY_US, HOUR_US, overlaps, spanOf, summaryOf } from './columns.ts'
import type { Columns, Span, Summary } from './columns.ts'
import { veilOf } from './veil.ts'

/** A block with this many entries gets a sibling, so that the cost of adding a segment is bounded. */
const FULL_ENTRIES = 256
/** Only a block with the sums of series can reach this size. */
const FULL_BYTES = 600_000
/** The lengths of the keys of a year, a month and a day, such as `2026-03-29`. */
const KEY_LENGTHS = [4, 7, 10]
const CODECS = { segment: 0x55, index: 0x71 }
const SHA2_256 = 0x12

const whole = z.int().min(0)
const timeUs = whole.max(LAST_US)
/** Links are text, so that a pin of one block holds no other, and an earlier root keeps no expired segment. */
export const link = z.string().regex(/^baf[ky]rei[a-z2-7]{52}$/)
const common = {
  cid: link,
  firstUs: timeUs,
  lastUs: timeUs,
  count: whole,
  min: z.number(),
  max: z.number(),
  sum: z.number(),
  /** When the segment, or the last segment of the branch, is deleted. */
  expiresMs: whole,
}

export const branchEntry = z.strictObject({
  ...common,
  key: z.string().regex(/^\d{4}(-\d\d){0,2}$/),
  /** The CID of a day's block without the sums and names of its series, which is what a proof holds. */
  proved: link.exactOptional(),
})
/** A year, a month or a day. A segment belongs to the day of its first reading, and may reach beyond that day. */
export type BranchEntry = z.output<typeof branchEntry>

const segmentEntry = z.strictObject({
  ...common,
  bytes: whole,
  isImported: z.boolean(),
  /** The readings lie within an expired or unreadable segment, which may have held them too. They add nothing to counts and sums. */
  isRepeat: z.boolean(),
  parts: z.array(z.tuple([timeUs, timeUs, whole, z.number(), z.number(), z.number()])).max(31),
  /** The time that `expiresMs` was computed with. Only series and amended entries say so. */
  keepS: z.number().min(1).exactOptional(),
  /** When the first readings of a segment of series were handed in. */
  sinceMs: whole.exactOptional(),
  /** The name of each series, and the CID of its piece. */
  series: z.array(z.tuple([z.string(), link])).exactOptional(),
  sums: z.array(someBytes(0, 1_048_576)).exactOptional(),
})
export type SegmentEntry = z.output<typeof segmentEntry>
export type Entry = BranchEntry | SegmentEntry

export const indexCodec = defineCodec(
  'index of readings',
  1_048_576,
  z.strictObject({ entries: z.array(z.union([branchEntry, segmentEntry])).max(2 * FULL_ENTRIES) }),
)

/** Returns the entries in a block of the index. It must check the block against its CID. */
export type GetEntries = (cid: string, branch?: BranchEntry) => Promise<readonly Entry[]>

export function isSegment(entry: Entry): entry is SegmentEntry {
  return 'parts' in entry
}

/** The root is a block of the kind `index` too. */
export function cidOfBlock(kind: keyof typeof CODECS, bytes: Uint8Array): string {
  return CID.createV1(CODECS[kind], digestOf(SHA2_256, sha256(bytes))).toString()
}

export function isBlockOf(cid: string, bytes: Uint8Array): boolean {
  return cid === cidOfBlock(cid.startsWith('bafk') ? 'segment' : 'index', bytes)
}

/** Returns the summary of each hour of a segment, or of each day if it spans several. These outlive the segment. */
export function partsOf(entry: SegmentEntry): Summary[] {
  const { firstUs: first, lastUs: last, count: all, min: least, max: most, sum: total } = entry
  const parts = entry.parts.length > 0 ? entry.parts : [[first, last, all, least, most, total] as const]
  return parts.map(([firstUs, lastUs, count, min, max, sum]) => ({ firstUs, lastUs, count, min, max, sum }))
}

export function keyOf(timeUs: number, unit: 'month' | 'day'): string {
  return new Date(Math.floor(timeUs / 1000)).toISOString().slice(0, unit === 'month' ? 7 : 10)
}

/** The readings must be ordered and lie within one month. */
export function entryOfSegment(
  bytes: Uint8Array,
  columns: Columns,
  marks: Pick<SegmentEntry, 'expiresMs' | 'isImported' | 'isRepeat'>,
): SegmentEntry {
  const summary = summaryOf(columns)
  const isOneDay = keyOf(summary.firstUs, 'day') === keyOf(summary.lastUs, 'day')
  const pieces = [...cutEvery(columns, isOneDay ? HOUR_US : DAY_US)]
  const parts = (pieces.length === 1 ? [] : pieces.map(summaryOf)).map(
    ({ firstUs, lastUs, count, min, max, sum }): SegmentEntry['parts'][number] => [
      firstUs,
      lastUs,
      count,
      min,
      max,
      sum,
    ],
  )
  const { expiresMs, isImported, isRepeat } = marks
  return { cid: cidOfBlock('segment', bytes), ...summary, expiresMs, isImported, isRepeat, bytes: bytes.length, parts }
}

/** Sums up entries, of which there must be at least one. */
export function totalOf(entries: readonly Entry[]): Summary & { expiresMs: number } {
  const counted = entries.filter((entry) => !(isSegment(entry) && entry.isRepeat))
  return {
    firstUs: Math.min(...entries.map(({ firstUs }) => firstUs)),
    lastUs: Math.max(...entries.map(({ lastUs }) => lastUs)),
    count: counted.reduce((total, { count }) => total + count, 0),
    min: Math.min(...entries.map(({ min }) => min)),
    max: Math.max(...entries.map(({ max }) => max)),
    sum: counted.reduce((total, { sum }) => total + sum, 0),
    expiresMs: Math.max(...entries.map(({ expiresMs }) => expiresMs)),
  }
}

/**
 * Yields the segments that overlap a span. They may overlap each other, and their order is only roughly that of time.
 *
 * @param isEnough - chooses the branches that are yielded instead of what is below them
 */
export async function* entriesIn(
  entries: readonly Entry[],
  span: Span,
  get: GetEntries,
  isEnough: (branch: BranchEntry) => boolean = () => false,
): AsyncGenerator<Entry> {
  async function* walk(list: readonly Entry[], depth: number): AsyncGenerator<Entry> {
    for (const entry of list) {
      if (!overlaps(entry, span)) continue
      if (isSegment(entry) || isEnough(entry)) yield entry
      else if (depth < KEY_LENGTHS.length) yield* walk(await get(entry.cid, entry), depth + 1)
      else throw new RangeError('the index of readings is too deep')
    }
  }
  yield* walk(entries, 0)
}

export interface Extension {
  /** The entries of the new root. */
  entries: BranchEntry[]
  blocks: Map<string, Uint8Array>
  /** The blocks that the new index no longer has, with their sizes. */
  replaced: Map<string, number>
}

/** Each hand-in needs the veils of the same series again. */
const veilFor = memoize(MAX_SERIES, veilOf)

export function provedBlockOf(entries: readonly Entry[]): Uint8Array {
  function veiled(entry: SegmentEntry): SegmentEntry {
    const { sums: _, series, ...rest } = entry
    return { ...rest, ...(series && { series: series.map(([name, piece]) => [veilFor(name), piece]) }) }
  }
  return indexCodec.encode({ entries: entries.map((entry) => (isSegment(entry) ? veiled(entry) : entry)) })
}

function branchOf(key: string, entries: Entry[], blocks: Extension['blocks']): BranchEntry {
  const bytes = indexCodec.encode({ entries })
  const cid = cidOfBlock('index', bytes)
  blocks.set(cid, bytes)
  const hasSums = entries.some((entry) => 'sums' in entry)
  return { key, cid, ...totalOf(entries), ...(hasSums && { proved: cidOfBlock('index', provedBlockOf(entries)) }) }
}

/**
 * Changes the segments of an index.
 *
 * @param isEntered - chooses the branches and segments that may change
 * @param change - returns the entries that take the place of a segment
 */
export async function rewritten(
  years: readonly BranchEntry[],
  get: GetEntries,
  isEntered: (entry: Entry) => boolean,
  change: (segment: SegmentEntry) => SegmentEntry[] | Promise<SegmentEntry[]>,
): Promise<Extension> {
  const [blocks, replaced] = [new Map<string, Uint8Array>(), new Map<string, number>()]
  async function edit(entry: Entry): Promise<Entry[]> {
    if (!isEntered(entry)) return [entry]
    if (isSegment(entry)) return change(entry)
    const before = await get(entry.cid)
    const after = await editAll(before)
    if (after.length === before.length && after.every((one, at) => one === before[at])) return [entry]
    replaced.set(entry.cid, indexCodec.encode({ entries: [...before] }).length)
    return after.length === 0 ? [] : [branchOf(entry.key, after, blocks)]
  }
  async function editAll(entries: readonly Entry[]): Promise<Entry[]> {
    const edited = []
    for (const entry of entries) edited.push(...(await edit(entry)))
    return edited
  }
  return { entries: (await editAll(years)) as BranchEntry[], blocks, replaced }
}

/** Like `extended`, and removes the segments whose readings the new ones include. */
export async function committed(
  years: readonly BranchEntry[],
  segments: readonly SegmentEntry[],
  merged: readonly SegmentEntry[],
  get: GetEntries,
): Promise<Extension> {
  const isAbove = (entry: Entry): boolean => merged.some((one) => overlaps(entry, spanOf(one)))
  const first = await rewritten(years, get, isAbove, (one) => (merged.some(({ cid }) => cid === one.cid) ? [] : [one]))
  const { entries, blocks, replaced } = await extended(first.entries, segments, including(first.blocks, get))
  for (const [cid, bytes] of first.blocks) if (!replaced.delete(cid)) blocks.set(cid, bytes)
  return { entries, blocks, replaced: new Map([...first.replaced, ...replaced]) }
}

/** Also finds blocks that are not stored yet. */
export function including(blocks: Extension['blocks'], get: GetEntries): GetEntries {
  return async (cid) => (blocks.has(cid) ? indexCodec.decode(blocks.get(cid)!).entries : get(cid))
}

/** Returns the CIDs of the blocks of an index. It loads no day. */
export async function blocksOf(entries: readonly Entry[], get: GetEntries): Promise<string[]> {
  const cids = entries.map(({ cid }) => cid)
  for (const { key, cid } of entries as BranchEntry[])
    if (key.length < KEY_LENGTHS.at(-1)!) cids.push(...(await blocksOf(await get(cid), get)))
  return cids
}

/** Adds segments to an index. The site and its cell both call this, so the cell knows that a new root only adds. */
export async function extended(
  years: readonly BranchEntry[],
  segments: readonly SegmentEntry[],
  get: GetEntries,
): Promise<Extension> {
  const [blocks, replaced] = [new Map<string, Uint8Array>(), new Map<string, number>()]
  async function add(before: readonly Entry[], added: readonly SegmentEntry[], depth: number): Promise<Entry[]> {
    if (depth === KEY_LENGTHS.length) return [...before, ...added]
    const branches = [...before] as BranchEntry[]
    for (const [key, group] of Map.groupBy(added, ({ firstUs }) =>
      keyOf(firstUs, 'day').slice(0, KEY_LENGTHS[depth]),
    )) {
      const at = branches.findLastIndex((branch) => branch.key === key)
      const last = at < 0 ? [] : await get(branches[at]!.cid)
      const size = indexCodec.encode({ entries: [...last] }).length
      const isReplaced = at >= 0 && last.length < FULL_ENTRIES && size < FULL_BYTES
      if (isReplaced) replaced.set(branches.splice(at, 1)[0]!.cid, size)
      const entries = await add(isReplaced ? last : [], group, depth + 1)
      branches.splice(branches.findLastIndex((branch) => branch.key <= key) + 1, 0, branchOf(key, entries, blocks))
    }
    return branches
  }
  return { entries: (await add(years, segments, 0)) as BranchEntry[], blocks, replaced }
}
