// A pack is a series of records. Each has a marker (4 bytes), a checksum (4), the lengths of the block (3) and of its
// CID (1), the CID and the block. Zeros lie where records were erased. A large record is padded (large-records.ts).
import { setImmediate as nextTurn } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { PAGE_BYTES } from '../../../base/host/block-buffers.ts'
import { matches } from './hashes.ts'
import { inPages, isPaged } from './large-records.ts'
import type { Place } from './row.ts'

const MARKER = Buffer.from('\xf7kp1', 'latin1')
const FIXED_BYTES = 12
const HASHED_IN_A_TURN = { records: 32, bytes: 2_097_152 }

export type Range = readonly [from: number, to: number]

export interface RecordHead {
  cid: CID
  size: number
  place: Place
  /** Includes the header, and the padding of a large record. */
  range: Range
}

export interface PackRecord extends RecordHead {
  bytes: Uint8Array
}

/** @param room - the header lies at the end of so many bytes from `start`, and without this at `start` itself */
export function encodeHeader(codec: number, multihash: Uint8Array, size: number, start: Place, room?: number): Buffer {
  const cid = CID.createV1(codec, Digest.decode(multihash)).bytes
  const header = Buffer.allocUnsafe(FIXED_BYTES + cid.length)
  header.set(MARKER)
  header.writeUIntBE(size, 8, 3)
  header.writeUInt8(cid.length, 11)
  header.set(cid, FIXED_BYTES)
  const offset = start.offset + (room ?? header.length) - header.length
  header.writeUInt32BE(sumHeader(header, { pack: start.pack, offset }), 4)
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
  let hashedBytes = 0
  for (let at = from; (at = part.indexOf(MARKER, at)) >= 0;) {
    const record = decodeRecord(pack, part, at)
    const isSound =
      record !== undefined &&
      (record.hasSum || isRenamed) &&
      ((record.hasSum && (await matters?.(record)) === false) || (await matchesHash(record)))
    at = isSound ? record.place.offset + record.bytes.length : at + 1
    if (isSound) records.push(record)
    hashedBytes += Math.max(record?.size ?? 0, HASHED_IN_A_TURN.bytes / HASHED_IN_A_TURN.records)
    if (hashedBytes >= HASHED_IN_A_TURN.bytes) await nextTurn().then(() => (hashedBytes = 0))
  }
  return records
}

/** A pack that was put back under another number has other sums. Its first record shows that, unless it is damaged. */
function hasOtherSums(pack: number, file: Buffer): boolean {
  const first = decodeRecord(pack, file, file.indexOf(MARKER))
  if (first?.hasSum === false && areZeros(file.subarray(0, first.range[0]))) return true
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
  const head = decodeHeader(file, at, { pack, offset: at })
  return head && { ...head, bytes: file.subarray(head.place.offset, head.place.offset + head.size) }
}

/** @returns undefined unless the page that was read at `start` belongs to a large record */
export function decodeHeaderPage(page: Buffer, { pack, offset }: Place): RecordHead | undefined {
  const at = page.lastIndexOf(MARKER)
  const head = decodeHeader(page, at, { pack, offset: offset + at })
  return head?.hasSum && head.range[0] === offset && isPaged(head.place, head.size) ? head : undefined
}

/** @param start - where `bytes[at]` lies in its pack */
function decodeHeader(bytes: Buffer, at: number, start: Place): (RecordHead & { hasSum: boolean }) | undefined {
  try {
    const header = bytes.subarray(at, at + FIXED_BYTES + bytes.readUInt8(at + 11))
    const hasSum = header.readUInt32BE(4) === sumHeader(header, start)
    const [cid, size] = [CID.decode(Uint8Array.from(header.subarray(FIXED_BYTES))), header.readUIntBE(8, 3)]
    const place = { pack: start.pack, offset: start.offset + header.length }
    const range: Range = isPaged(place, size)
      ? [place.offset - PAGE_BYTES, place.offset + inPages(size)]
      : [start.offset, place.offset + size]
    return { cid, size, hasSum, place, range }
  } catch {
    return undefined
  }
}

/** Each byte equals the next one, which the system compares far faster than a loop could. */
export const areZeros = (bytes: Buffer): boolean => !bytes[0] && bytes.subarray(1).equals(bytes.subarray(0, -1))

/** Returns the parts of a range that none of the others covers. */
export function findGaps([from, to]: Range, covered: readonly Range[]): Range[] {
  const gaps: Range[] = []
  for (const [start, end] of [...covered.toSorted((a, b) => a[0] - b[0]), [to, to] as const]) {
    if (from < Math.min(start, to)) gaps.push([from, Math.min(start, to)])
    from = Math.max(from, end)
  }
  return gaps
}
