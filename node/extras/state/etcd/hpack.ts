/** The start of HPACK's canonical Huffman code (RFC 7541, appendix B): the characters of each length, from 1 bit on. */
const BY_LENGTH = [
  '',
  '',
  '',
  '',
  '012aceiost',
  ' %-./3456789=A_bdfghlmnpru',
  ':BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz',
  '&*,;XZ',
  '',
  '!"()?',
  "'+|",
  '#>',
  '\0$@[]~',
]
/** The index of `:authority` in the static table. */
const AUTHORITY = 1
/** The pseudo-headers of a request come first, after at most two changes of the table's size. */
const FIRST_FIELDS = 6

/**
 * Replaces the slashes in the authority of a header block. The value keeps its length, so both sides' tables stay in step.
 *
 * @returns undefined if there is nothing to replace
 */
export function withValidAuthority(block: Buffer): Buffer | undefined {
  let at = 0
  const integer = (bits: number): number => {
    const full = 2 ** bits - 1
    let value = (block[at++] ?? 0) & full
    if (value < full) return value
    for (let factor = 1; at < block.length && factor < 2 ** 28; factor *= 128) {
      value += (block[at]! & 0x7f) * factor
      if (block[at++]! < 0x80) break
    }
    return value
  }
  const string = (): Buffer => {
    const length = integer(7)
    return block.subarray(at, (at += length))
  }
  for (let field = 0; field < FIRST_FIELDS && at < block.length; field++) {
    const first = block[at]!
    const bits = first & 0x80 ? 7 : first & 0x40 ? 6 : first & 0x20 ? 5 : 4
    const index = integer(bits)
    // An indexed field and a change of size have no value.
    if (bits === 7 || bits === 5) continue
    if (index === 0) string()
    const [start, bytes] = [at, string()]
    if (index !== AUTHORITY) continue
    const text = block[start]! & 0x80 ? decodeHuffman(bytes) : bytes.toString('latin1')
    if (!text?.includes('/') || text.length > 254) return undefined
    const length = text.length < 127 ? [text.length] : [127, text.length - 127]
    const value = Buffer.from(text.replace(/[^\w.:-]/g, '-'), 'latin1')
    return Buffer.concat([block.subarray(0, start), Buffer.from(length), value, block.subarray(at)])
  }
  return undefined
}

/** @returns undefined for a text with rare characters */
function decodeHuffman(bytes: Buffer): string | undefined {
  let [text, length, rank] = ['', 0, 0]
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    const characters = BY_LENGTH[length++]
    if (characters === undefined) return undefined
    rank = 2 * rank + ((bytes[bit >> 3]! >> (7 - (bit & 7))) & 1)
    if (rank < characters.length) [text, length, rank] = [text + characters[rank], 0, 0]
    else rank -= characters.length
  }
  return text
}
