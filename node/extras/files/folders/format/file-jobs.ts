/** Jobs that read or write an open file themselves. They use its descriptor only during a step. */
import { createCipheriv, createHash } from 'node:crypto'
import { readSync } from 'node:fs'
import { decryptChunks, free, type Keys } from '../../../../base/age/age.ts'
import { JOBS, piecesOf, type ChunkOptions, type CutPiece, type Step } from './cipher-jobs.ts'
import { FileFiller } from './file-filler.ts'

/** A chunk stays in the processor's cache from its reading to its hashing. */
const CHUNK_BYTES = 262_144
/** A step ends after about this much, so that other jobs get their turn. */
const STEP_BYTES = 4 * 1_048_576
/** Nineteen in twenty of the usual pieces fit into a spare buffer. */
const SPARE_BYTES = 2.5 * 1_048_576
const MAX_SPARES = 12

/** What a job has read or written. A digest that was not asked for is empty. */
export interface Digests {
  size: number
  hash: string
  /** A GMAC under a secret key, which tells whether the same bytes were read again. */
  checksum: string
}

export interface Reading {
  fd: number
  /** Reading stops soon after this size, because the file has then changed. */
  size: number
  isHashed: boolean
  checksumKey: Uint8Array
}

/** @returns the digests of all that it has yielded, always in the same buffer */
function* chunksOf({ fd, size: most, isHashed, checksumKey }: Reading): Generator<Uint8Array, Digests> {
  const buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  const hash = isHashed ? createHash('sha256') : undefined
  const mac = createCipheriv('aes-128-gcm', checksumKey, new Uint8Array(12))
  let size = 0
  for (let length; size <= most && (length = readSync(fd, buffer, 0, CHUNK_BYTES, size)) > 0; size += length) {
    const chunk = buffer.subarray(0, length)
    hash?.update(chunk)
    mac.setAAD(chunk)
    yield chunk
  }
  mac.final()
  return { size, hash: hash?.digest('hex') ?? '', checksum: mac.getAuthTag().toString('base64') }
}

function hashFile(reading: Reading) {
  const chunks = chunksOf(reading)
  return (): Digests | undefined => {
    for (let bytes = 0; bytes < STEP_BYTES; bytes += CHUNK_BYTES) {
      const next = chunks.next()
      if (next.done === true) return next.value
    }
    return undefined
  }
}

/** A smaller buffer may be the pool of `Buffer`, which is a little larger than `poolSize`. */
export const isMovable = (buffer: ArrayBufferLike): boolean => buffer.byteLength >= 2 * Buffer.poolSize

const spares: ArrayBuffer[] = []

/** Takes back the buffer of a piece that has been stored, because fresh memory costs as much as the cipher. */
export function keepSpare(buffer: ArrayBuffer): void {
  if (buffer.byteLength === SPARE_BYTES && spares.length < MAX_SPARES) spares.push(buffer)
  else free(new Uint8Array(buffer))
}

function takeSpare(length: number): Buffer {
  if (length < SPARE_BYTES / 4 || length > SPARE_BYTES) return Buffer.allocUnsafe(length)
  return Buffer.from(spares.pop() ?? Buffer.allocUnsafeSlow(SPARE_BYTES).buffer, 0, length)
}

/** The digests come with the last pieces. */
function cutFile({ reading, cutting }: { reading: Reading; cutting: ChunkOptions }) {
  let digests: Digests | undefined
  async function* content(): AsyncGenerator<Uint8Array> {
    digests = yield* chunksOf(reading)
  }
  const cuts = piecesOf(content(), cutting, takeSpare)
  return async (): Promise<{ pieces: CutPiece[]; digests?: Digests }> => {
    const pieces: CutPiece[] = []
    for (let bytes = 0; bytes < STEP_BYTES; bytes += pieces.at(-1)!.size) {
      const next = await cuts.next()
      if (next.done === true) return { pieces, digests: digests! }
      pieces.push(next.value)
    }
    return { pieces }
  }
}

/** Each step but the last takes the leaves of one piece, which its entry of `keys` opens. It writes nothing beyond `size`. */
function writeFile({ fd, size: most, keys }: { fd: number; size: number; keys: readonly Keys[] }) {
  const [hash, filler] = [createHash('sha256'), new FileFiller(fd, most)]
  let [size, joined, piece] = [0, Buffer.alloc(0), 0]
  const step = async (leaves: Uint8Array[], isLast: boolean): Promise<Omit<Digests, 'checksum'>> => {
    if (isLast) {
      await filler.end()
      return { size, hash: hash.digest('hex') }
    }
    const length = leaves.reduce((sum, leaf) => sum + leaf.length, 0)
    if (joined.length < length) joined = Buffer.allocUnsafeSlow(length + CHUNK_BYTES)
    let end = 0
    // `set` would copy from shared memory in small atomic steps.
    for (const leaf of leaves) if (leaf.length > 0) joined.fill(leaf, end, (end += leaf.length))
    for (const chunk of decryptChunks(joined.subarray(0, length), keys[piece++]!)) {
      if ((size += chunk.length) > most) break
      hash.update(chunk)
      await filler.append(chunk)
      free(chunk)
    }
    return { size, hash: '' }
  }
  // The caller does not wait for one step before it takes the next. After a failure, no further step writes.
  let last: ReturnType<typeof step> | undefined
  return (leaves: Uint8Array[], isLast: boolean) =>
    (last = last?.then(() => step(leaves, isLast)) ?? step(leaves, isLast))
}

export const NODE_JOBS = { ...JOBS, hashFile, cutFile, writeFile }

export const stepOf = (name: keyof typeof NODE_JOBS, init: unknown): Step => NODE_JOBS[name](init as never)

/** A request without parts ends a job early. */
export interface Request {
  id: number
  /** Tells the reply apart from those to the job's other steps. */
  turn: number
  start?: [name: keyof typeof NODE_JOBS, init: unknown]
  parts?: Uint8Array[]
  isLast: boolean
}

export type Reply = { turn: number } & (
  | { value: unknown }
  | { error: { code: string; message: string; syscall?: unknown } }
)
