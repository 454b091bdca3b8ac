import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { decode as readVarint, encode as varint, encodingLength } from 'uint8-varint'
import { allocUnsafe } from 'uint8arrays/alloc'
import { concat } from 'uint8arrays/concat'
import type { Range } from '../../../base/storage/sublevel.ts'
import type { HeldStat, LocalPin } from './types.ts'

/**
 * The rows of the index. A CID and a multihash tell their own length, so no key is the beginning of
 * another pin's key.
 *
 * | key                  | value                                                              |
 * |----------------------|--------------------------------------------------------------------|
 * | `p` root             | PinRecord, JSON                                                    |
 * | `m` root multihash   | codecs by which its links were taken, varints; empty in mode direct |
 * | `w` root CIDv1       | depth, varint: a block that the walk wants yet                     |
 * | `c` multihash        | pins and parts that hold the block, and its bytes                  |
 * | `l` CIDv1            | the links of a part (`parts.ts`), as references                    |
 * | `r` CIDv1            | pins and parts that refer to the part, and the bytes of its block  |
 * | `s` root `l` CIDv1   | the links of this block that the pin has borrowed, as references   |
 * | `s` root `p` CIDv1   | the pin's reference to this part                                   |
 * | `u` root             | nothing: what is left of the rows of this root goes                |
 * | `t`                  | HeldStat, JSON                                                     |
 */
export interface PinRecord extends Omit<LocalPin, 'cid'> {
  /** Followed so far, repeated ones too. */
  links: number
  totalBytes: number | null
  /** Set if the pin may have `s` rows. Its `blocks` and `bytes` are then exact only once it has been whole. */
  isShared?: true
}

/** A counted reference to a block, or to a part. */
export interface Reference {
  /** The multihash, as `keyOf` spells it. */
  hash: string
  codec: number
  bytes: number
  isPart: boolean
}

export interface Count {
  pins: number
  bytes: number
}

export const TOTALS_KEY = key('t')
export const pinKey = (root: Uint8Array): Uint8Array => key('p', root)
export const memberKey = (root: Uint8Array, multihash: Uint8Array): Uint8Array => key('m', root, multihash)
export const wantedKey = (root: Uint8Array, cid: CID): Uint8Array => key('w', root, cid.bytes)
export const countKey = (multihash: Uint8Array): Uint8Array => key('c', multihash)
export const leavingKey = (root: Uint8Array): Uint8Array => key('u', root)

export const partKey = (cid: Uint8Array): Uint8Array => key('l', cid)
export const partCountKey = (cid: Uint8Array): Uint8Array => key('r', cid)
export const referencesKey = (root: Uint8Array, kind: 'links' | 'part', cid: Uint8Array): Uint8Array =>
  key('s', root, key(kind, cid))

export const referencesOf = (root: Uint8Array): Range => rowsUnder(key('s', root))
export const allPins = (): Range => rowsUnder(key('p'))
export const allCounts = (): Range => rowsUnder(key('c'))
export const allLeaving = (): Range => rowsUnder(key('u'))
export const membersOf = (root: Uint8Array): Range => rowsUnder(key('m', root))
export const wantedOf = (root: Uint8Array): Range => rowsUnder(key('w', root))

/** What follows the letter, and the root where there is one. */
export const keyEnd = (bytes: Uint8Array, root: Uint8Array = new Uint8Array()): Uint8Array =>
  bytes.subarray(1 + root.byteLength)

export const encodeJson = (value: PinRecord | HeldStat): Uint8Array => Buffer.from(JSON.stringify(value))
export const decodePin = (bytes: Uint8Array): PinRecord => JSON.parse(Buffer.from(bytes).toString()) as PinRecord

export function localPin(root: CID, record: PinRecord): LocalPin {
  const { mode, state, blocks, bytes, since, error } = record
  return {
    cid: root.toString(),
    mode,
    state,
    blocks,
    bytes,
    since,
    ...(error === undefined ? {} : { error }),
    ...(record.wasWhole && state !== 'pinned' && { wasWhole: true }),
  }
}

export function decodeTotals(bytes: Uint8Array | undefined): HeldStat {
  if (bytes === undefined) return { pins: { pinning: 0, pinned: 0, failed: 0 }, blocks: 0, bytes: 0 }
  return JSON.parse(Buffer.from(bytes).toString()) as HeldStat
}

export function encodeCount({ pins, bytes }: Count): Uint8Array {
  return concat([varint(pins), varint(bytes)])
}

export function decodeCount(value: Uint8Array): Count {
  const [pins = 0, bytes = 0] = decodeVarints(value)
  return { pins, bytes }
}

export const encodeVarints = (numbers: readonly number[]): Uint8Array => concat(numbers.map((n) => varint(n)))

export function decodeVarints(bytes: Uint8Array): number[] {
  const numbers: number[] = []
  for (let at = 0; at < bytes.byteLength; at += encodingLength(numbers.at(-1)!)) numbers.push(readVarint(bytes, at))
  return numbers
}

export const multihashOf = ({ hash }: Pick<Reference, 'hash'>): Uint8Array => Buffer.from(hash, 'latin1')
export const cidBytesOf = (reference: Reference): Uint8Array =>
  Buffer.concat([Uint8Array.of(1), varint(reference.codec), multihashOf(reference)])

/** Each reference is the size of its block, twice its codec plus one for a part, the length of its multihash, and that. */
export function encodeReferences(references: readonly Reference[]): Uint8Array {
  const row = Buffer.allocUnsafe(references.reduce((sum, { hash }) => sum + 24 + hash.length, 0))
  let at = 0
  for (const { hash, codec, bytes, isPart } of references) {
    for (const number of [bytes, codec * 2 + Number(isPart), hash.length]) {
      varint(number, row, at)
      at += encodingLength(number)
    }
    at += row.write(hash, at, 'latin1')
  }
  return row.subarray(0, at)
}

/** Appends the references of a row to a list. A row that does not exist has none. */
export function decodeReferences(value: Uint8Array = new Uint8Array(), list: Reference[] = []): Reference[] {
  const row = Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  let at = 0
  const next = (): number => {
    const number = readVarint(row, at)
    at += encodingLength(number)
    return number
  }
  while (at < row.length) {
    const [bytes, kind, length] = [next(), next(), next()]
    list.push({ hash: row.toString('latin1', at, (at += length)), codec: kind >> 1, bytes, isPart: kind % 2 === 1 })
  }
  return list
}

/** Blocks are the same in both versions; rows know them by version 1. */
export const asV1 = (cid: CID): CID => cid.toV1()

/** Returns the CID of a row's block. The codec is `raw` if no row has one. */
export function cidOf(multihash: Uint8Array, codec: number = raw.code): CID {
  return CID.createV1(codec, Digest.decode(multihash))
}

/** The first key that does not begin with `prefix`. */
export function beyond(prefix: Uint8Array): Uint8Array {
  const end = Uint8Array.from(prefix.subarray(0, prefix.findLastIndex((byte) => byte !== 0xff) + 1))
  end[end.length - 1]!++
  return end
}

export function rowsUnder(prefix: Uint8Array): Range & { gte: Uint8Array } {
  return { gte: prefix, lt: beyond(prefix) }
}

function key(letter: string, first: ArrayLike<number> = [], second: ArrayLike<number> = []): Uint8Array {
  const bytes = allocUnsafe(1 + first.length + second.length)
  bytes[0] = letter.charCodeAt(0)
  bytes.set(first, 1)
  bytes.set(second, 1 + first.length)
  return bytes
}
