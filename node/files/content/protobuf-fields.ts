const LENGTH_DELIMITED = 2
const FIXED_BYTES: Readonly<Record<number, number>> = { 1: 8, 5: 4 }

/**
 * Returns the undecoded values of one field of a protobuf message that a library has already accepted. The libraries of
 * dag-pb and UnixFS hide two things: the bytes of a name that is not UTF-8, and whether a mode was stored.
 */
export function fieldsIn(message: Uint8Array, field: number): Uint8Array[] {
  const found: Uint8Array[] = []
  let at = 0
  const varint = (): number => {
    let value = 0
    for (let factor = 1, byte = 0x80; byte >= 0x80 && at < message.length; factor *= 0x80) {
      byte = message[at++]!
      value += (byte & 0x7f) * factor
    }
    return value
  }
  while (at < message.length) {
    const tag = varint()
    const type = tag & 7
    const length = type === LENGTH_DELIMITED ? varint() : FIXED_BYTES[type]
    const start = at
    if (length === undefined) varint()
    else at += length
    if (tag >>> 3 === field) found.push(message.subarray(start, at))
  }
  return found
}
