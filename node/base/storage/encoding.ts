const BYTE_ORDER_MARKS: readonly [mark: readonly [number, number], encoding: string][] = [
  [[0xff, 0xfe], 'utf-16le'],
  [[0xfe, 0xff], 'utf-16be'],
]

/**
 * Detects the encoding by its byte order mark. Without one, UTF-16 shows as a 0 in every other one of the first bytes.
 */
export function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes
  const marked = BYTE_ORDER_MARKS.find(([mark]) => mark[0] === first && mark[1] === second)
  if (marked !== undefined) return marked[1]
  if (bytes.length < 2 || first === second) return 'utf-8'
  return second === 0 ? 'utf-16le' : first === 0 ? 'utf-16be' : 'utf-8'
}
