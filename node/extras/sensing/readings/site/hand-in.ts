import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { MAX_COMMIT_BYTES, MAX_COMMIT_SEGMENTS, type Answers } from '../peer-routes.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { sign } from '../../../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Calls } from '../calls.ts'
import { amendmentsIn, withoutErased, type Amendments } from '../format/amendments.ts'
import { countBefore, DAY_US, filtered, NO_READINGS, ordered, spanOf, without } from '../format/columns.ts'
import type { Columns, Summary } from '../format/columns.ts'
import { bodyOf, expiryOf, recordKey, ROOT_DOMAIN, rootCodec } from '../format/root.ts'
import type { RootBody, Terms } from '../format/root.ts'
import {
  entryOf,
  entrySizeOf,
  MAX_ENTRY_BYTES,
  mayMerge,
  partsBySeries,
  touched,
  type Marks,
} from '../format/series-entry.ts'
import { countOf, endsOf, mapped, PLAIN, tableOf, united, type Table } from '../format/table.ts'
import { cidOfBlock, committed, entriesIn, isSegment, type SegmentEntry } from '../format/tree.ts'
import type { Reader } from '../reader.ts'
import { cutIntoDays, cutIntoSegments, writeHalving, writeIfFitting, writeSegment } from '../segments.ts'
import type { SiteRecord } from '../types.ts'

/** A segment of series takes further readings while it is smaller than this. */
const SMALL = { readings: 131_072, bytes: 700_000 }
/** Merged readings expire together, so the first of them may be kept longer by this share of their time. */
const MAX_OVERTIME = 1 / 8

export interface SitePorts {
  node: NodeContext
  calls: Calls
  reader: Reader
  /** Has the holders hash some blocks. If none can be asked, this is false, and the cell must still send the segment. */
  isLost(cids: readonly string[], signal: AbortSignal): Promise<boolean>
}

interface Closed {
  table: Table
  bytes: Uint8Array
  isImported: boolean
  isRepeat: boolean
  /** The segment that this one includes and replaces. */
  tail?: SegmentEntry
}

/** Readings to hand in. */
export interface Portion {
  readings: Columns | Table
  isImported: boolean
  isUtc?: boolean
}

/** What a hand-in knows of the record when it begins. */
interface Known {
  cell: string
  record: SiteRecord | undefined
  amendments: Amendments | undefined
  nowMs: number
}

/**
 * Adds readings to this site's record, and resolves when the cell holds all of them. The site remembers nothing of its
 * record, and leaves out what the record has. So this can be repeated after any failure, and after a restore.
 *
 * @returns what the cell said before
 */
export async function handIn(
  ports: SitePorts,
  terms: Terms,
  { readings, isImported, isUtc = false }: Portion,
  signal: AbortSignal,
): Promise<Answers['head']> {
  const { cell, peerId } = ports.node.membership.self
  const { head, amendments, record: first } = await readOwnRecord(ports, terms.signal, signal)
  let record = first
  const given = mapped(tableOf(readings), ordered)
  // The cell would erase these readings, although they may be newer than the erasure.
  if (countOf(withoutErased(given, amendments?.erasures.filter(({ isPending }) => isPending) ?? [])) < countOf(given))
    throw new CodedError('E_READINGS_CHANGED', `the cell has not finished an erasure of ${terms.signal}`)
  const known = { cell, record, amendments, nowMs: head.nowMs }
  let group: Closed[] = []
  for (const { isRepeat, table } of await sortOut(ports, known, given, signal)) {
    const marks = { isImported, isRepeat, keepS: terms.keepS, expiresMs: expiryOf({ ...terms, atMs: head.nowMs }) }
    const how = { marks, isUtc, key: recordKey(terms.signal, peerId) }
    for await (const closed of segmentsOf(ports, known, table, how, signal)) {
      await setImmediate()
      if (!fitsOneCommit([...group, closed])) {
        record = await commit(ports, terms, record, group, signal)
        group = []
      }
      group.push(closed)
    }
  }
  const { hasSeries, ...signed } = terms
  const wanted = { ...record?.root, ...signed, ...(hasSeries && { v: 2 }) }
  const hasTerms = record !== undefined && isDeepStrictEqual(wanted, { ...record.root })
  if (group.length > 0 || !hasTerms) await commit(ports, terms, record, group, signal)
  return head
}

