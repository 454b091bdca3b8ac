import { sha256 as portable } from '@noble/hashes/sha2.js'

/** Node's hash is three times as fast. It is undefined in a browser, and bundlers see no import. */
const inNode = globalThis.process?.getBuiltinModule?.('node:crypto')?.hash

/** @param length - how many of the digest's 32 bytes to return */
export function sha256(bytes: Uint8Array, length = 32): Uint8Array {
  if (inNode === undefined) return portable(bytes).slice(0, length)
  // Go through a string: Node's buffer would lie outside the heap, which costs more than hashing a short message.
  const text = inNode('sha256', bytes, 'binary')
  const digest = new Uint8Array(length)
  for (let at = 0; at < length; at++) digest[at] = text.charCodeAt(at)
  return digest
}
