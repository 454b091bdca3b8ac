import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Member } from '../../../../../protocols/admission/index.ts'
import type { RequestOf } from '../peer-routes.ts'
import { elsewhere, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { requireRight } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { records, type AgreedRecord } from '../commands.ts'
import type { Amendments } from '../format/amendments.ts'
import { NO_READINGS, spanOf, without } from '../format/columns.ts'
import { expiryOf, recordKey, type Root } from '../format/root.ts'
import { entryOf, entrySizeOf, MAX_ENTRY_BYTES, mayMerge } from '../format/series-entry.ts'
import { endsOf, mapped, PLAIN, type Table } from '../format/table.ts'
import { cidOfBlock, committed, keyOf, type SegmentEntry } from '../format/tree.ts'
import { readTable } from '../segments.ts'
import { checkedRoot } from '../signed-root.ts'
import { bytesOf, keysOfSite, usedBy } from './allowance.ts'
import { apply, changeOf, type CellPorts, type Edit } from './change.ts'

/** A site takes the time from its cell just before it signs. */
const MAX_SKEW_MS = 120_000
const MAX_SIGNALS_OF_SITE = 256

/**
 * Checks that a site's new root only adds to its record. Resolves when two members have the blocks, and the cell agrees.
 *
 * @returns the key of the record, and the blocks that it no longer has
 */
export async function commit(ports: CellPorts, request: RequestOf<'commit'>, site: Member, signal: AbortSignal) {
  const { node } = ports
  const cell = node.cellState!
  const root = checkedRoot(request.root, node.membership.meshId, node.membership.self.cell)
  checkAuthor(node, root, site)
  await cell.read()
  const key = recordKey(root.signal, root.site)
  const before = records.get(cell.tree, key)
  if (before?.root === cidOfBlock('index', request.root)) return { key, released: [] }
  if ((before?.root ?? null) !== root.previous)
    throw new CodedError('E_READINGS_CHANGED', `the root does not follow the newest root of ${root.signal}`)
  const change = await changeOf(ports, await editOf(ports, request, { root, before }, signal), signal)
  checkRoom(ports, site, before, change.record)
  await apply(ports, change, signal)
  return { key, released: change.released }
}

function checkAuthor({ clock, membership }: NodeContext, root: Root, site: Member): void {
  // A site may not have learned yet that it was renamed.
  if (root.site !== site.peerId || ![site.name, membership.certifiedNameOf(site.peerId)].includes(root.siteName))
    throw new CodedError('E_FORBIDDEN', 'a site can hand in only its own readings, under its own name')
  requireRight(site.allow, ['signal.keep'], root.signal)
  if (root.hosts.length > 0) requireRight(site.allow, ['pin.host'])
  if (root.hosts.includes(root.cell)) throw invalid('its own cell cannot be its host')
  if (Math.abs(root.atMs - clock.latest()) > MAX_SKEW_MS) throw invalid('its time differs from the cell’s time')
}

async function editOf(
  ports: CellPorts,
  { root: rootBytes, segments }: RequestOf<'commit'>,
  { root, before }: Pick<Edit, 'root' | 'before'>,
  signal: AbortSignal,
): Promise<Edit> {
  const { reader } = ports
  const previous = before && (await reader.root(root.cell, before.root, signal))
  const amended = await reader.amendments(root.cell, before?.amendments, signal)
  if (root.v < (previous?.v ?? 1)) throw invalid('its version is older than that of the root before')
  const [added, removed]: [Edit['added'], SegmentEntry[]] = [[], []]
  // The room of a merged segment is given back once for each time that it is named.
  const merged = segments.flatMap(({ merges }) => merges ?? [])
  if (new Set(merged).size < merged.length) throw invalid('it merges a segment twice')
  let entryBytes = 0
  for (const { bytes, merges, ...given } of segments) {
    await setImmediate()
    const [table, marks] = [readTable(bytes), { ...given, expiresMs: expiryOf(root), keepS: root.keepS }]
    if (root.v === 1 && !table.has(PLAIN)) throw invalid('its version has no series')
    if ((entryBytes += entrySizeOf(table)) > MAX_ENTRY_BYTES) throw invalid('its segments have too many series')
    const merging = { root, years: previous?.entries ?? [], amended, table, marks }
    const tail = merges === undefined ? undefined : await mergedTail(ports, merges, merging, signal)
    const entry = entryOf(bytes, table, { ...marks, sinceMs: tail?.sinceMs ?? root.atMs })
    if (keyOf(entry.firstUs, 'month') !== keyOf(entry.lastUs, 'month')) throw invalid('a segment spans two months')
    added.push({ entry, bytes })
    if (tail !== undefined) removed.push(tail)
  }
  const entries = added.map(({ entry }) => entry)
  const extend = (years: Root['entries']) =>
    committed(years, entries, removed, (cid) => reader.entries(root.cell, cid, signal))
  const [own, other] = [await extend(previous?.entries ?? []), amended && (await extend(amended.entries))]
  if (!isDeepStrictEqual(own.entries, root.entries))
    throw invalid('it changes the previous root in other ways than by adding its segments')
  const amendments = other && { ...amended!, entries: other.entries }
  return { before, root, rootBytes, amendments, indexes: other ? [own, other] : [own], added, removed }
}

interface Merging {
  root: Root
  years: Root['entries']
  amended: Amendments | undefined
  table: Table
  marks: Parameters<typeof mayMerge>[1]
}

/** Returns the entry of a segment that a new one may replace, because that has all of its readings. */
async function mergedTail({ reader }: CellPorts, cid: string, merging: Merging, signal: AbortSignal) {
  const { root, years, amended, table, marks } = merging
  let tail: SegmentEntry | undefined
  for await (const entry of reader.segmentsIn({ cell: root.cell, entries: years }, spanOf(endsOf(table)), signal)) {
    if (entry.cid !== cid) continue
    if (entry.expiresMs <= root.atMs || !mayMerge(entry, marks, amended?.sealedMs))
      throw new CodedError('E_READINGS_CHANGED', `a segment of ${root.signal} can no longer be merged`)
    tail = entry
  }
  if (tail === undefined) throw invalid('it merges a segment that the record does not have')
  const known = await reader.table(root.cell, cid, signal)
  if (mapped(known, (columns, series) => without(columns, table.get(series) ?? NO_READINGS)).size === 0) return tail
  throw invalid('a merged segment lacks readings')
}

function checkRoom(
  { node, allowanceOf }: CellPorts,
  site: Member,
  before: AgreedRecord | undefined,
  after: AgreedRecord,
) {
  const [{ tree }, nowMs, allowed] = [node.cellState!, node.clock.earliest(), allowanceOf(site)]
  if (before === undefined && keysOfSite(tree, site.peerId).length >= MAX_SIGNALS_OF_SITE)
    throw new CodedError(
      'E_READINGS_FULL',
      `the cell already keeps ${MAX_SIGNALS_OF_SITE} signals of ${site.name}, which is the limit`,
      {
        hint: suggest`remove the readings of one with ${elsewhere('signal forget')} on a full node`,
      },
    )
  const growth = bytesOf(after, nowMs) - (before === undefined ? 0 : bytesOf(before, nowMs))
  if (allowed !== null && growth > 0 && usedBy(tree, site.peerId, nowMs) + growth > allowed)
    throw new CodedError(
      'E_READINGS_FULL',
      `the readings of ${site.name} have used its allowance of ${allowed} bytes`,
      {
        hint: 'raise readings.allowance_bytes on the full nodes, or wait until older readings expire',
      },
    )
}

function invalid(why: string): CodedError {
  return new CodedError('E_READINGS_INVALID', `the cell refuses the root: ${why}`)
}
