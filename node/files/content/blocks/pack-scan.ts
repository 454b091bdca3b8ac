import { PAGE_BYTES } from '../../../base/host/block-buffers.ts'
import type { PackFiles } from './pack-files.ts'
import { decodeHeaderPage, findGaps, findRecords, type RecordHead, type Range } from './pack-format.ts'

export interface Scan {
  records: RecordHead[]
  /** The parts of the ranges that hold no sound record. */
  gaps: Range[]
  length: number
  /** No read has failed. */
  isWhole: boolean
}

/** Reads a pack, and finds the sound records in some ranges of it. */
export async function scanPack(files: PackFiles, pack: number, ranges: readonly Range[]): Promise<Scan> {
  const { file, isWhole } = await files.readAll(pack)
  const records = (await Promise.all(ranges.map((range) => findRecords(pack, file, range)))).flat()
  const found = records.map(({ range }) => range)
  return { records, gaps: ranges.flatMap((range) => findGaps(range, found)), length: file.length, isWhole }
}

/**
 * Reads only the headers of a pack of large blocks, which are less than a hundredth of it. The blocks are not checked.
 *
 * @returns undefined unless the pack is an unbroken series of such records
 */
export async function scanHeaders(files: PackFiles, pack: number): Promise<Scan | undefined> {
  const [length, records] = [files.stat(pack)?.size ?? 0, [] as RecordHead[]]
  for (let offset = 0; offset < length; offset = records.at(-1)!.range[1]) {
    const page = await files.read({ pack, offset }, PAGE_BYTES).catch(() => null)
    const record = page && decodeHeaderPage(page as Buffer, { pack, offset })
    if (!record) return undefined
    records.push(record)
  }
  return records.at(-1)?.range[1] === length ? { records, gaps: [], length, isWhole: true } : undefined
}
