import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { decode, encode, encodingLength } from 'uint8-varint'
import { CodedError } from '../../../../protocols/shared/errors.ts'

const [VERSION, VERSION_WITH_PLACE] = [1, 2]

/** A position in a pack. */
export interface Place {
  pack: number
  offset: number
}

export function isSamePlace(a: Place | undefined, b: Place | undefined): boolean {
  return a?.pack === b?.pack && a?.offset === b?.offset
}

/** What the index knows of one block. */
export interface Row {
  bytes: number
  /** The block has no file of its own. It lies in a pack if it has a place, and else in the index's database. */
  packed: boolean
  place?: Place
  /** The codecs under which the block was put, earliest first. It is empty if only its file was found. */
  codecs: readonly number[]
}

export function cidOf(key: Uint8Array, row: Row | undefined): CID {
  return CID.createV1(row?.codecs[0] ?? raw.code, Digest.decode(key))
}

/** Varints: version; pack and offset, or in version 1 packed (1) or file (0); bytes; codecs. */
export function encodeRow({ bytes, packed, place, codecs }: Row): Uint8Array {
  const head = place === undefined ? [VERSION, packed ? 1 : 0] : [VERSION_WITH_PLACE, place.pack, place.offset]
  const numbers = [...head, bytes, ...codecs]
  const encoded = new Uint8Array(numbers.reduce((sum, number) => sum + encodingLength(number), 0))
  let at = 0
  for (const number of numbers) {
    encode(number, encoded, at)
    at += encodingLength(number)
  }
  return encoded
}

/** @throws {CodedError} E_DATA_VERSION */
export function decodeRow(encoded: Uint8Array): Row {
  const [version, ...numbers] = numbersOf(encoded)
  if (version === VERSION_WITH_PLACE) {
    const [pack = 0, offset = 0, bytes = 0, ...codecs] = numbers
    return { bytes, packed: true, place: { pack, offset }, codecs }
  }
  const [packed, bytes = 0, ...codecs] = numbers
  if (version !== VERSION) {
    throw new CodedError('E_DATA_VERSION', `the index of the block store has a row of version ${version}`, {
      hint: 'install the release that wrote it again; data is never downgraded',
    })
  }
  return { bytes, packed: packed === 1, codecs }
}

function numbersOf(encoded: Uint8Array): number[] {
  const numbers: number[] = []
  for (let at = 0; at < encoded.byteLength; at += encodingLength(numbers.at(-1)!)) numbers.push(decode(encoded, at))
  return numbers
}
