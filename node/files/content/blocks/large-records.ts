// A large block begins at a page of its pack, so that it can bypass the page cache. The page before it holds the block's
// checksum at its start, and the usual header at its end. Zeros fill the block's last page.
import { freeBuffer, isPooled, PAGE_BYTES, takeBuffer } from '../../../base/host/block-buffers.ts'
import { checksumOf } from './checksum.ts'
import type { Place } from './row.ts'

export const LARGE_FROM_BYTES = 131_072
/** The header pages of one write share the smallest pooled buffer. */
export const MAX_LARGE_AT_ONCE = 32
const CHECKSUM_BYTES = 16

export const isLarge = (bytes: number): boolean => bytes >= LARGE_FROM_BYTES

/** 0.9.0 may have moved a large block to any offset, after an update was rolled back. */
export const isPaged = ({ offset }: Place, bytes: number): boolean => isLarge(bytes) && offset % PAGE_BYTES === 0

export const inPages = (bytes: number): number => Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES

/** The parts of one write, all in memory that begins at a page. */
export class LargeRecords {
  readonly parts: Uint8Array[] = []
  readonly #pages = takeBuffer(MAX_LARGE_AT_ONCE * PAGE_BYTES)
  readonly #copies: Uint8Array[] = []

  add(header: Uint8Array, bytes: Uint8Array): void {
    const at = (this.parts.length / 2) * PAGE_BYTES
    const page = this.#pages.subarray(at, at + PAGE_BYTES).fill(0)
    page.set(checksumOf(bytes))
    page.set(header, PAGE_BYTES - header.length)
    const isAligned = isPooled(bytes) && bytes.byteOffset % PAGE_BYTES === 0 && bytes.length % PAGE_BYTES === 0
    const block = isAligned ? bytes : takeBuffer(inPages(bytes.length))
    if (!isAligned) {
      block.fill(0, bytes.length).set(bytes)
      this.#copies.push(block)
    }
    this.parts.push(page, block)
  }

  free(): void {
    for (const buffer of [this.#pages, ...this.#copies]) freeBuffer(buffer)
  }
}

/** Whether a block from `PackFiles.readLarge` has a header page that names this multihash and vouches for the bytes. */
export function hasOwnChecksum(multihash: Uint8Array, bytes: Uint8Array): boolean {
  if (!isPooled(bytes) || bytes.byteOffset !== PAGE_BYTES) return false
  const page = Buffer.from(bytes.buffer, 0, PAGE_BYTES)
  return (
    page.subarray(-multihash.length).equals(multihash) && page.subarray(0, CHECKSUM_BYTES).equals(checksumOf(bytes))
  )
}
