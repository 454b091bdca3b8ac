import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { DhtNamespace } from '../../../mesh/network/index.ts'

/** As in the reference implementation, a node drops a record that is not renewed within two days. */
const LIFETIME_MS = 48 * 3_600_000
/** The specification's limit. No node accepts a longer record. */
export const MAX_RECORD_BYTES = 10_240
const PREFIX = Buffer.from('/ipns/')

/** What an IPNS name stands for, signed by its key. */
export interface IpnsRecord {
  /** `/ipfs/CID[/path]`, or another `/ipns/…` */
  readonly value: string
  readonly sequence: bigint
  /** Unix ms */
  readonly expires: number
  /** How long a cache may keep the value. */
  readonly ttlS: number
  /** as every IPFS node takes it */
  readonly bytes: Uint8Array
}

/** Returns the DHT key of the record. */
export function recordKey(key: PeerId): Uint8Array {
  return Buffer.concat([PREFIX, key.toMultihash().bytes])
}

export async function signRecord(key: Ed25519PrivateKey, value: string, sequence: number): Promise<IpnsRecord> {
  const { createIPNSRecord, marshalIPNSRecord } = await import('ipns')
  return decode(marshalIPNSRecord(await createIPNSRecord(key, value, sequence, LIFETIME_MS)))
}

/** @throws {CodedError} E_IPNS_RECORD for one that is damaged, expired or signed by another key */
export async function readRecord(key: PeerId, bytes: Uint8Array): Promise<IpnsRecord> {
  try {
    await validate(recordKey(key), bytes)
    return await decode(bytes)
  } catch (cause) {
    throw new CodedError('E_IPNS_RECORD', `this is not a valid record of the IPNS name: ${messageOf(cause)}`, {
      hint: 'ask the publisher of the name for a new record',
      cause,
    })
  }
}

export function isNewer(one: IpnsRecord, other: IpnsRecord | undefined): boolean {
  return other === undefined || rankOf(one) > rankOf(other)
}

/**
 * Every IPNS node prefers the record with the higher sequence number, so an older one would have no effect.
 *
 * @param found - the newest valid record in the mesh
 * @param followed - the sequence number that the name has reached, whose record may have expired since
 * @throws {CodedError} E_IPNS_OLD
 */
export function refuseOlder(given: IpnsRecord, found: IpnsRecord | undefined, followed: bigint): void {
  const known = found !== undefined && found.sequence > followed ? found.sequence : followed
  if (given.sequence >= known && (isNewer(given, found) || given.value === found?.value)) return
  throw new CodedError(
    'E_IPNS_OLD',
    `the record was rejected: it has the sequence number ${given.sequence}, and a newer one with ${known} is known`,
    {
      hint: `have the name published with a sequence number above ${known}; in Kubo: ipfs name publish --sequence ${known + 1n}`,
    },
  )
}

/** By sequence; of two with the same, the one that is valid for longer. */
function rankOf({ sequence, expires }: Pick<IpnsRecord, 'sequence' | 'expires'>): bigint {
  return (sequence << 64n) + BigInt(expires)
}

/** The library is only loaded where there are such records. */
async function validate(key: Uint8Array, bytes: Uint8Array): Promise<void> {
  if (bytes.byteLength > MAX_RECORD_BYTES) throw new RangeError(`it is longer than ${MAX_RECORD_BYTES} bytes`)
  await (await import('ipns/validator')).ipnsValidator(key, bytes)
}

async function decode(bytes: Uint8Array): Promise<IpnsRecord> {
  const { unmarshalIPNSRecord } = await import('ipns')
  const { value, sequence, validity, ttl = 0n } = unmarshalIPNSRecord(bytes)
  const expires = Date.parse(validity)
  // The library accepts years that a Date cannot represent.
  if (Number.isNaN(expires)) throw new RangeError(`its validity is not a date: ${validity}`)
  return { value, sequence, expires, ttlS: Number(ttl / 1_000_000_000n), bytes }
}

/** The kind of records that the DHT of a mesh takes. */
export const ipnsRecords: DhtNamespace = {
  validate,
  sequence: async (bytes) => rankOf(await decode(bytes)),
}
