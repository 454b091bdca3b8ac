import { z } from 'zod'
import { ASK_RECOVER, command, suggest } from '../../../../protocols/shared/advice.ts'
import { defineCodec, type Codec } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { marked, unmarked } from '../../../base/storage/mark.ts'

/** The version of the log format, which is separate from the database's version. A newer one is refused. */
export const LOG_VERSION = 2
/** A log has the newest version only while it has a journal, because an earlier release would overlook those entries. */
export const VERSION_WITHOUT_JOURNAL = 1
/** The limit on an entry's data. It is above anything that the engine is given. */
export const MAX_ENTRY_BYTES = 8_388_608
const MAX_MEMBERS = 1024
const MAX_ROOT_BYTES = 128

const count = z.int().min(0)
const bytes = (max: number) => z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.byteLength <= max)
const members = z.array(z.int().min(1)).max(MAX_MEMBERS).readonly()

const configurationSchema = z.strictObject({
  voters: members,
  learners: members,
  votersOutgoing: members,
  learnersNext: members,
})

const identitySchema = z.strictObject({
  version: z.literal([VERSION_WITHOUT_JOURNAL, LOG_VERSION]),
  meshId: z.string().max(256),
  peerId: z.string().max(256),
  cell: z.string().max(256),
  incarnation: bytes(16),
})

/** Identifies the owner of the log. Only its version ever changes. */
export type LogIdentity = z.infer<typeof identitySchema>

const headSchema = z.strictObject({
  /** The number of batches and records of the journal written so far. */
  sequence: count,
  raftId: count,
  term: count,
  vote: count,
  commit: count,
  /** The log holds the entries from `snapshotIndex + 1` to `last`. */
  last: count,
  lastTerm: count,
  snapshotIndex: count,
  snapshotTerm: count,
})

/** The log's metadata, stored twice. It reveals a record that was lost, or an old record that reappeared. */
export type Head = z.infer<typeof headSchema>

const entrySchema = z.strictObject({
  index: z.int().min(1),
  term: count,
  /** Reveals a lost write: by Raft's Log Matching property, an index and a term identify all earlier entries. */
  previousTerm: count,
  kind: z.enum(['normal', 'change']),
  data: bytes(MAX_ENTRY_BYTES),
})

const snapshotSchema = z.strictObject({
  index: count,
  term: count,
  configuration: configurationSchema,
  root: bytes(MAX_ROOT_BYTES),
})

/** The format of a stored record: dag-cbor, followed by a checksum over the key and the body. */
export interface RecordFormat<T> {
  encode(key: Uint8Array, value: T): Uint8Array
  /** @throws {CodedError} E_CELL_LOG_CORRUPT naming the record */
  decode(key: Uint8Array, record: Uint8Array): T
}

const KIB = 1024
export const identityFormat = markedFormat(defineCodec('cell log identity', KIB, identitySchema))
/** Reads the version alone, also of a record that a newer release wrote. */
export const versionFormat = markedFormat(defineCodec('cell log version', 64 * KIB, z.object({ version: count })))
export const headFormat = markedFormat(defineCodec('cell log head', KIB, headSchema))
export const snapshotFormat = markedFormat(defineCodec('cell log snapshot', 64 * KIB, snapshotSchema))
export const entryFormat = markedFormat(defineCodec('cell log entry', MAX_ENTRY_BYTES + KIB, entrySchema))

/** Big-endian, so that entries lie in the order of their indexes. */
export function entryKey(index: number): Uint8Array {
  const key = Buffer.allocUnsafe(8)
  key.writeBigUInt64BE(BigInt(index))
  return key
}

export function indexOfKey(key: Uint8Array): number {
  if (key.byteLength !== 8) throw corruptLog(`it has a key of ${key.byteLength} bytes`)
  return Number(Buffer.from(key.buffer, key.byteOffset, 8).readBigUInt64BE())
}

const KEEP_FELLOW = command('recover', ['--keep', 'NAME'], { on: 'fellow', if: 'damaged' })
/** A node can rejoin only a cell that has a leader, and the second of two voters has none without it. */
export const REJOIN = suggest`If the cell has only one other voter, first run ${KEEP_FELLOW} there, with that node’s name. On this node, run ${ASK_RECOVER}`
/** A node that has forgotten a vote or an entry must not vote under its old id. */
const REJOIN_HINT = suggest`nothing was changed, and this node does not vote. ${REJOIN}. Do not put an older log back, because the node could vote twice`

export function corruptLog(what: string, cause?: unknown): CodedError {
  return new CodedError('E_CELL_LOG_CORRUPT', `the Raft log is damaged: ${what}`, { hint: REJOIN_HINT, cause })
}

function markedFormat<T>(codec: Codec<T>): RecordFormat<T> {
  return {
    encode: (key, value) => marked(key, codec.encode(value)),
    decode(key, record) {
      const body = unmarked(key, record)
      if (body === undefined) throw corruptLog(`${codec.name} ${nameOf(key)} does not match its checksum`)
      try {
        return codec.decode(body)
      } catch (error) {
        throw corruptLog(`${codec.name} ${nameOf(key)} cannot be decoded`, error)
      }
    },
  }
}

function nameOf(key: Uint8Array): string {
  return key.byteLength === 8 ? String(indexOfKey(key)) : `“${Buffer.from(key).toString()}”`
}
