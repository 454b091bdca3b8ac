// The messages of Prometheus's remote read: protobuf in Snappy's block format. Every client accepts an answer of plain samples.
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { snappyUncompress } from 'hyparquet'
import { RE2JS } from 're2js'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'

export const MAX_REQUEST_BYTES = 262_144
const MAX_QUERIES = 16
const MAX_MATCHERS = 64
const MAX_INSTRUCTIONS = 50_000
const [NOT_EQUAL, REGEXP, NOT_REGEXP] = [1, 2, 3]
/** A literal of Snappy whose length follows in four bytes. */
const LITERAL = 0xfc

export interface Matcher {
  readonly label: string
  readonly text: string
  /** A label that a series lacks counts as empty. */
  matches(value: string): boolean
}

export interface Query {
  readonly fromMs: number
  /** Included in the span. */
  readonly toMs: number
  readonly matchers: readonly Matcher[]
  /** Prometheus only lists the series. */
  readonly needsNoSamples: boolean
}

export interface Samples {
  /** Whole milliseconds, rising. */
  readonly timesMs: number[]
  readonly values: number[]
}

type Fields = [number: number, value: number | Uint8Array][]

/** @throws {CodedError} E_INVALID_INPUT */
export function decodeRequest(packed: Uint8Array): Query[] {
  try {
    const length = new BinaryReader(packed).uint32()
    if (length > MAX_REQUEST_BYTES) throw new Error(`it is larger than ${MAX_REQUEST_BYTES} bytes`)
    const bytes = new Uint8Array(length)
    snappyUncompress(packed, bytes)
    return messagesAt(fieldsOf(bytes), 1, MAX_QUERIES).map((query) => ({
      fromMs: numberAt(query, 1),
      toMs: numberAt(query, 2),
      matchers: messagesAt(query, 3, MAX_MATCHERS).map(matcherOf),
      needsNoSamples: messagesAt(query, 4, 1).some((hints) => textAt(hints, 2) === 'series'),
    }))
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `the body is not a request of remote read: ${messageOf(cause)}`, { cause })
  }
}

function matcherOf(fields: Fields): Matcher {
  const [type, label, wanted] = [numberAt(fields, 1), textAt(fields, 2), textAt(fields, 3)]
  if (type < 0 || type > NOT_REGEXP) throw new Error(`there is no matcher of type ${type}`)
  const pattern = type >= REGEXP ? RE2JS.compile(wanted, RE2JS.DOTALL) : undefined
  if (pattern !== undefined && pattern.programSize() > MAX_INSTRUCTIONS) throw new Error('a pattern is too large')
  const isNegated = type === NOT_EQUAL || type === NOT_REGEXP
  return { label, text: wanted, matches: (value) => (pattern?.matches(value) ?? value === wanted) !== isNegated }
}

function fieldsOf(bytes: Uint8Array): Fields {
  const [reader, fields] = [new BinaryReader(bytes), [] as Fields]
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag()
    if (type === WireType.Varint) fields.push([number, Number(reader.int64())])
    else if (type === WireType.LengthDelimited) fields.push([number, reader.bytes()])
    else reader.skip(type, number)
  }
  return fields
}

function messagesAt(fields: Fields, at: number, most: number): Fields[] {
  const found = fields.flatMap(([number, value]) => (number === at && typeof value !== 'number' ? [value] : []))
  if (found.length > most) throw new Error(`a list has more than ${most} elements`)
  return found.map(fieldsOf)
}

function numberAt(fields: Fields, at: number): number {
  const [, value] = fields.findLast(([number]) => number === at) ?? []
  return typeof value === 'number' ? value : 0
}

function textAt(fields: Fields, at: number): string {
  const [, value] = fields.findLast(([number]) => number === at) ?? []
  return value instanceof Uint8Array ? Buffer.from(value).toString() : ''
}

export function encodeLabels(labels: ReadonlyMap<string, string>): Uint8Array {
  const head = new BinaryWriter()
  for (const [name, value] of [...labels].sort(([a], [b]) => (a < b ? -1 : 1)))
    head.uint32(0x0a).fork().uint32(0x0a).string(name).uint32(0x12).string(value).join()
  return head.finish()
}

export function measureSample(timeMs: number): number {
  let bytes = 13
  for (let limit = 128; timeMs >= limit; limit *= 128) bytes++
  return bytes
}

/** The library's writer would allocate several times for each sample. */
export function encodeSamples({ timesMs, values }: Samples): Uint8Array {
  const samples = Buffer.alloc(20 * values.length)
  let at = 0
  for (const [k, value] of values.entries()) {
    const start = at
    samples[start] = 0x12
    samples[start + 2] = 0x09
    at = samples.writeDoubleLE(value, start + 3)
    samples[at++] = 0x10
    let rest = timesMs[k]!
    for (; rest >= 128; rest = Math.floor(rest / 128)) samples[at++] = 128 + (rest % 128)
    samples[at++] = rest
    samples[start + 1] = at - start - 2
  }
  return samples.subarray(0, at)
}

/** The answer is not compressed, because values hardly shrink and the node would stand still meanwhile. */
export function encodeSnappyHead(length: number): Uint8Array {
  const head = new BinaryWriter().uint32(length)
  if (length > 0) head.raw(Uint8Array.of(LITERAL)).fixed32(length - 1)
  return head.finish()
}

/** Begins a result within the answer, or a series within a result. */
export function encodeFieldHead(length: number): Uint8Array {
  return new BinaryWriter().uint32(0x0a).uint32(length).finish()
}
