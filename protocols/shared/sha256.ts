import { sha256 as portable } from '@noble/hashes/sha2.js'

/** Node's own, which is three times as fast; a page has none, and bundlers find no import of it. */
const inNode = globalThis.process?.getBuiltinModule?.('node:crypto')?.hash

/** @param length - of the digest's 32 bytes, the first so many */
export function sha256(bytes: Uint8Array, length = 32): Uint8Array {
  if (inNode === undefined) return portable(bytes).slice(0, length)
  // By way of text: Node's buffer would lie outside the heap, which costs more than to hash a short message.
  const text = inNode('sha256', bytes, 'binary')
  const digest = new Uint8Array(length)
  for (let at = 0; at < length; at++) digest[at] = text.charCodeAt(at)
  return digest
}
