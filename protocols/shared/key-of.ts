/** V8 keeps short arrays in its heap, and moves them out when their `buffer` is asked for: to copy them is quicker. */
const scratch = Buffer.alloc(256)

/** Bytes as the key of a map: one character each. */
export function keyOf(bytes: Uint8Array): string {
  if (bytes.length > scratch.length) return Buffer.from(bytes).toString('latin1')
  scratch.set(bytes)
  return scratch.toString('latin1', 0, bytes.length)
}
