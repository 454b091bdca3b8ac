import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { etcdError, GrpcError } from './status.ts'

/**
 * - `int` is an int64 as a number. A value beyond the safe integers becomes the nearest safe one.
 * - `id` is all 64 bits of an integer as 16 hexadecimal digits. Zero is the empty string.
 * - `uid` is the same, but unsigned in JSON.
 * - A list of names is an enum.
 * - A function returns a nested message, which may be defined later.
 */
export type Kind = 'bytes' | 'string' | 'bool' | 'int' | 'id' | 'uid' | readonly string[] | (() => Message<object>)
type Field = readonly [number: number, kind: Kind, repeated?: 'repeated']
export type Values = Record<string, unknown>

/** Only transactions nest and repeat. These limits are above those of the store, and stop the decoder early. */
export const MAX_DEPTH = 20
const MAX_ELEMENTS = 16_384

/** The codec of one protobuf message. Fields that are not on the wire are absent, except for repeated ones. */
export class Message<T extends object> {
  /** etcd's names of the fields, where they are not ours in snake case. */
  readonly jsonNames: Readonly<Record<string, string>>
  readonly fields: readonly (readonly [name: string, field: Field])[]
  readonly #byNumber: ReadonlyMap<number, readonly [name: string, field: Field]>

  constructor(fields: Readonly<Record<string, Field>>, jsonNames: Readonly<Record<string, string>> = {}) {
    this.jsonNames = jsonNames
    this.fields = Object.entries(fields)
    this.#byNumber = new Map(this.fields.map((entry) => [entry[1][0], entry]))
  }

  /** Returns the message with gRPC's prefix: a flag for compression, and the length. */
  frame(value: T): Uint8Array {
    const writer = new BinaryWriter().raw(new Uint8Array(5))
    this.#write(writer, value as Values)
    const bytes = writer.finish()
    const frame = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    frame.writeUInt32BE(frame.length - 5, 1)
    return frame
  }

  /** @throws {GrpcError} */
  decode(bytes: Uint8Array, maxElements = MAX_ELEMENTS): T {
    try {
      return this.#read(new BinaryReader(bytes), bytes.length, 0, { elements: maxElements }) as T
    } catch (error) {
      if (error instanceof GrpcError) throw error
      throw new GrpcError('InvalidArgument', 'kairos: the request is not a valid protobuf message of this method')
    }
  }

  #write(writer: BinaryWriter, values: Values): void {
    for (const [name, [number, kind, repeated]] of this.fields) {
      const value = values[name]
      if (value === undefined) continue
      if (repeated) for (const one of value as unknown[]) Message.#writeValue(writer, number, kind, one)
      else if (!isDefault(kind, value)) Message.#writeValue(writer, number, kind, value)
    }
  }

  static #writeValue(writer: BinaryWriter, number: number, kind: Kind, value: unknown): void {
    writer.tag(number, wireTypeOf(kind))
    if (typeof kind === 'function') {
      kind().#write(writer.fork(), value as Values)
      writer.join()
    } else if (typeof kind === 'object') writer.uint32(kind.indexOf(value as string))
    else if (kind === 'bytes') writer.bytes(value as Uint8Array)
    else if (kind === 'string') writer.string(value as string)
    else if (kind === 'bool') writer.bool(value as boolean)
    else if (kind === 'id' || kind === 'uid') writer.uint64(BigInt(`0x0${value as string}`))
    else if (value === (value as number) >>> 0) writer.uint32(value as number)
    else writer.int64(BigInt(value as number))
  }

  #read(reader: BinaryReader, end: number, depth: number, left: { elements: number }): Values {
    if (depth > MAX_DEPTH) throw etcdError('E_KV_TOO_MANY_OPERATIONS')
    const values: Values = {}
    for (const [name, field] of this.fields) if (field[2]) values[name] = []
    while (reader.pos < end) {
      const [number, wireType] = reader.tag()
      const entry = this.#byNumber.get(number)
      if (entry === undefined) {
        reader.skip(wireType, number)
        continue
      }
      const [name, [, kind, repeated]] = entry
      const isPacked = repeated && wireType === WireType.LengthDelimited && wireTypeOf(kind) === WireType.Varint
      if (!isPacked && wireType !== wireTypeOf(kind)) throw new RangeError('wrong wire type')
      const packEnd = isPacked ? reader.uint32() + reader.pos : reader.pos + 1
      while (reader.pos < packEnd) {
        if ((repeated || typeof kind === 'function') && --left.elements < 0) throw etcdError('E_KV_TOO_MANY_OPERATIONS')
        const value =
          typeof kind === 'function'
            ? kind().#read(reader, reader.uint32() + reader.pos, depth + 1, left)
            : readScalar(reader, kind, name)
        if (repeated) (values[name] as unknown[]).push(value)
        else values[name] = value
      }
    }
    if (reader.pos !== end) throw new RangeError('a field is longer than its message')
    return values
  }
}

function readScalar(reader: BinaryReader, kind: Exclude<Kind, () => unknown>, name: string): unknown {
  if (kind === 'bytes') return reader.bytes()
  if (kind === 'string') return reader.string()
  if (kind === 'bool') return reader.bool()
  const number = BigInt(reader.int64())
  if (kind === 'id' || kind === 'uid') return idOf(number)
  if (kind === 'int') return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(number)))
  const known = kind[Number(number)]
  if (known !== undefined) return known
  if (name.startsWith('sort')) throw new GrpcError('InvalidArgument', 'etcdserver: invalid sort option')
  throw new GrpcError('InvalidArgument', `kairos: the field ${name} cannot be ${number}`)
}

export function idOf(number: bigint): string {
  return number === 0n ? '' : BigInt.asUintN(64, number).toString(16).padStart(16, '0')
}

function wireTypeOf(kind: Kind): WireType {
  const hasLength = typeof kind === 'function' || kind === 'bytes' || kind === 'string'
  return hasLength ? WireType.LengthDelimited : WireType.Varint
}

function isDefault(kind: Kind, value: unknown): boolean {
  if (typeof kind === 'object') return value === kind[0]
  return kind === 'bytes' ? (value as Uint8Array).length === 0 : !value
}
