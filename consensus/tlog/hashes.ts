import { concat } from 'uint8arrays/concat'
import { sha256 } from '../../protocols/shared/sha256.ts'

/** The Merkle tree of RFC 6962 §2.1, over SHA-256. */
export const HASH_BYTES = 32
const [LEAF, NODE] = [Uint8Array.of(0), Uint8Array.of(1)]

export function leafHash(entry: Uint8Array): Uint8Array {
  return sha256(concat([LEAF, entry]))
}

export function nodeHash(left: Uint8Array, right: Uint8Array): Uint8Array {
  return sha256(concat([NODE, left, right]))
}

/** The root of an empty tree. */
export function emptyHash(): Uint8Array {
  return sha256(new Uint8Array())
}

/** Returns where a tree of at least 2 entries is split: the largest power of two below `count`. */
export function splitOf(count: number): number {
  let split = 1
  while (split * 2 < count) split *= 2
  return split
}

/** @param hashes - one or more hashes of subtrees of equal size; the last subtree may be smaller */
export function foldHashes(hashes: readonly Uint8Array[]): Uint8Array {
  if (hashes.length === 1) return hashes[0]!
  const split = splitOf(hashes.length)
  return nodeHash(foldHashes(hashes.slice(0, split)), foldHashes(hashes.slice(split)))
}
