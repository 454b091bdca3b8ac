import { CID } from 'multiformats/cid'

/**
 * Decodes the dag-cbor that nodes usually write, several times as fast as `@ipld/dag-cbor` and to the same value. It
 * refuses nothing by itself: the library judges what is unusual (a big integer, text that is not ASCII) or malformed.
 *
 * @param maxDepth - the limit on the nesting of lists, maps and links
 * @param asViews - long byte strings are not copied: whoever keeps one keeps all of `encoded`
 * @returns undefined for what is left to the library
 */
export function decodeUsual(encoded: Uint8Array, maxDepth: number, asViews = false): unknown {
  givesViews = asViews
  bytes = encoded
  at = 0
  const value = read(maxDepth)
  bytes = NOTHING
  return at === encoded.length ? value : undefined
}

const [UINT, NEGATIVE, BYTES, TEXT, LIST, TAG] = [0, 1, 2, 3, 4, 6]
const [FALSE, TRUE, NULL, FLOAT] = [0xf4, 0xf5, 0xf6, 0xfb]
const LINK_TAG = 42
/** The least number that may take 1, 2, 4 and 8 bytes. */
const LEAST = [24, 2 ** 8, 2 ** 16, 2 ** 32]
const LONGEST_CACHED_TEXT = 64
const LONGEST_COPY_BY_HAND = 64
const NOTHING = new Uint8Array()
const float = new DataView(new ArrayBuffer(8))
const decoder = new TextDecoder()
/** Recent short texts by their hash. Keys and peer ids repeat, and V8 finds a property faster by a string that it knows. */
const texts = Array.from({ length: 1024 }, () => '')
let bytes: Uint8Array = NOTHING
let at = 0
let givesViews = false

function read(depth: number): unknown {
  const first = bytes[at++]
  if (first === undefined) return undefined
  const kind = first >> 5
  if (kind > TAG) return readSimple(first)
  const argument = readArgument(first & 0x1f)
  if (argument < 0) return undefined
  if (kind === UINT) return argument
  if (kind === NEGATIVE) return -1 - argument
  if (kind === TAG) return argument === LINK_TAG && depth > 0 ? readLink() : undefined
  if (argument > bytes.length - at) return undefined
  if (kind === BYTES) return readBytes(argument)
  if (kind === TEXT) return argument > LONGEST_CACHED_TEXT ? readLongAscii(argument) : readAscii(argument)
  if (depth === 0) return undefined
  return kind === LIST ? readList(argument, depth - 1) : readMap(argument, depth - 1)
}

/** A value or a length (RFC 8949 §3). @returns -1 unless it is whole, safe and in its shortest form */
function readArgument(info: number): number {
  if (info < 24) return info
  const end = at + (1 << (info - 24))
  if (info > 27 || end > bytes.length) return -1
  let value = 0
  while (at < end) value = value * 256 + bytes[at++]!
  return value >= LEAST[info - 24]! && value < Number.MAX_SAFE_INTEGER ? value : -1
}

function readSimple(first: number): unknown {
  if (first === NULL) return null
  if (first === TRUE || first === FALSE) return first === TRUE
  if (first !== FLOAT || at + 8 > bytes.length) return undefined
  for (let i = 0; i < 8; i++) float.setUint8(i, bytes[at++]!)
  const value = float.getFloat64(0)
  return Number.isFinite(value) ? value : undefined
}

function readBytes(length: number): Uint8Array {
  if (length > LONGEST_COPY_BY_HAND) {
    const view = new Uint8Array(bytes.buffer, bytes.byteOffset + at, length)
    at += length
    return givesViews ? view : view.slice()
  }
  const copy = new Uint8Array(length)
  for (let i = 0; i < length; i++) copy[i] = bytes[at++]!
  return copy
}

function readAscii(length: number): string | undefined {
  const [source, start] = [bytes, at]
  at += length
  let hash = 0
  for (let i = start; i < start + length; i++) {
    if (source[i]! > 0x7f) return undefined
    hash = (Math.imul(hash, 31) + source[i]!) | 0
  }
  const slot = hash & (texts.length - 1)
  const cached = texts[slot]!
  if (cached.length === length && isSame(cached, source, start)) return cached
  return (texts[slot] = decoder.decode(source.subarray(start, at)))
}

function isSame(text: string, source: Uint8Array, start: number): boolean {
  for (let i = text.length - 1; i >= 0; i--)
    if (String.prototype.charCodeAt.call(text, i) !== source[start + i]) return false
  return true
}

/** A byte that is not ASCII makes the text shorter than its bytes, or becomes U+FFFD. */
function readLongAscii(length: number): string | undefined {
  const text = decoder.decode(bytes.subarray(at, (at += length)))
  return text.length === length && !text.includes('\ufffd') ? text : undefined
}

function readList(length: number, depth: number): unknown[] | undefined {
  const list: unknown[] = []
  while (list.length < length) {
    const value = read(depth)
    if (value === undefined) return undefined
    list.push(value)
  }
  return list
}

/** Keys must ascend, the shorter first: so none is there twice. */
function readMap(size: number, depth: number): object | undefined {
  const map: Record<string, unknown> = {}
  let last = ''
  for (let i = 0; i < size; i++) {
    const key = read(0)
    if (typeof key !== 'string' || key === '__proto__') return undefined
    if (key.length === last.length ? key <= last : key.length < last.length) return undefined
    const value = read(depth)
    if (value === undefined) return undefined
    map[key] = value
    last = key
  }
  return map
}

function readLink(): CID | undefined {
  const link = read(0)
  try {
    return link instanceof Uint8Array && link[0] === 0 ? CID.decode(link.subarray(1)) : undefined
  } catch {
    return undefined
  }
}
