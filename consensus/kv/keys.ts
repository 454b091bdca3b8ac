import { keyOf } from '../../protocols/shared/key-of.ts'
import type { KeyRange } from './types.ts'

/** Keys are held as latin1 strings, which sort like their bytes. A span has the keys with `from <= key < to`. */
export interface Span {
  readonly from: string
  /** Undefined if the span has no end. */
  readonly to: string | undefined
}

export function spanOf({ key, rangeEnd }: KeyRange): Span {
  const from = keyOf(key)
  if (rangeEnd === undefined || rangeEnd.length === 0) return { from, to: `${from}\0` }
  const to = keyOf(rangeEnd)
  return { from, to: to === '\0' ? undefined : to }
}

export function isWithin({ from, to }: Span, key: string): boolean {
  return key >= from && (to === undefined || key < to)
}

export function isSingle({ from, to }: Span): boolean {
  return to?.length === from.length + 1 && to === `${from}\0`
}

/** The keys that both spans have, or undefined if there can be none. */
export function overlapOf(a: Span, b: Span): Span | undefined {
  const from = a.from > b.from ? a.from : b.from
  const to = a.to === undefined || (b.to !== undefined && b.to < a.to) ? b.to : a.to
  return to === undefined || from < to ? { from, to } : undefined
}

export function bytesOfKey(key: string): Uint8Array {
  return Buffer.from(key, 'latin1')
}

/** The range of the keys that begin with a prefix. */
export function prefixRange(prefix: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  const rangeEnd = last === -1 ? Uint8Array.of(0) : Uint8Array.of(...prefix.subarray(0, last), prefix[last]! + 1)
  return { key: prefix.length === 0 ? Uint8Array.of(0) : prefix, rangeEnd }
}

/** Turns a key into printable ASCII for the state's tree. The two marks are its extremes, so the order is kept. */
export function escapeKey(key: string): string {
  return key.replace(/[^\x22-\x7d]/g, (character) => {
    const byte = character.charCodeAt(0)
    return `${byte < 0x22 ? '!' : '~'}${byte.toString(16).padStart(2, '0')}`
  })
}

export function unescapeKey(text: string): string {
  return text.replace(/[!~](..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}
