// protons-runtime 5 to 8 writes a 64-bit number from 2^31 to 2^32 - 1 as five bytes of garbage, because it takes the low half
// for negative. UnixFS has such numbers for a file of 2 to 4 GiB, and for a time after 2038.
import { writer, type Writer } from 'protons-runtime'

/** The type of a file, and the tag of its size. */
const BEFORE_SIZE = Buffer.of(0x08, 0x02, 0x18)
const SIZE_BYTES = 5

export const isMiswritten = (value: bigint): boolean => value >= 2n ** 31n && value < 2n ** 32n

let isMended = false

/** Call this before a size or a time is encoded. The importer makes its own writers, so all writers are mended. */
export function mendWideNumbers(): void {
  if (isMended) return
  isMended = true
  const prototype: Writer = Object.getPrototypeOf(writer())
  const { uint64 } = prototype
  prototype.uint64 = function (value) {
    return isMiswritten(value) ? this.uint64Number(Number(value)) : uint64.call(this, value)
  }
}

/** @returns the data of a file's inner block without a size of five bytes, which releases up to 0.9.0 may have garbled */
export function withoutWideSize(data: Uint8Array): Uint8Array | undefined {
  if (!BEFORE_SIZE.equals(data.subarray(0, BEFORE_SIZE.length))) return undefined
  return Buffer.concat([BEFORE_SIZE.subarray(0, -1), data.subarray(BEFORE_SIZE.length + SIZE_BYTES)])
}
