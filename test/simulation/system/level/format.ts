/** Writes the files of LevelDB, as its documents log_format and table_format describe them, without compression. */
import { ByteReader } from '../../../../node/base/storage/byte-reader.ts'
import { crc32c } from '../../../../node/base/storage/crc32c.ts'

const LOG = { blockBytes: 32_768, headerBytes: 7, full: 1, first: 2, middle: 3, last: 4 }
const TABLE = { blockBytes: 4096, handlesBytes: 40, magic: Buffer.from('57fb808b247547db', 'hex') }
const TAG = { comparator: 1, log: 2, nextFile: 3, sequence: 4, added: 7 }
const BATCH_HEADER_BYTES = 12
const [DELETE, PUT] = [0, 1]

/** A key is a string of bytes in Latin-1, which JavaScript orders as LevelDB does. */
export interface Row {
  key: string
  value: Buffer
}

/** A write without a value is a deletion. */
export interface Write {
  key: string
  value?: Buffer | undefined
}

function varints(...numbers: number[]): Buffer {
  const bytes: number[] = []
  for (let rest of numbers) {
    for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 + (rest % 128))
    bytes.push(rest)
  }
  return Buffer.from(bytes)
}

const withLength = (bytes: Buffer): Buffer[] => [varints(bytes.length), bytes]
/** A table holds one version of each key, so all can have the sequence number 0. */
const tableKey = ({ key }: Row): Buffer => Buffer.from(`${key}\x01\0\0\0\0\0\0\0`, 'latin1')

function checksum(first: Buffer, second: Buffer): Buffer {
  const crc = crc32c(second, 0, second.length, crc32c(first, 0, first.length))
  const masked = Buffer.allocUnsafe(4)
  masked.writeUInt32LE((((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0)
  return masked
}

/** @param offset - the size of the log so far */
export function encodeRecord(record: Buffer, offset: number): Buffer {
  const parts: Buffer[] = []
  let room = LOG.blockBytes - (offset % LOG.blockBytes)
  if (room < LOG.headerBytes) {
    parts.push(Buffer.alloc(room))
    room = LOG.blockBytes
  }
  for (let rest = record, isFirst = true; rest.length > 0; room = LOG.blockBytes, isFirst = false) {
    const data = rest.subarray(0, room - LOG.headerBytes)
    rest = rest.subarray(data.length)
    const [ending, continued] = isFirst ? [LOG.full, LOG.first] : [LOG.last, LOG.middle]
    const header = Buffer.from([data.length & 0xff, data.length >> 8, rest.length === 0 ? ending : continued])
    parts.push(checksum(header.subarray(2), data), header, data)
  }
  return Buffer.concat(parts)
}

export function encodeBatch(writes: Write[], firstSequence: number): Buffer {
  const header = Buffer.allocUnsafe(BATCH_HEADER_BYTES)
  header.writeBigUInt64LE(BigInt(firstSequence))
  header.writeUInt32LE(writes.length, 8)
  const parts: Buffer[] = [header]
  for (const { key, value } of writes) {
    parts.push(varints(value === undefined ? DELETE : PUT, key.length), Buffer.from(key, 'latin1'))
    if (value !== undefined) parts.push(...withLength(value))
  }
  return Buffer.concat(parts)
}

export function* decodeBatch(batch: Buffer): Generator<Write> {
  const reader = new ByteReader(batch.subarray(BATCH_HEADER_BYTES))
  while (!reader.isDone) {
    const type = reader.byte()
    yield { key: reader.string().toString('latin1'), value: type === PUT ? reader.string() : undefined }
  }
}

export function encodeTable(rows: Row[]): Buffer {
  const parts: Buffer[] = []
  let offset = 0
  const entry = (key: Buffer, value: Buffer): Buffer[] => [varints(0, key.length, value.length), key, value]
  /** Each block has one restart point, at its beginning. @returns its handle */
  const addBlock = (entries: Buffer[]): Buffer => {
    const [block, compression] = [Buffer.concat([...entries, Buffer.of(0, 0, 0, 0, 1, 0, 0, 0)]), Buffer.of(0)]
    const handle = varints(offset, block.length)
    parts.push(block, compression, checksum(block, compression))
    offset += block.length + 5
    return handle
  }
  const [index, entries]: [Buffer[], Buffer[]] = [[], []]
  let gatheredBytes = 0
  for (const row of rows) {
    entries.push(...entry(tableKey(row), row.value))
    gatheredBytes += row.key.length + row.value.length
    if (gatheredBytes < TABLE.blockBytes && row !== rows.at(-1)) continue
    index.push(...entry(tableKey(row), addBlock(entries.splice(0))))
    gatheredBytes = 0
  }
  const handles = Buffer.concat([addBlock([]), addBlock(index)], TABLE.handlesBytes)
  return Buffer.concat([...parts, handles, TABLE.magic])
}

interface Version {
  /** The highest number of any file. */
  logNumber: number
  sequence: number
  table: { number: number; bytes: number; rows: Row[] }
}

export function encodeManifest({ logNumber, sequence, table: { number, bytes, rows } }: Version): Buffer {
  const parts = [varints(TAG.comparator), ...withLength(Buffer.from('leveldb.BytewiseComparator'))]
  parts.push(varints(TAG.log, logNumber, TAG.nextFile, logNumber + 1, TAG.sequence, sequence))
  if (rows.length > 0)
    parts.push(varints(TAG.added, 1, number, bytes), ...[rows[0]!, rows.at(-1)!].map(tableKey).flatMap(withLength))
  return encodeRecord(Buffer.concat(parts), 0)
}
