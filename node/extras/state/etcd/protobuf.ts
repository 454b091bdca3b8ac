import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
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
/** Bytes, a long list, or an unsigned number of 32 bits that is written as a varint. */
type Part = Uint8Array | number | LongList

/** The value of a repeated field of messages that is too long to be held in memory. */
export class LongList {
  /** Must yield the same messages each time. With `sizesOnly`, their bytes need only have the right lengths. */
  readonly pages: (sizesOnly?: boolean) => AsyncIterable<readonly object[]>
  /** The encoder fills these in. */
  length = 0
  field: Field | undefined

  constructor(pages: LongList['pages']) {
    this.pages = pages
  }
}

/** gRPC's clients take no larger message. */
const MAX_MESSAGE_BYTES = 2 ** 31 - 1

/** Only transactions nest and repeat. These limits are above those of the store, and stop the decoder early. */
export const MAX_DEPTH = 20
export const MAX_ELEMENTS = 16_384

const MAX_KEPT_IDS = 256
const idVarints = new Map<string, Uint8Array>()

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
    const parts: Part[] = []
    const size = this.#write(parts, value as Values)
    const frame = joined(parts, size, 5)
    frame[0] = 0
    frame.writeUInt32BE(size, 1)
    return frame
  }

  /** Like `frame`, for a message with long lists. The length comes first, so each list is measured before it is read. */
  async *pieces(value: T, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const parts: Part[] = []
    let size = this.#write(parts, value as Values)
    for (const list of parts.splice(0).filter((part) => part instanceof LongList)) {
      for await (const page of list.pages(true)) {
        signal.throwIfAborted()
        list.length += Message.#writePage([], list, page)
        checkSize(size + list.length)
      }
      size += list.length
    }
    const prefix = Buffer.alloc(5)
    prefix.writeUInt32BE(checkSize(this.#write(parts, value as Values)), 1)
    const waiting: Part[] = [prefix]
    const flush = (): Buffer => {
      const bytes = waiting.reduce((sum: number, part) => sum + sizeOf(part), 0)
      return joined(waiting.splice(0), bytes)
    }
    for (const part of parts) {
      if (!(part instanceof LongList)) waiting.push(part)
      else
        for await (const page of part.pages()) {
          Message.#writePage(waiting, part, page)
          yield flush()
        }
    }
    yield flush()
  }

  static #writePage(parts: Part[], { field }: LongList, page: readonly object[]): number {
    return page.reduce((size: number, one) => size + Message.#writeValue(parts, field![0], field![1], one), 0)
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

  /** Lists the parts of a message first, so that one buffer is enough. @returns their size */
  #write(parts: Part[], values: Values): number {
    let size = 0
    for (const [name, [number, kind, repeated]] of this.fields) {
      const value = values[name]
      if (value === undefined) continue
      if (repeated && value instanceof LongList) {
        value.field = [number, kind]
        size += add(parts, value)
      } else if (repeated) for (const one of value as unknown[]) size += Message.#writeValue(parts, number, kind, one)
      else if (!isDefault(kind, value)) size += Message.#writeValue(parts, number, kind, value)
    }
    return size
  }

  static #writeValue(parts: Part[], number: number, kind: Kind, value: unknown): number {
    const tagSize = add(parts, (number << 3) | wireTypeOf(kind))
    if (typeof kind === 'function') {
      const at = parts.push(0) - 1
      const size = (parts[at] = kind().#write(parts, value as Values))
      return tagSize + sizeOf(size) + size
    }
    if (kind === 'bytes' || kind === 'string') {
      const bytes = kind === 'bytes' ? (value as Uint8Array) : Buffer.from(value as string)
      return tagSize + add(parts, bytes.length) + add(parts, bytes)
    }
    if (typeof kind === 'object') return tagSize + add(parts, kind.indexOf(value as string))
    if (kind === 'id' || kind === 'uid') return tagSize + add(parts, varintOfId(value as string))
    const whole = Number(value)
    return tagSize + add(parts, whole === whole >>> 0 ? whole : varintOf(BigInt(whole)))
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

function checkSize(bytes: number): number {
  if (bytes <= MAX_MESSAGE_BYTES) return bytes
  throw new GrpcError(
    'ResourceExhausted',
    `grpc: trying to send message larger than max (${bytes} vs. ${MAX_MESSAGE_BYTES})`,
  )
}

/** @param at - the room that is left before the parts, of which none may be a long list */
function joined(parts: readonly Part[], size: number, at = 0): Buffer {
  const bytes = Buffer.allocUnsafe(at + size)
  for (const part of parts) at = writePart(bytes, at, part as Exclude<Part, LongList>)
  return bytes
}

function add(parts: Part[], part: Part): number {
  parts.push(part)
  return sizeOf(part)
}

function sizeOf(part: Part): number {
  return typeof part === 'number' ? Math.ceil((32 - Math.clz32(part | 1)) / 7) : part.length
}

/** @returns the position after the part */
function writePart(frame: Buffer, at: number, part: Exclude<Part, LongList>): number {
  if (typeof part !== 'number') {
    frame.set(part, at)
    return at + part.length
  }
  for (; part > 0x7f; part >>>= 7) frame[at++] = part | 0x80
  frame[at] = part
  return at + 1
}

/** Every answer has the ids of the cluster and of the member, and big integers are slow. */
function varintOfId(id: string): Uint8Array {
  let bytes = idVarints.get(id)
  if (bytes === undefined) {
    if (idVarints.size >= MAX_KEPT_IDS) idVarints.clear()
    idVarints.set(id, (bytes = varintOf(BigInt(`0x0${id}`))))
  }
  return bytes
}

function varintOf(number: bigint): Uint8Array {
  const bytes: number[] = []
  let rest = BigInt.asUintN(64, number)
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
  bytes.push(Number(rest))
  return Uint8Array.from(bytes)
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

export function isDefault(kind: Kind, value: unknown): boolean {
  if (typeof kind === 'object') return value === kind[0]
  return kind === 'bytes' ? (value as Uint8Array).length === 0 : !value
}
