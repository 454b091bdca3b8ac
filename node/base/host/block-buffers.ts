// The memory of large blocks. Left to V8, every 32 MiB of blocks would cost a collection of the whole heap.
//
// A buffer has one owner at a time, and only the owner may free it. Freeing detaches the buffer, so a late reader finds
// no bytes at all, and never those of another block. Pooled buffers are resizable, which some web APIs refuse, so they
// stay inside the node (`moveOutOfPool`).
import { CodedError } from '../../../protocols/shared/errors.ts'
import { countBuffers, noteBurst } from './heap.ts'

/** The addresses and lengths of direct I/O are multiples of this. */
export const PAGE_BYTES = 4096
/** The usual sizes of leaves, each with a page for an envelope or the head of a frame. */
const POOLED_BYTES = [256, 512, 1024, 2048].map((kib) => kib * 1024 + PAGE_BYTES)
/** A smaller block may share its buffer with others, and is left to the collector. */
const OWN_FROM_BYTES = 131_072
const MAX_SPARE_BYTES = 64 * 1_048_576
const IDLE_MS = 10_000

const spare = new Map(POOLED_BYTES.map((size) => [size, [] as ArrayBuffer[]]))
let spareBytes = 0
/** The length that was asked for, by pooled buffer. */
const lent = new WeakMap<ArrayBufferLike, number>()
/** The buffers that a disk or a connection is reading, and whether their owner has freed them meanwhile. */
const uses = new WeakMap<ArrayBufferLike, { count: number; isFreed: boolean }>()
/** The offset at which the last bytes to be sent end, by buffer. */
const sentUpTo = new WeakMap<ArrayBufferLike, number>()
let idle: NodeJS.Timeout | undefined

/**
 * Returns memory with any content. It comes from the pool if it has the size of a large block.
 *
 * @param alignment - the side of pooled memory that lies at a page
 */
export function takeBuffer(length: number, alignment: 'start' | 'end' = 'start'): Uint8Array {
  const size = length < OWN_FROM_BYTES ? undefined : POOLED_BYTES.find((one) => one >= length)
  if (size === undefined) return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer)
  const reused = spare.get(size)!.pop()
  if (reused === undefined) countBuffers(size)
  else {
    spareBytes -= size
    noteBurst()
  }
  // V8 maps a resizable buffer by itself, so it begins at a page.
  const buffer = reused ?? new ArrayBuffer(size, { maxByteLength: size })
  lent.set(buffer, length)
  return new Uint8Array(buffer, alignment === 'start' ? 0 : size - length, length)
}

/** Takes back a pooled buffer that has been in another thread. */
export function adoptBuffer(buffer: ArrayBuffer, length: number): Uint8Array {
  lent.set(buffer, length)
  return new Uint8Array(buffer, 0, length)
}

export const isPooled = ({ buffer }: Uint8Array): boolean => lent.has(buffer)

/** Whether the bytes are all that was taken from the pool with their buffer. */
export const fillsPooled = ({ buffer, length }: Uint8Array): boolean => lent.get(buffer) === length

/** Frees the whole buffer of a block, as soon as no use of it is under way. */
export function freeBuffer(bytes: Uint8Array): void {
  const buffer = bytes.buffer as ArrayBuffer
  const use = uses.get(buffer)
  if (use !== undefined) use.isFreed = true
  else if (lent.delete(buffer)) recycle(buffer)
  else if (bytes.length >= Math.max(OWN_FROM_BYTES, Buffer.poolSize)) buffer.transfer(0)
}

function recycle(buffer: ArrayBuffer): void {
  // `buffer.transfer()` would copy a resizable buffer.
  const moved = structuredClone(buffer, { transfer: [buffer] })
  if (spareBytes + moved.byteLength > MAX_SPARE_BYTES) return moved.resize(0)
  spare.get(moved.byteLength)!.push(moved)
  spareBytes += moved.byteLength
  idle = idle?.refresh() ?? setTimeout(emptyPool, IDLE_MS).unref()
}

function emptyPool(): void {
  for (const buffers of spare.values()) for (const buffer of buffers.splice(0)) buffer.resize(0)
  spareBytes = 0
}

/** The memory that waits in the pool for its next use. */
export const sparePoolBytes = (): number => spareBytes

/** Returns the bytes in ordinary memory, for an owner that may keep them or hand them to other programs. */
export function moveOutOfPool(bytes: Uint8Array): Uint8Array {
  if (!isPooled(bytes)) return bytes
  const copy = new Uint8Array(bytes)
  countBuffers(copy.length)
  freeBuffer(bytes)
  return copy
}

/**
 * Keeps blocks from being freed while `read` runs. After a failure the system may still be reading them, so they are then
 * left to the collector.
 */
export async function whileReading<T>(blocks: readonly Uint8Array[], read: () => Promise<T>): Promise<T> {
  blocks.forEach(requireOwned)
  const large = blocks.filter((bytes) => bytes.length >= OWN_FROM_BYTES || isPooled(bytes))
  for (const { buffer } of large)
    uses.set(buffer, { isFreed: false, ...uses.get(buffer), count: (uses.get(buffer)?.count ?? 0) + 1 })
  const result = await read()
  for (const bytes of large) {
    const use = uses.get(bytes.buffer)!
    if (--use.count === 0 && uses.delete(bytes.buffer) && use.isFreed) freeBuffer(bytes)
  }
  return result
}

/** Hands a pooled block to the socket that will send it. The block must be sent only once. */
export function freeWhenSent(bytes: Uint8Array): Uint8Array {
  if (isPooled(bytes)) sentUpTo.set(bytes.buffer, bytes.byteOffset + bytes.length)
  return bytes
}

/** @returns the callback for a socket's write, if the chunk ends a block of `freeWhenSent` */
export function afterSending(chunk: Uint8Array | string): ((error?: Error | null) => void) | undefined {
  if (typeof chunk === 'string') return undefined
  const buffer = requireOwned(chunk)
  if (sentUpTo.get(buffer) !== chunk.byteOffset + chunk.length) return undefined
  return (error) => void (error == null && !buffer.detached && freeBuffer(new Uint8Array(buffer)))
}

/** @throws {CodedError} E_INTERNAL, because the bytes would otherwise pass for an empty block */
function requireOwned(bytes: Uint8Array): ArrayBuffer {
  const buffer = bytes.buffer as ArrayBuffer
  if (bytes.length === 0 && buffer.detached) throw new CodedError('E_INTERNAL', 'a block was used after it was freed')
  return buffer
}
