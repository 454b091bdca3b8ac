import * as dagCbor from '@ipld/dag-cbor'
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'

/**
 * Produces the same bytes as `@ipld/dag-cbor`, several times as fast. That library took half of the time spent on a
 * small message. It still handles values that are not plain data (a Map, a big integer), and reports encoding errors.
 */
export function encode(value: unknown): Uint8Array {
  at = 0
  return write(value, 0) ? buffer.slice(0, at) : dagCbor.encode(value)
}

/**
 * Like `encode`, for bytes that are dropped together with their neighbours in time. Small results share one buffer,
 * because a buffer of its own costs more than the encoding.
 */
export function encodeShared(value: unknown): Uint8Array {
  at = 0
  if (!write(value, 0)) return dagCbor.encode(value)
  if (at > SLAB_BYTES / 4) return buffer.slice(0, at)
  if (slabAt + at > slab.byteLength) [slab, slabAt] = [new ArrayBuffer(SLAB_BYTES), 0]
  const bytes = new Uint8Array(slab, slabAt, at)
  bytes.set(buffer.subarray(0, at))
  slabAt += at
  return bytes
}

/** Whether `encode` gives these bytes; none are allocated to find out. */
export function encodesTo(value: unknown, bytes: Uint8Array): boolean {
  at = 0
  const own = write(value, 0) ? buffer.subarray(0, at) : dagCbor.encode(value)
  return compareInNode === undefined ? equals(own, bytes) : compareInNode(own, bytes) === 0
}

/** This is undefined in a browser, and bundlers see no import. */
const compareInNode = globalThis.process?.getBuiltinModule?.('node:buffer')?.Buffer.compare
const MAX_DEPTH = 64
/** A longer text is quicker encoded by the library of the platform. */
const LONGEST_BY_HAND = 64
const FEW_KEYS = 16
const [UINT, NEGATIVE, BYTES, TEXT, LIST, MAP] = [0x00, 0x20, 0x40, 0x60, 0x80, 0xa0]
const [FALSE, TRUE, NULL, FLOAT] = [0xf4, 0xf5, 0xf6, 0xfb]
const encoder = new TextEncoder()
/** Grows to the largest value so far. The largest values are blocks of the chain, a few MiB at most. */
let buffer = new Uint8Array(4096)
let view = new DataView(buffer.buffer)
let at = 0
const SLAB_BYTES = 8192
let slab = new ArrayBuffer(0)
let slabAt = 0

/** @returns whether the value could be written; if not, the partial output must be discarded */
function write(value: unknown, depth: number): boolean {
  switch (typeof value) {
    case 'string':
      return writeText(value)
    case 'number':
      return writeNumber(value)
    case 'boolean':
      return writeByte(value ? TRUE : FALSE)
    case 'object':
      if (value === null) return writeByte(NULL)
      if (depth > MAX_DEPTH) return false
      if (Array.isArray(value)) return writeList(value, depth)
      if (value instanceof Uint8Array) return writeBytes(value)
      return isPlain(value) ? writeMap(value, depth) : writeLink(CID.asCID(value))
    default:
      return false
  }
}

function isPlain(value: object): value is Record<string, unknown> {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

function writeList(values: readonly unknown[], depth: number): boolean {
  writeHead(LIST, values.length)
  // Not `every`: it skips holes.
  for (const value of values) if (!write(value, depth + 1)) return false
  return true
}

function writeMap(value: Record<string, unknown>, depth: number): boolean {
  const keys = sorted(Object.keys(value))
  writeHead(MAP, keys.length)
  for (const key of keys) {
    // An object that looks like a CID may be one.
    if (key === '/' || key === 'asCID') return false
    if (!writeAscii(key) || !write(value[key], depth + 1)) return false
  }
  return true
}

/** Sorts in place. The few keys of a message are sorted by insertion: `sort` takes longer to set itself up. */
function sorted(keys: string[]): string[] {
  if (keys.length > FEW_KEYS) return keys.sort(inOrder)
  for (let next = 1; next < keys.length; next++) {
    const key = keys[next]!
    let to = next
    for (; to > 0 && inOrder(key, keys[to - 1]!) < 0; to--) keys[to] = keys[to - 1]!
    keys[to] = key
  }
  return keys
}

/** Shorter keys first (RFC 7049 §3.9): right for those that are ASCII, and no others are written here. */
function inOrder(one: string, other: string): number {
  return one.length - other.length || (one < other ? -1 : 1)
}

/** A tag, and the CID after a zero byte (IPLD's specification of dag-cbor). */
function writeLink(cid: CID | null): boolean {
  if (cid === null) return false
  writeByte(0xd8)
  writeByte(42)
  writeHead(BYTES, cid.bytes.length + 1)
  writeByte(0)
  return writeRaw(cid.bytes)
}

function writeNumber(value: number): boolean {
  if (Number.isSafeInteger(value)) {
    if (value < 0) writeHead(NEGATIVE, -1 - value)
    else writeHead(UINT, value)
    return true
  }
  if (!Number.isFinite(value)) return false
  reserve(9)
  buffer[at] = FLOAT
  view.setFloat64(at + 1, value)
  at += 9
  return true
}

function writeText(text: string): boolean {
  if (writeAscii(text)) return true
  const bytes = encoder.encode(text)
  writeHead(TEXT, bytes.length)
  return writeRaw(bytes)
}

/** @returns false, with nothing written, where a character is not ASCII */
function writeAscii(text: string): boolean {
  const { length } = text
  const start = at
  writeHead(TEXT, length)
  reserve(length)
  const isAscii =
    length > LONGEST_BY_HAND
      ? encoder.encodeInto(text, buffer.subarray(at, at + length)).read === length
      : copyAscii(text, length, buffer, at)
  at = isAscii ? at + length : start
  return isAscii
}

function copyAscii(text: string, length: number, target: Uint8Array, offset: number): boolean {
  for (let i = 0; i < length; i++) {
    // V8 has many kinds of strings, and would look `text.charCodeAt` up for each character.
    const code = String.prototype.charCodeAt.call(text, i)
    if (code > 0x7f) return false
    target[offset + i] = code
  }
  return true
}

function writeBytes(bytes: Uint8Array): boolean {
  writeHead(BYTES, bytes.length)
  return writeRaw(bytes)
}

function writeRaw(bytes: Uint8Array): boolean {
  reserve(bytes.length)
  buffer.set(bytes, at)
  at += bytes.length
  return true
}

function writeByte(byte: number): boolean {
  reserve(1)
  buffer[at++] = byte
  return true
}

/** Writes an item's major type, and its value or length (RFC 8949 §3). */
function writeHead(kind: number, value: number): void {
  reserve(9)
  if (value < 24) {
    buffer[at++] = kind + value
  } else if (value < 2 ** 8) {
    buffer[at++] = kind + 24
    buffer[at++] = value
  } else if (value < 2 ** 16) {
    buffer[at++] = kind + 25
    view.setUint16(at, value)
    at += 2
  } else if (value < 2 ** 32) {
    buffer[at++] = kind + 26
    view.setUint32(at, value)
    at += 4
  } else {
    buffer[at++] = kind + 27
    view.setUint32(at, Math.floor(value / 2 ** 32))
    view.setUint32(at + 4, value % 2 ** 32)
    at += 8
  }
}

function reserve(bytes: number): void {
  if (at + bytes <= buffer.length) return
  const larger = new Uint8Array(Math.max(2 * buffer.length, at + bytes))
  larger.set(buffer)
  buffer = larger
  view = new DataView(buffer.buffer)
}
