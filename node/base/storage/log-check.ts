import { ByteReader } from './byte-reader.ts'
import { crc32c, storedCrc } from './crc32c.ts'

/**
 * LevelDB's write-ahead log and its manifest (its own document log_format): blocks of 32 KiB, fragments of
 * `crc32c(4, masked) length(2) type(1) data`, all little-endian; a record is one fragment of type FULL, or FIRST,
 * MIDDLE…, LAST.
 *
 * On opening, LevelDB skips damaged records silently, and with them writes that were acknowledged. Damage at the end is
 * what a power cut leaves of the record being written then; damage with the start of a later record behind it is lost
 * data.
 */
const BLOCK = 32_768
const HEADER = 7
const FULL = 1
const FIRST = 2
const LAST = 4
const BATCH_HEADER = 12
const PUT = 1

export interface LogFile {
  /** The intact records, including those after any damage. */
  records: Buffer[]
  /** The offset of the first damage that a later record follows. */
  damagedAt: number | undefined
  /** Whether the file ends in bytes that are not a fragment. */
  isTorn: boolean
}

export function readLog(log: Buffer): LogFile {
  const file: LogFile = { records: [], damagedAt: undefined, isTorn: false }
  let damaged: number | undefined
  let parts: Buffer[] | undefined
  let at = 0
  while (at + HEADER <= log.length) {
    const room = BLOCK - (at % BLOCK)
    if (room < HEADER) {
      at += room
      continue
    }
    const length = fragmentLength(log, at, room)
    if (length === undefined) {
      damaged ??= at
      parts = undefined
      // The length may be what is damaged: the next fragment can begin at any byte.
      at++
      continue
    }
    const type = log[at + 6]
    if (type === FULL || type === FIRST) [parts, file.damagedAt] = [[], damaged]
    parts?.push(log.subarray(at + HEADER, at + length))
    if (parts !== undefined && (type === FULL || type === LAST)) {
      file.records.push(parts.length === 1 ? parts[0]! : Buffer.concat(parts))
      parts = undefined
    }
    at += length
  }
  return { ...file, isTorn: damaged !== undefined || at < log.length }
}

/** LevelDB numbers every put and delete. @returns the number of the first one in a record of the write-ahead log */
export const firstSequenceOf = (batch: Buffer): number =>
  batch.length < BATCH_HEADER ? 0 : Number(batch.readBigUInt64LE(0))

export function lastSequenceOf(batch: Buffer): number {
  return batch.length < BATCH_HEADER ? 0 : firstSequenceOf(batch) + batch.readUInt32LE(8) - 1
}

/** The keys and values that a record of the write-ahead log puts. */
export function* putsOf(batch: Buffer): Generator<[key: Buffer, value: Buffer]> {
  const reader = new ByteReader(batch.subarray(BATCH_HEADER))
  while (!reader.isDone) {
    const [type, key] = [reader.byte(), reader.string()]
    if (type === PUT) yield [key, reader.string()]
  }
}

/** @returns the length, with its header, of an intact fragment at `at`; undefined when there is none */
function fragmentLength(log: Buffer, at: number, room: number): number | undefined {
  const type = log[at + 6] ?? 0
  const end = at + HEADER + log.readUInt16LE(at + 4)
  if (type < FULL || type > LAST || end > at + room || end > log.length) return undefined
  return storedCrc(log, at) === crc32c(log, at + 6, end) ? end - at : undefined
}