function fitsOneCommit(group: readonly Closed[]): boolean {
  const total = (sizeOf: (one: Closed) => number): number => group.reduce((sum, one) => sum + sizeOf(one), 0)
  const isSmall = total(({ bytes }) => bytes.length) <= MAX_COMMIT_BYTES
  return isSmall && group.length <= MAX_COMMIT_SEGMENTS && total(({ table }) => entrySizeOf(table)) <= MAX_ENTRY_BYTES
}

export async function readOwnRecord(
  ports: SitePorts,
  name: string,
  signal: AbortSignal,
  onTime?: (cellMs: number) => void,
) {
  const { cell } = ports.node.membership.self
  const head = await ports.calls.cell(cell, { op: 'head', signal: name }, signal)
  onTime?.(head.nowMs)
  if (head.root === null) return { head }
  const record: SiteRecord = { cid: head.root, root: await ports.reader.root(cell, head.root, signal) }
  return { head, record, amendments: await ownAmendments(ports, record, signal) }
}

async function ownAmendments({ calls, reader }: SitePorts, { cid, root }: SiteRecord, signal: AbortSignal) {
  const { cids, isStale } = await calls.cell(root.cell, { op: 'roots', signal: root.signal }, signal)
  if (!isStale && cids.includes(cid)) return undefined
  const amendments = cids[0] === undefined ? undefined : amendmentsIn(await reader.block(root.cell, cids[0], signal))
  if (!isStale && amendments?.root === cid) return amendments
  throw new CodedError('E_READINGS_CHANGED', `the cell has not confirmed the newest root of ${root.signal}`)
}

async function* segmentsOf(
  { reader }: SitePorts,
  { cell, record, amendments, nowMs }: Known,
  table: Table,
  { marks, isUtc, key }: { marks: Required<Omit<Marks, 'sinceMs'>>; isUtc: boolean; key: string },
  signal: AbortSignal,
): AsyncGenerator<Closed> {
  for (const piece of cutIntoSegments(table.get(PLAIN) ?? NO_READINGS))
    yield { ...marks, table: tableOf(piece), bytes: writeSegment(piece, key, isUtc) }
  const sealedMs = Math.max(amendments?.sealedMs ?? 0, nowMs - 1000 * marks.keepS * MAX_OVERTIME)
  const merged = new Set<string>()
  const isOpen = (entry: SegmentEntry): boolean =>
    entry.count < SMALL.readings && entry.bytes < SMALL.bytes && entry.expiresMs > nowMs && !merged.has(entry.cid)
  for (const day of cutIntoDays(mapped(table, (columns, series) => (series === PLAIN ? undefined : columns)))) {
    const fromUs = Math.floor(endsOf(day).firstUs / DAY_US) * DAY_US
    const index = { cell, entries: record?.root.entries ?? [] }
    const others = await Array.fromAsync(reader.segmentsIn(index, { fromUs, toUs: fromUs + DAY_US }, signal))
    const isAlone = ({ cid }: SegmentEntry): boolean => others.filter((one) => one.cid === cid).length === 1
    const tail = others.findLast((entry) => isOpen(entry) && mayMerge(entry, marks, sealedMs) && isAlone(entry))
    // A segment that cannot be read is left as it is.
    const before = tail && (await reader.table(cell, tail.cid, signal).catch(() => undefined))
    const both = before && mapped(united([before, day]), ordered)
    const bytes = both && writeIfFitting(both, key)
    if (bytes === undefined) for (const one of writeHalving(day, key)) yield { ...marks, ...one }
    else {
      merged.add(tail!.cid)
      yield { ...marks, table: both!, bytes, tail: tail! }
    }
  }
}

