import { createHash, type Hash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sign } from '../../../protocols/shared/signature.ts'
import { freeBuffer } from '../../base/host/block-buffers.ts'
import { countBuffers } from '../../base/host/heap.ts'

/** The format is described in spec.md. */
const MAGIC = Buffer.from('kairos-backup\n')
export const SIGNATURE_DOMAIN = 'kairos/backup/1'
const SECTIONS = ['header', 'files', 'state', 'db', 'chain', 'journal', 'blocks', 'summary', 'end'] as const
const FRAME_HEAD = 9
const FRAME_BYTES = 262_144
/** A frame is closed at FRAME_BYTES, but its last row may be as large as an epoch. */
const MAX_FRAME_BYTES = 33_554_432

export type Section = (typeof SECTIONS)[number]
export type Row = readonly [key: Uint8Array, value: Uint8Array]
export interface Frame {
  section: Section
  rows: Row[]
}

export interface ReadFrame extends Frame {
  /** The bytes that were read since the frame before. The rows lie in them. */
  encoded: Uint8Array[]
  /** Only the last frame has the hash of all before it. */
  hashBefore?: Hash
}

/** Groups rows into frames of a bounded size. */
export async function* framesOf(section: Section, source: AsyncIterable<Row> | Iterable<Row>): AsyncGenerator<Frame> {
  let [rows, bytes] = [[] as Row[], 0]
  for await (const row of source) {
    rows.push(row)
    bytes += row[0].length + row[1].length
    if (bytes < FRAME_BYTES) continue
    yield { section, rows }
    ;[rows, bytes] = [[], 0]
  }
  if (rows.length > 0) yield { section, rows }
}

/** Encodes frames, and ends them with a signature over all bytes before it. */
export async function* encodeFrames(frames: AsyncIterable<Frame>, key: Ed25519PrivateKey): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  let start = [MAGIC]
  for await (const frame of frames) {
    // The magic waits for the first frame, so that a refusal comes before any byte.
    for (const bytes of [...start, ...encodeFrame(frame)]) {
      hash.update(bytes)
      yield bytes
    }
    start = []
  }
  yield* await encodeEnd(hash.digest(), key)
}

async function encodeEnd(digest: Buffer, key: Ed25519PrivateKey): Promise<Uint8Array[]> {
  return encodeFrame({ section: 'end', rows: [[digest, await sign(key, SIGNATURE_DOMAIN, digest)]] })
}

/** Returns what takes the place of a backup's last frame, if one more frame goes before it. */
export async function encodeLonger(
  end: ReadFrame,
  frame: Frame,
  key: Ed25519PrivateKey,
): Promise<{ encoded: Uint8Array[]; digest: Buffer }> {
  const [hash, encoded] = [end.hashBefore!.copy(), encodeFrame(frame)]
  for (const bytes of encoded) hash.update(bytes)
  const digest = hash.digest()
  return { encoded: [...encoded, ...(await encodeEnd(digest, key))], digest }
}

/** A large value ends its frame, and follows the rest without being copied. */
function encodeFrame({ section, rows }: Frame): Uint8Array[] {
  const length = rows.reduce((sum, [key, value]) => sum + 8 + key.length + value.length, 0)
  const parts = rows.flat()
  const large = parts.slice(-1).find((last) => last.length >= FRAME_BYTES)
  const frame = Buffer.allocUnsafe(FRAME_HEAD + length - (large?.length ?? 0))
  let at = FRAME_HEAD
  for (const part of parts) {
    at = frame.writeUInt32BE(part.length, at)
    if (at < frame.length) frame.set(part, at)
    at += part.length
  }
  frame[0] = SECTIONS.indexOf(section)
  frame.writeUInt32BE(length, 1)
  const checksum = crc32(frame.subarray(FRAME_HEAD), crc32(frame.subarray(0, 5)))
  frame.writeUInt32BE(large === undefined ? checksum : crc32(large, checksum), 5)
  return large === undefined ? [frame] : [frame, large]
}

/**
 * Decodes frames. The last one is `end`; its digest has been checked, and the caller checks its signature.
 *
 * @throws {CodedError} E_BACKUP_DAMAGED
 */
export async function* decodeFrames(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ReadFrame> {
  const input = new Input(chunks)
  try {
    if (!MAGIC.equals(await input.read(MAGIC.length)))
      throw damaged('it does not begin with the header of a Kairos backup')
    const hash = createHash('sha256').update(MAGIC)
    for (let start = [MAGIC]; ; start = []) {
      const { frame, head, body } = await readFrame(input)
      const encoded = [...start, head, body]
      if (frame.section === 'end') {
        if (
          !hash
            .copy()
            .digest()
            .equals(frame.rows[0]?.[0] ?? Buffer.alloc(0))
        )
          throw damaged('it does not match its hash')
        if ((await input.read(1)).length > 0) throw damaged('it has extra bytes after its end')
        return yield { ...frame, encoded, hashBefore: hash }
      }
      hash.update(head).update(body)
      yield { ...frame, encoded }
    }
  } finally {
    await input.close()
  }
}

async function readFrame(input: Input): Promise<{ frame: Frame; head: Buffer; body: Buffer }> {
  const bad = `the part at byte ${input.offset} does not match its checksum`
  const head = await input.read(FRAME_HEAD)
  if (head.length < FRAME_HEAD) throw damaged(`it is cut short at byte ${input.offset}`)
  const [section, length] = [SECTIONS[head[0]!], head.readUInt32BE(1)]
  if (section === undefined || length > MAX_FRAME_BYTES) throw damaged(bad)
  const body = await input.read(length)
  if (body.length < length) throw damaged(`it is cut short at byte ${input.offset}`)
  if (crc32(body, crc32(head.subarray(0, 5))) !== head.readUInt32BE(5)) throw damaged(bad)
  let at = 0
  const part = (): Buffer => {
    const end = at + 4 > length ? Infinity : at + 4 + body.readUInt32BE(at)
    if (end > length) throw damaged('a row ends after its part')
    return body.subarray(at + 4, (at = end))
  }
  const rows: Row[] = []
  for (;;) {
    if (at === length) return { frame: { section, rows }, head, body }
    rows.push([part(), part()])
  }
}

/** Frees the memory of a frame's rows, which the collector would find only in a collection of the whole heap. */
export function freeFrame({ encoded }: ReadFrame): void {
  freeBuffer(encoded.at(-1)!)
}

export function damaged(why: string, cause?: unknown): CodedError {
  return new CodedError('E_BACKUP_DAMAGED', `the backup cannot be used: ${why}`, {
    hint: 'nothing was changed; use another copy of the file, or an earlier backup',
    cause,
  })
}

class Input {
  readonly #chunks: AsyncIterator<Uint8Array>
  #rest: Uint8Array = new Uint8Array()
  offset = 0

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  /** @returns fewer bytes only at the end of the input */
  async read(length: number): Promise<Buffer> {
    // The chunks take as much memory as their copy.
    countBuffers(2 * length)
    const bytes = Buffer.allocUnsafe(length)
    let at = 0
    while (at < length) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next()
        if (next.done === true) break
        this.#rest = next.value
      }
      const taken = this.#rest.subarray(0, length - at)
      bytes.set(taken, at)
      at += taken.length
      this.#rest = this.#rest.subarray(taken.length)
    }
    this.offset += at
    return bytes.subarray(0, at)
  }

  async close(): Promise<void> {
    await this.#chunks.return?.()
  }
}

/** The key of a row in the section `db`. A backup without it comes from a release that did not record what it built. */
export const RECORDED = Buffer.from('!feature-built-roots!recorded')
