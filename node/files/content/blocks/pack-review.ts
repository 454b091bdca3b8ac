import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { PackEntry, Stamp } from './block-index.ts'
import { isPaged } from './large-records.ts'
import { findGaps, findRecords, type PackRecord, type RecordHead } from './pack-format.ts'
import { scanHeaders } from './pack-scan.ts'
import { weigh, type Packs } from './packs.ts'
import { isSamePlace, type Row } from './row.ts'

const TAKEN_AT_ONCE = 256

/** What a review or a collection needs of the store. */
export interface PackKeeper {
  packs: Packs
  /** Runs a task while nobody else changes these blocks. */
  lock(cids: CID[], task: () => Promise<void>): Promise<void>
  isPinned(cid: CID): Promise<boolean>
  /** Reads the copy to which a row points, and compares it with these bytes. */
  isStoredAs(cid: CID, row: Row, bytes: Uint8Array): Promise<boolean>
  /** Reads every block that the index expects in these packs, and reports those that are lost. */
  findLosses(packs: ReadonlySet<number>, signal: AbortSignal): Promise<void>
  onReturned(cid: CID): void
}

/**
 * Brings the index into line with the bytes of some packs. Blocks that have returned get their rows, and lost blocks
 * lose theirs. The new stamps are recorded last, so that the next start repeats a review that was interrupted.
 */
export async function reviewPacks(keeper: PackKeeper, chosen: readonly number[], signal: AbortSignal): Promise<void> {
  const { packs } = keeper
  const reviews: Review[] = []
  for (const pack of chosen) {
    signal.throwIfAborted()
    reviews.push(await reviewPack(keeper, pack))
  }
  const lacking = new Set(reviews.filter(({ isLacking }) => isLacking).map(({ pack }) => pack))
  if (lacking.size > 0) await keeper.findLosses(lacking, signal)
  for (const { pack, isLacking, paddingBytes, fields } of reviews) {
    const dead = Math.max(0, (fields.stamp[0] ?? 0) - paddingBytes - packs.entries.get(pack)!.live)
    const erased = Math.min(fields.erased, dead)
    await packs.settle(pack, { ...fields, dead, erased, ...(isLacking && { hasLost: true }) })
  }
}

interface Review {
  pack: number
  /** The index counts blocks that were not found. */
  isLacking: boolean
  paddingBytes: number
  fields: Pick<PackEntry, 'unread' | 'erased'> & { stamp: Stamp }
}

async function reviewPack(keeper: PackKeeper, pack: number): Promise<Review> {
  const { packs } = keeper
  const entry = (await packs.settle(pack, { indexed: undefined }))!
  const [stamp, hasChanged] = [packs.files.stamp(pack), packs.hasChanged(pack)]
  // A store that was copied has new times throughout. Reads and the scrub find damage inside a large block.
  const heads = entry.hasLost || entry.unread.length > 0 ? undefined : (await scanHeaders(packs.files, pack))?.records
  if (heads && weighAll(heads) === entry.live && (await selectLive(packs, heads)).length === heads.length)
    return { pack, isLacking: false, paddingBytes: paddingOf(heads), fields: { stamp, unread: [], erased: 0 } }
  const { file, isWhole } = await packs.files.readAll(pack)
  const records = await findRecords(pack, file, [0, file.length])
  // Otherwise the index has seen all these records, so one without a row was deleted.
  const mayBeNew = entry.hasLost === true || entry.unread.length > 0 || (entry.stamp?.[0] ?? 0) < file.length
  await takeBack(keeper, records, mayBeNew && hasChanged)
  // A deletion in between can only make the pack look lacking, which costs a needless search.
  const counted = packs.entries.get(pack)!.live
  const live = await selectLive(packs, records)
  const [isLacking, paddingBytes] = [weighAll(live) !== counted, paddingOf(live)]
  const sound = records.map(({ range }) => range)
  const unread = isWhole ? [] : findGaps([0, file.length], sound)
  return { pack, isLacking, paddingBytes, fields: { stamp, unread, erased: hasChanged ? 0 : entry.erased } }
}

/**
 * Points the index to those records of one pack whose blocks have no sound copy in the store.
 *
 * @param takesUnpinned - whether a block that has neither a row nor a pin is taken too
 */
export async function takeBack(keeper: PackKeeper, records: PackRecord[], takesUnpinned: boolean): Promise<void> {
  const { packs } = keeper
  const isLacked = async ({ cid, bytes, place }: PackRecord, row: Row | undefined): Promise<boolean> =>
    row === undefined
      ? takesUnpinned || keeper.isPinned(cid)
      : !isSamePlace(row.place, place) && !(await keeper.isStoredAs(cid, row, bytes))
  const distinct = [...new Map(records.map((record) => [keyOf(record.cid.multihash.bytes), record])).values()]
  while (distinct.length > 0) {
    const some = distinct.splice(0, TAKEN_AT_ONCE)
    const cids = some.map(({ cid }) => cid)
    await keeper.lock(cids, async () => {
      const changes = []
      for (const record of some) {
        const { cid, bytes, place } = record
        const [key, before] = [cid.multihash.bytes, await packs.row(cid.multihash.bytes)]
        const row = { bytes: bytes.length, packed: true, codecs: before?.codecs ?? [cid.code], place }
        if (await isLacked(record, before)) changes.push({ cid, key, row, before })
      }
      if (changes.length === 0) return
      // A copy that somebody has just made may be only in the kernel's cache.
      await packs.files.settle(some[0]!.place.pack)
      await packs.commit(changes)
      for (const { cid } of changes) keeper.onReturned(cid)
    })
  }
}

export async function selectLive<Head extends RecordHead>(packs: Packs, records: readonly Head[]): Promise<Head[]> {
  const rows = await Promise.all(records.map(({ cid }) => packs.row(cid.multihash.bytes)))
  return records.filter(({ place }, at) => isSamePlace(rows[at]?.place, place))
}

export function weighAll(records: readonly RecordHead[]): number {
  return records.reduce((sum, { size }) => sum + weigh(size), 0)
}

function paddingOf(records: readonly RecordHead[]): number {
  const paged = records.filter(({ place, size }) => isPaged(place, size))
  return paged.reduce((sum, { range: [from, to] }) => sum + to - from, 0) - weighAll(paged)
}
