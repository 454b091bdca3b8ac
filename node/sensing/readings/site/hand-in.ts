import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { MAX_COMMIT_BYTES, MAX_COMMIT_SEGMENTS, type Answers } from '../../../../protocols/readings/index.ts'
import { sign } from '../../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Calls } from '../calls.ts'
import { countBefore, filtered, ordered, within, without, type Columns } from '../format/columns.ts'
import { bodyOf, expiryOf, recordKey, ROOT_DOMAIN, rootCodec, type RootBody, type Terms } from '../format/root.ts'
import { cidOfBlock, entriesIn, entryOfSegment, extended, isSegment, type SegmentEntry } from '../format/tree.ts'
import { spanOf, type Reader } from '../reader.ts'
import { cutIntoSegments, writeSegment } from '../segments.ts'
import type { SiteRecord } from '../types.ts'

export interface SitePorts {
  node: NodeContext
  calls: Calls
  reader: Reader
  /** Has the holders hash some blocks. If none can be asked, this is false, and the cell must still send the segment. */
  isLost(cids: readonly string[], signal: AbortSignal): Promise<boolean>
}

interface Closed {
  columns: Columns
  bytes: Uint8Array
  isImported: boolean
  isRepeat: boolean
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
  { columns, isImported, isUtc }: { columns: Columns; isImported: boolean; isUtc?: boolean | undefined },
  signal: AbortSignal,
): Promise<Answers['head']> {
  const { node, calls, reader } = ports
  const { cell, peerId } = node.membership.self
  const head = await calls.cell(cell, { op: 'head', signal: terms.signal }, signal)
  let record = head.root === null ? undefined : { cid: head.root, root: await reader.root(cell, head.root, signal) }
  const parts = await sortOut(ports, record, ordered(columns), head.nowMs, signal)
  let group: Closed[] = []
  for (const { isRepeat, columns: part } of parts) {
    for (const piece of cutIntoSegments(part)) {
      await setImmediate()
      const bytes = writeSegment(piece, recordKey(terms.signal, peerId), isUtc)
      const size = group.reduce((sum, one) => sum + one.bytes.length, bytes.length)
      if (group.length === MAX_COMMIT_SEGMENTS || size > MAX_COMMIT_BYTES) {
        record = await commit(ports, terms, record, group, signal)
        group = []
      }
      group.push({ columns: piece, bytes, isImported, isRepeat })
    }
  }
  const hasTerms = record !== undefined && isDeepStrictEqual({ ...record.root, ...terms }, { ...record.root })
  if (group.length > 0 || !hasTerms) await commit(ports, terms, record, group, signal)
  return head
}

/**
 * Leaves out the readings that the cell has just shown that it can read. It sets apart as repeats those that an expired
 * or unreadable segment may have had. The same readings make the same segment, so they also repair a damaged one.
 */
async function sortOut(
  ports: SitePorts,
  record: SiteRecord | undefined,
  given: Columns,
  nowMs: number,
  signal: AbortSignal,
) {
  if (record === undefined || given.values.length === 0) return [{ columns: given, isRepeat: false }]
  const [{ reader }, { root }] = [ports, record]
  const index = [record.cid]
  const get = (cid: string) => (index.push(cid), reader.entries(root.cell, cid, signal))
  const doubtful: SegmentEntry[] = []
  let columns = given
  for await (const segment of entriesIn(root.entries, spanOf(given), get)) {
    if (!isSegment(segment)) continue
    if (within(columns, { fromUs: segment.firstUs, toUs: segment.lastUs + 1 }).values.length === 0) continue
    if (segment.expiresMs > nowMs && !(await ports.isLost([segment.cid, ...index], signal)))
      columns = without(columns, await reader.segment(root.cell, segment.cid, signal))
    else doubtful.push(segment)
  }
  const repeats = new Uint8Array(columns.values.length)
  for (const { firstUs, lastUs } of doubtful)
    repeats.fill(1, countBefore(columns, firstUs), countBefore(columns, lastUs + 1))
  return [false, true].map((isRepeat) => ({
    columns: filtered(columns, (at) => repeats[at] === Number(isRepeat)),
    isRepeat,
  }))
}

async function commit(
  { node: { membership, privateKey }, calls, reader }: SitePorts,
  terms: Terms,
  previous: SiteRecord | undefined,
  group: readonly Closed[],
  signal: AbortSignal,
): Promise<SiteRecord> {
  const { cell, peerId: site, name: siteName } = membership.self
  // A device with a wrong clock would have its readings expire at once.
  const { nowMs: atMs } = await calls.cell(cell, { op: 'head', signal: terms.signal }, signal)
  const expiresMs = expiryOf({ ...terms, atMs })
  const added = group.map((one) => entryOfSegment(one.bytes, one.columns, { ...one, expiresMs }))
  const get = (cid: string) => reader.entries(cell, cid, signal)
  const { entries, blocks } = await extended(previous?.root.entries ?? [], added, get)
  const who = { mesh: membership.meshId, cell, site, siteName, key: privateKey.publicKey.raw }
  const body: RootBody = { v: 1, ...terms, ...who, previous: previous?.cid ?? null, atMs, entries }
  const root = { ...body, signature: await sign(privateKey, ROOT_DOMAIN, bodyOf(body)) }
  const rootBytes = rootCodec.encode(root)
  const segments = group.map(({ bytes, isImported, isRepeat }) => ({ bytes, isImported, isRepeat }))
  await calls.cell(cell, { op: 'commit', root: rootBytes, segments }, signal)
  const cid = cidOfBlock('index', rootBytes)
  for (const block of blocks.set(cid, rootBytes)) reader.remember(...block)
  return { cid, root }
}
