// The half of Bitswap 1.2.0 that a server needs (https://specs.ipfs.tech/bitswap-protocol/).
import { CID } from 'multiformats/cid'
import { reader } from 'protons-runtime'
import { encode as varint } from 'uint8-varint'

export const BITSWAP_PROTOCOL = '/ipfs/bitswap/1.2.0'
/** The limit of the specification and of Kubo, which sends a new peer all its wants in messages of over 2 MiB. */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024
/** The largest message has room for fewer real wants than this. Tiny fields would cost far more time and memory. */
const MAX_FIELDS = 131_072
const MAX_ENTRY_FIELDS = 16
const MAX_CID_BYTES = 256

const VARINT = 0
const LENGTH_DELIMITED = 2
/** The numbers of the protobuf fields. */
const MESSAGE = { wantlist: 1, payload: 3, presence: 4 }
const WANTLIST_ENTRY = 1
const ENTRY = { cid: 1, priority: 2, cancel: 3, wantType: 4, sendDontHave: 5 }

export interface Want {
  cid: CID
  priority: number
  isCancel: boolean
  /** The peer only asks whether we have the block. */
  isProbe: boolean
  /** The peer wants to be told if we lack the block. */
  wantsRefusal: boolean
}

/**
 * Decodes one want at a time, so that a reader can stop while its queue is full. A want without a usable CID gives undefined.
 *
 * @throws if the message is malformed
 */
export function* wantsIn(message: Uint8Array): Generator<Want | undefined> {
  const [wantlist = new Uint8Array()] = bytesIn(message, MESSAGE.wantlist)
  for (const entry of bytesIn(wantlist, WANTLIST_ENTRY)) {
    const fields = new Map(fieldsIn(entry, MAX_ENTRY_FIELDS))
    const [cid, priority] = [fields.get(ENTRY.cid), fields.get(ENTRY.priority)]
    if (typeof cid !== 'object' || cid.length > MAX_CID_BYTES) yield undefined
    else
      yield {
        // A view would keep the whole message in memory.
        cid: CID.decode(new Uint8Array(cid)),
        priority: typeof priority === 'number' ? priority : 0,
        isCancel: fields.get(ENTRY.cancel) === 1,
        isProbe: fields.get(ENTRY.wantType) === 1,
        wantsRefusal: fields.get(ENTRY.sendDontHave) === 1,
      }
  }
}

export function blockMessage({ version, code, multihash }: CID, bytes: Uint8Array): Uint8Array {
  const prefix = [version, code, multihash.code, multihash.size].map((number) => varint(number))
  return Buffer.concat(field(MESSAGE.payload, [...field(1, prefix), ...field(2, [bytes])]))
}

export function presenceMessage(presences: readonly { cid: CID; isHeld: boolean }[]): Uint8Array {
  const typeOf = (isHeld: boolean): Uint8Array => Uint8Array.of((2 << 3) | VARINT, isHeld ? 0 : 1)
  return Buffer.concat(
    presences.flatMap(({ cid, isHeld }) => field(MESSAGE.presence, [...field(1, [cid.bytes]), typeOf(isHeld)])),
  )
}

function field(number: number, parts: readonly Uint8Array[]): Uint8Array[] {
  const length = parts.reduce((sum, part) => sum + part.length, 0)
  return [Uint8Array.of((number << 3) | LENGTH_DELIMITED), varint(length), ...parts]
}

function* fieldsIn(message: Uint8Array, maxFields = MAX_FIELDS): Generator<[number, Uint8Array | number]> {
  const input = reader(message)
  for (let count = 0; input.pos < input.len; count++) {
    if (count === maxFields) throw new RangeError('the message has too many fields')
    const tag = input.uint32()
    if ((tag & 7) === LENGTH_DELIMITED) yield [tag >>> 3, input.bytes()]
    else if ((tag & 7) === VARINT) yield [tag >>> 3, input.int32()]
    else throw new RangeError(`Bitswap has no field of the wire type ${tag & 7}`)
  }
}

function* bytesIn(message: Uint8Array, wanted: number): Generator<Uint8Array> {
  for (const [number, value] of fieldsIn(message)) if (number === wanted && typeof value === 'object') yield value
}
