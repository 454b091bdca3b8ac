import { ByteReader } from './byte-reader.ts'
import { crc32c, storedCrc } from './crc32c.ts'

/**
 * LevelDB's table (its own document table_format): data blocks, an index of them, and a footer that says where the index
 * is. A compression byte and a CRC follow each block. LevelDB's binding never compares these CRCs, and a block of zeros
 * reads as a block without keys.
 */
const FOOTER = 48
const MAGIC = 0xdb4775248b80fb57n
const TRAILER = 5
const SNAPPY = 1
/** Each key ends in its type and its sequence number. */
const KEY_SUFFIX = 8
const PUT = 1
/** No valid block is near this size, but a damaged length may be. */
const MAX_BLOCK_BYTES = 67_108_864

interface Block {
  offset: number
  size: number
}

/** Whether the footer, the index and every data block match their checksums. */
export function isWholeTable(table: Buffer): boolean {
  return indexedBlocks(table)?.every((block) => isSound(table, block)) ?? false
}

/** Whether a whole table has this first and this last key. */
export function hasBounds(table: Buffer, [first, last]: [Buffer, Buffer]): boolean {
  const blocks = indexedBlocks(table)!
  const keyAt = (end: number) => [...entriesOf(contentOf(table, blocks.at(end)!))].at(end)![0]
  return first.equals(keyAt(0)) && last.equals(keyAt(-1))
}

/** The keys and values that can still be read from a damaged table. Nothing vouches for them: the caller checks each. */
export function* readablePuts(table: Buffer): Generator<[key: Buffer, value: Buffer]> {
  for (const block of indexedBlocks(table) ?? scannedBlocks(table)) {
    try {
      for (const [key, value] of entriesOf(contentOf(table, block)))
        if (key.at(-KEY_SUFFIX) === PUT) yield [key.subarray(0, -KEY_SUFFIX), value]
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
    }
  }
}

/** @returns undefined when the footer or the index is damaged */
function indexedBlocks(table: Buffer): Block[] | undefined {
  if (table.length < FOOTER || table.readBigUInt64LE(table.length - 8) !== MAGIC) return undefined
  try {
    const footer = new ByteReader(table.subarray(-FOOTER))
    const [metaIndex, index] = [blockAt(footer), blockAt(footer)]
    if (!isSound(table, metaIndex) || !isSound(table, index)) return undefined
    return Array.from(entriesOf(contentOf(table, index)), ([, value]) => blockAt(new ByteReader(value)))
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

/** A table that was cut has lost its index. Each block then ends where the next four bytes are its CRC. */
function* scannedBlocks(table: Buffer): Generator<Block> {
  let [offset, crc] = [0, 0]
  for (let at = 0; at + TRAILER <= table.length; at++) {
    crc = crc32c(table, at, at + 1, crc)
    if (table[at]! > SNAPPY || storedCrc(table, at + 1) !== crc) continue
    yield { offset, size: at - offset }
    offset = at + TRAILER
    at = offset - 1
    crc = 0
  }
}

function blockAt(reader: ByteReader): Block {
  return { offset: reader.varint(), size: reader.varint() }
}

function isSound(table: Buffer, { offset, size }: Block): boolean {
  const end = offset + size
  return end + TRAILER <= table.length && storedCrc(table, end + 1) === crc32c(table, offset, end + 1)
}

function contentOf(table: Buffer, { offset, size }: Block): Buffer {
  const stored = table.subarray(offset, offset + size)
  return table[offset + size] === SNAPPY ? uncompress(stored) : stored
}

/** Each key is stored as what it shares with the key before it, and the rest. */
function* entriesOf(block: Buffer): Generator<[key: Buffer, value: Buffer]> {
  const restarts = block.readUInt32LE(block.length - 4)
  const reader = new ByteReader(block.subarray(0, Math.max(0, block.length - 4 * (restarts + 1))))
  let key = Buffer.alloc(0)
  while (!reader.isDone) {
    const [shared, own, valueLength] = [reader.varint(), reader.varint(), reader.varint()]
    key = Buffer.concat([key.subarray(0, shared), reader.bytes(own)])
    yield [key, reader.bytes(valueLength)]
  }
}

/** Snappy's raw format: the length, then literals and copies of earlier output. */
function uncompress(compressed: Buffer): Buffer {
  const reader = new ByteReader(compressed)
  const total = reader.varint()
  if (total > MAX_BLOCK_BYTES) throw new RangeError('a block is too large')
  const output = Buffer.alloc(total)
  const number = (bytes: number): number => reader.bytes(bytes).readUIntLE(0, bytes)
  for (let at = 0; !reader.isDone;) {
    const tag = reader.byte()
    const [kind, high] = [tag & 3, tag >> 2]
    if (kind === 0) {
      at += reader.bytes(1 + (high < 60 ? high : number(high - 59))).copy(output, at)
      continue
    }
    const length = kind === 1 ? 4 + (high & 7) : 1 + high
    const back = kind === 1 ? ((high >> 3) << 8) | reader.byte() : number(kind === 2 ? 2 : 4)
    for (const end = at + length; at < end; at++) output[at] = output[at - back]!
  }
  return output
}
