import { codeOf } from '../../../../protocols/shared/errors.ts'
import { roomFor, spaceAt } from '../../../base/storage/disk-room.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import type { PackEntry } from './block-index.ts'
import { areZeros, findGaps, findRecords, type PackRecord, type RecordHead } from './pack-format.ts'
import { selectLive, takeBack, weighAll, type PackKeeper } from './pack-review.ts'
import { scanHeaders } from './pack-scan.ts'
import type { Packs } from './packs.ts'
import { isSamePlace } from './row.ts'

/** A pack is rewritten when this share of it is deleted. A lower share would wear the disk for little room. */
const [USUAL_SHARE, THOROUGH_SHARE] = [1 / 4, 1 / 16]
/** With less room for content, the lower share always applies. */
const TIGHT_BYTES = 33_554_432
/** The open pack is usually not sealed for less. */
const LEAST_BYTES = 1_048_576
/** A move leaves as much free as it takes, but no more than this. */
const SPARE_BYTES = 8_388_608
const MOVED_AT_ONCE = 256

export interface ReclaimOptions {
  /** No byte of a deleted block may stay in a file. Otherwise only what is worth the writes is done. */
  isThorough: boolean
  signal?: AbortSignal | undefined
  /** Gets the bytes of each pack that is removed, and negative ones for the blocks that were moved out of it. */
  onFreed?: ((bytes: number) => void) | undefined
}

/** Returns the space of deleted blocks. The emptiest packs come first, because they make room for moving the others. */
export async function reclaimPacks(keeper: PackKeeper, { isThorough, signal, onFreed }: ReclaimOptions): Promise<void> {
  const { packs } = keeper
  if (!packs.areUsed) return
  const share = isThorough || roomFor('content', packs.files.directory) < TIGHT_BYTES ? THOROUGH_SHARE : USUAL_SHARE
  const isSparse = ({ live, dead }: PackEntry): boolean => dead >= (live + dead) * share
  const isDue = (entry: PackEntry): boolean => {
    const hasRemains = entry.dead > entry.erased
    if (isThorough) return hasRemains || isSparse(entry)
    if (!isSparse(entry) || (entry.indexed !== undefined && entry.dead < LEAST_BYTES)) return false
    return hasRemains || (entry.unread.length === 0 && canMove(packs, entry))
  }
  const due = [...packs.entries].filter(([, entry]) => isDue(entry)).sort(([, a], [, b]) => a.live - b.live)
  const failures: unknown[] = []
  for (const [pack, entry] of due) {
    signal?.throwIfAborted()
    await reclaimPack(keeper, pack, isSparse(entry), onFreed).catch((error: unknown) => {
      if (codeOf(error) === 'E_STORAGE_SYNC') throw error
      failures.push(error)
    })
  }
  if (failures.length > 0) throw storageError(failures[0], packs.files.directory, 'content.path')
}

/** The counts only choose the packs. What is removed or erased is decided by the records themselves. */
async function reclaimPack(
  keeper: PackKeeper,
  pack: number,
  isSparse: boolean,
  onFreed: ReclaimOptions['onFreed'],
): Promise<void> {
  const { packs } = keeper
  await packs.settle(pack)
  // Somebody may be copying it back, and its next review comes first.
  if (packs.hasChanged(pack)) return
  const isWanted = async ({ cid }: RecordHead): Promise<boolean> =>
    (await packs.row(cid.multihash.bytes)) !== undefined || keeper.isPinned(cid)
  const headers = packs.entries.get(pack)?.live === 0 ? await scanHeaders(packs.files, pack) : undefined
  const isGarbage = headers !== undefined && !(await Promise.all(headers.records.map(isWanted))).includes(true)
  if (isGarbage && (await packs.removeIfEmpty(pack))) return onFreed?.(headers.length)
  const { file, isWhole } = await packs.files.readAll(pack)
  const garbage = new Set<PackRecord>()
  const records = await findRecords(pack, file, [0, file.length], async (record) => {
    const matters = await isWanted(record)
    if (!matters) garbage.add(record)
    return matters
  })
  const wanted = records.filter((record) => !garbage.has(record))
  await takeBack(keeper, wanted, false)
  const kept = await selectLive(packs, wanted)
  const isEmptied = kept.length === 0 || (isSparse && canMove(packs, packs.entries.get(pack)!))
  if (isEmptied) {
    await move(keeper, [...kept])
    onFreed?.(-kept.reduce((sum, { range: [from, to] }) => sum + to - from, 0))
  }
  if (isEmptied && (isWhole || file.length === 0) && (await packs.removeIfEmpty(pack))) return onFreed?.(file.length)
  const entry = (await packs.settle(pack))!
  const live = await selectLive(packs, wanted)
  const spared = [...live.map(({ range }) => range), ...entry.unread]
  // Unless every counted block was found, one of them may lie in the bytes that are no sound record.
  const isProven = isWhole && weighAll(live) === entry.live
  const sound = records.map(({ range }) => range)
  if (!isProven) spared.push(...findGaps([0, file.length], sound))
  const remains = findGaps([0, file.length], spared).filter((gap) => !areZeros(file.subarray(...gap)))
  // A block may have got another place just now, which must be durable first.
  await packs.settle(pack)
  if (packs.hasChanged(pack)) return
  if (remains.length > 0) await packs.files.settle(pack, remains)
  await packs.settle(pack, { stamp: packs.files.stamp(pack), ...(isProven && { erased: entry.dead }) })
}

function canMove({ files }: Packs, { live }: PackEntry): boolean {
  return spaceAt(files.directory).free > live + Math.min(live, SPARE_BYTES)
}

async function move({ packs, lock }: PackKeeper, records: PackRecord[]): Promise<void> {
  const moveOne = async ({ cid, bytes, place }: PackRecord): Promise<void> => {
    const [key, row] = [cid.multihash.bytes, await packs.row(cid.multihash.bytes)]
    if (isSamePlace(row?.place, place)) await packs.commit([{ key, row, before: row, bytes }])
  }
  while (records.length > 0) {
    const some = records.splice(0, MOVED_AT_ONCE)
    await Promise.all(some.map((record) => lock([record.cid], () => moveOne(record))))
  }
}
