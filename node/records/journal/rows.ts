/** A key is a letter, the level of a tile or summary, and a six-byte number. Keys sort in that order. */
export function keyOf(kind: string, number: number, level = 0): Uint8Array {
  const key = Buffer.alloc(8)
  key.write(kind)
  key[1] = level
  key.writeUIntBE(number, 2, 6)
  return key
}

export function numberOf(key: Uint8Array): number {
  return Buffer.from(key).readUIntBE(2, 6)
}
