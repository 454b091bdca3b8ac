import { unsupported, type Reader } from './binary.ts'

/** What the rewriting of a function must know about an instruction. */
export type Kind = 'loop' | 'call' | 'grow' | 'f32' | 'f64' | 'f32x4' | 'f64x2' | 'compare' | 'other'

const range = (first: number, last: number): number[] => Array.from({ length: last - first + 1 }, (_, at) => first + at)

/** The instructions whose result may be a NaN with bits that depend on the processor. */
const KINDS = new Map<number, Kind>([
  [0x03, 'loop'],
  [0x40, 'grow'],
  ...range(0x10, 0x15).map((code) => [code, 'call'] as const),
  ...range(0x5b, 0x66).map((code) => [code, 'compare'] as const),
  ...[...range(0x8d, 0x97), 0xb6].map((code) => [code, 'f32'] as const),
  ...[...range(0x9b, 0xa5), 0xbb].map((code) => [code, 'f64'] as const),
])
const F32X4 = new Set([94, ...range(103, 106), ...range(227, 233)])
const F64X2 = new Set([95, 116, 117, 122, 148, ...range(239, 245)])

const BLOCKS = new Set([0x02, 0x03, 0x04, 0x06])
const ONE_NUMBER = new Set([7, 8, 9, 0x0c, 0x0d, 0x10, 0x12, 0x14, 0x15, 0x18, 0xd0, 0xd2, 0xd5, 0xd6])
const PLAIN = new Set([0, 1, 5, 0x0a, 0x0b, 0x0f, 0x19, 0x1a, 0x1b, 0xd1, 0xd4])

function skipMemoryArgument(reader: Reader): void {
  if (reader.number() & 0x40) reader.number()
  reader.number()
}

function readVector(reader: Reader): Kind {
  const code = reader.number()
  if (code > 255) throw unsupported('relaxed SIMD, whose results depend on the processor')
  if (code <= 11 || (code >= 84 && code <= 93)) skipMemoryArgument(reader)
  if (code === 12 || code === 13) reader.at += 16
  if ((code >= 21 && code <= 34) || (code >= 84 && code <= 91)) reader.at += 1
  if (F32X4.has(code)) return 'f32x4'
  return F64X2.has(code) ? 'f64x2' : 'other'
}

function skipBulk(reader: Reader): void {
  const code = reader.number()
  if (code > 17) throw unsupported(`the instruction 0xfc ${code}`)
  if (code >= 8) reader.number()
  if (code >= 8 && code <= 14 && code % 2 === 0) reader.number()
}

/** The memory is unshared, so these are ordinary loads and stores. A wait traps, and a notification wakes nobody. */
function skipAtomic(reader: Reader): void {
  const code = reader.number()
  if (code > 0x4e || (code > 3 && code < 0x10)) throw unsupported(`the instruction 0xfe ${code}`)
  if (code === 3) reader.byte()
  else skipMemoryArgument(reader)
}

function skipRare(reader: Reader, code: number): void {
  if (code === 0x0e) {
    for (let labels = reader.number() + 1; labels > 0; labels--) reader.number()
  } else if (code === 0x11 || code === 0x13) {
    reader.number()
    reader.number()
  } else if (code === 0x1c) reader.list(() => reader.type())
  else if (code === 0x1f) {
    reader.type()
    reader.list(() => [reader.byte() < 2 && reader.number(), reader.number()])
  } else if (code === 0xfc) skipBulk(reader)
  else if (code === 0xfe) skipAtomic(reader)
  else if (code === 0xfb) throw unsupported('garbage-collected types')
  else throw unsupported(`the instruction 0x${code.toString(16)}`)
}

/** Reads one instruction. One that is not known here is refused, so that a newer engine cannot let anything through. */
export function readInstruction(reader: Reader): Kind {
  const code = reader.byte()
  if ((code >= 0x20 && code <= 0x26) || (code >= 0x3f && code <= 0x42) || ONE_NUMBER.has(code)) reader.number()
  else if (code >= 0x28 && code <= 0x3e) skipMemoryArgument(reader)
  else if (code === 0x43 || code === 0x44) reader.at += code === 0x43 ? 4 : 8
  else if (BLOCKS.has(code)) reader.type()
  else if (code === 0xfd) return readVector(reader)
  else if (!(code >= 0x45 && code <= 0xc4) && !PLAIN.has(code)) skipRare(reader, code)
  return KINDS.get(code) ?? 'other'
}
