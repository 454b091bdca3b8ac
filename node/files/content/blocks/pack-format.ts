// A pack is a series of records. Each has a marker (4 bytes), a checksum (4), the lengths of the block (3) and of its
// CID (1), the CID and the block. Zeros lie where records were erased.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { matches } from './hashes.ts'
import type { Place } from './row.ts'

const MARKER = Buffer.from('\xf7kp1', 'latin1')
const FIXED_BYTES = 12
const HASHED_IN_A_TURN = 32

export type Range = readonly [from: number, to: number]

export interface PackRecord {
  cid: CID
  bytes: Uint8Array
  place: Place
  /** Includes the header. */
  range: Range
}

/** @param start - where the header will lie */
export function encodeHeader(codec: number, multihash: Uint8Array, length: number, start: Place): Buffer {
  const cid = CID.createV1(codec, Digest.decode(multihash)).bytes
  const header = Buffer.allocUnsafe(FIXED_BYTES + cid.length)
  header.set(MARKER)
  header.writeUIntBE(length, 8, 3)
  header.writeUInt8(cid.length, 11)
  header.set(cid, FIXED_BYTES)
  header.writeUInt32BE(sumHeader(header, start), 4)
  return header
}

/** The sum includes the place, so that a pack which somebody has added as content is not taken for records. */
function sumHeader(header: Buffer, { pack, offset }: Place): number {
  return crc32(header.subarray(8), crc32(`${pack}/${offset}`))
}

/**
 * Finds the records whose blocks match their hashes, also behind damage.
 *
 * @param matters - the block of a record that does not matter is not hashed
 */
export async function findRecords(
  pack: number,
  file: Buffer,
  [from, to]: Range,
  matters?: (record: PackRecord) => Promise<boolean>,
): Promise<PackRecord[]> {
  const [records, part] = [[] as PackRecord[], file.subarray(0, to)]
  const isRenamed = hasOtherSums(pack, file)
  for (let at = from; (at = part.indexOf(MARKER, at)) >= 0;) {
    const record = decodeRecord(pack, part, at)
    const isSound =
      record !== undefined &&
      (record.hasSum || isRenamed) &&
      ((record.hasSum && (await matters?.(record)) === false) || (await matchesHash(record)))
    at = isSound ? record.range[1] : at + 1
    if (isSound && records.push(record) % HASHED_IN_A_TURN === 0) await nextTurn()
  }
  return records
}

/** A pack that was put back under another number has other sums. Its first record shows that, unless it is damaged. */
function hasOtherSums(pack: number, file: Buffer): boolean {
  const first = decodeRecord(pack, file, file.indexOf(MARKER))
  if (first?.hasSum === false && !file.subarray(0, first.range[0]).some(Boolean)) return true
  for (let at = 0; (at = file.indexOf(MARKER, at)) >= 0; at += 1) if (decodeRecord(pack, file, at)?.hasSum) return false
  return true
}

async function matchesHash({ cid, bytes }: PackRecord): Promise<boolean> {
  try {
    return await matches(cid, bytes)
  } catch {
    return false
  }
}

function decodeRecord(pack: number, file: Buffer, at: number): (PackRecord & { hasSum: boolean }) | undefined {
  try {
    const offset = at + FIXED_BYTES + file.readUInt8(at + 11)
    const header = file.subarray(at, offset)
    const hasSum = header.readUInt32BE(4) === sumHeader(header, { pack, offset: at })
    const cid = CID.decode(Uint8Array.from(header.subarray(FIXED_BYTES)))
    const bytes = file.subarray(offset, offset + header.readUIntBE(8, 3))
    return { cid, bytes, hasSum, place: { pack, offset }, range: [at, offset + bytes.length] }
  } catch {
    return undefined
  }
}

/** Returns the parts of a range that none of the others covers. */
export function findGaps([from, to]: Range, covered: readonly Range[]): Range[] {
  const gaps: Range[] = []
  for (const [start, end] of [...covered.toSorted((a, b) => a[0] - b[0]), [to, to] as const]) {
    if (from < Math.min(start, to)) gaps.push([from, Math.min(start, to)])
    from = Math.max(from, end)
  }
  return gaps
}