/**
 * Leaves out the readings that the cell has just shown that it can read. It sets apart as repeats those that an expired
 * or unreadable segment may have had. The same readings make the same segment, so they also repair a damaged one.
 */
async function sortOut(
  ports: SitePorts,
  { cell, record, amendments, nowMs }: Known,
  given: Table,
  signal: AbortSignal,
) {
  if (record === undefined || given.size === 0) return [{ table: given, isRepeat: false }]
  const { reader } = ports
  const index = [record.cid]
  const get = (cid: string) => (index.push(cid), reader.entries(cell, cid, signal))
  const doubtful: Map<string, Summary[]>[] = []
  let table = given
  for await (const segment of entriesIn((amendments ?? record.root).entries, spanOf(endsOf(given)), get)) {
    if (!isSegment(segment)) continue
    const shared = touched(segment, table)
    if (shared.size === 0) continue
    if (segment.expiresMs > nowMs && !(await ports.isLost([segment.cid, ...index], signal))) {
      const known = await reader.table(cell, segment.cid, signal, (series) => shared.has(series))
      table = mapped(table, (columns, series) => without(columns, known.get(series) ?? NO_READINGS))
    } else doubtful.push(partsBySeries(segment, (series) => shared.has(series)))
  }
  if (doubtful.length === 0) return [{ table, isRepeat: false }]
  function part(columns: Columns, series: string, isRepeat: boolean): Columns {
    const repeats = new Uint8Array(columns.values.length)
    for (const { fromUs, toUs } of doubtful.flatMap((parts) => parts.get(series) ?? []).map(spanOf))
      repeats.fill(1, countBefore(columns, fromUs), countBefore(columns, toUs))
    return filtered(columns, (at) => repeats[at] === Number(isRepeat))
  }
  return [false, true].map((isRepeat) => ({ table: mapped(table, (...one) => part(...one, isRepeat)), isRepeat }))
}

async function commit(
  { node: { membership, privateKey }, calls, reader }: SitePorts,
  { hasSeries, ...terms }: Terms,
  previous: SiteRecord | undefined,
  group: readonly Closed[],
  signal: AbortSignal,
): Promise<SiteRecord> {
  const { cell, peerId: site, name: siteName } = membership.self
  // A device with a wrong clock would have its readings expire at once.
  const { nowMs: atMs } = await calls.cell(cell, { op: 'head', signal: terms.signal }, signal)
  const expiresMs = expiryOf({ ...terms, atMs })
  const added = group.map((one) =>
    entryOf(one.bytes, one.table, { ...one, expiresMs, keepS: terms.keepS, sinceMs: one.tail?.sinceMs ?? atMs }),
  )
  const tails = group.flatMap(({ tail }) => tail ?? [])
  const v = hasSeries || added.some(({ series }) => series) ? 2 : (previous?.root.v ?? 1)
  const get = (cid: string) => reader.entries(cell, cid, signal)
  const { entries, blocks } = await committed(previous?.root.entries ?? [], added, tails, get)
  const who = { mesh: membership.meshId, cell, site, siteName, key: privateKey.publicKey.raw }
  const body: RootBody = { v, ...terms, ...who, previous: previous?.cid ?? null, atMs, entries }
  const root = { ...body, signature: await sign(privateKey, ROOT_DOMAIN, bodyOf(body)) }
  const rootBytes = rootCodec.encode(root)
  const segments = group.map(({ bytes, isImported, isRepeat, tail }) => ({
    bytes,
    isImported,
    isRepeat,
    ...(tail && { merges: tail.cid }),
  }))
  await calls.cell(cell, { op: 'commit', root: rootBytes, segments }, signal)
  const cid = cidOfBlock('index', rootBytes)
  for (const block of blocks.set(cid, rootBytes)) reader.remember(...block)
  return { cid, root }
}
