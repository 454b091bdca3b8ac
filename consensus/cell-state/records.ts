import { z } from 'zod'
import { defineCodec, type Codec } from '../../protocols/shared/codec.ts'
import {
  certificateSchema,
  complexSchema,
  incarnationSchema,
  nonceSchema,
  peerIdSchema,
  reasonSchema,
  whole,
} from './fields.ts'
import { MAX_VALUE_BYTES } from './limits.ts'
import { get, type Tree } from './tree.ts'

/** Version of the layout below; a state of another one is refused. */
export const STATE_FORMAT = 1

const record = <T>(name: string, schema: z.ZodType<T>): Codec<T> => defineCodec(name, MAX_VALUE_BYTES, schema)

/**
 * A codec for a record that every command reads and that seldom changes. Consecutive reads of the same bytes share a
 * value.
 */
function hotRecord<T>(name: string, schema: z.ZodType<T>): Codec<Readonly<T>> {
  const codec = record(name, schema)
  let last: { bytes: Uint8Array; value: T } | undefined
  return {
    ...codec,
    decode(bytes) {
      if (last?.bytes !== bytes) last = { bytes, value: codec.decode(bytes) }
      return last.value
    },
  }
}

/** @throws {CodedError} E_FRAME_SCHEMA or the like when the record is damaged */
export function readRecord<T>(tree: Tree, key: string, codec: Codec<T>): T | undefined {
  const bytes = get(tree, key)
  return bytes && codec.decode(bytes)
}

/** Keys of the state. Numbers in them are padded, so that their order is the order of the keys. */
export const KEY = {
  format: 'meta/format',
  applied: 'meta/applied',
  configuration: 'meta/configuration',
  nextRaftId: 'meta/next-raft-id',
  sessions: 'meta/sessions',
  nextSeat: 'meta/next-seat',
  /** what the cell last attested to the mesh */
  attested: 'meta/attested',
  /** index of the last change of what other cells read */
  shared: 'meta/shared',
  /** the secret from which the salts of proofs are derived */
  proofSecret: 'meta/proof-secret',
  /** the total number of pins */
  pinCount: 'meta/pins',
  member: (peerId: string) => `member/${peerId}`,
  /** peer id of a member as UTF-8; gone as soon as the member is to leave the configuration */
  raft: (id: number) => `raft/${padded(id)}`,
  /** when the node was marked as one that sleeps */
  sleeper: (peerId: string) => `sleeper/${peerId}`,
  /** who granted the node the right `issue`, and when */
  grant: (peerId: string) => `grant/${peerId}`,
  roster: (peerId: string) => `roster/${peerId}`,
  /** present once the cell stores its roster */
  rosterProgress: 'meta/roster',
  certificate: (subject: string) => `cert/${subject}`,
  revocation: (peerId: string) => `revoked/${peerId}`,
  ticket: (nonce: Uint8Array) => `ticket/${hex(nonce)}`,
  redemption: (nonce: Uint8Array, subject: string) => `ticket/${hex(nonce)}/${subject}`,
  ticketEnd: (time: number, nonce: Uint8Array) => `ticket-end/${padded(time)}/${hex(nonce)}`,
  /** Escaped, since keys are ASCII. */
  name: (name: string) => `name/${encodeURIComponent(name)}`,
  nameOf: (peerId: string) => `named/${peerId}`,
  renamed: (peerId: string) => `renamed/${peerId}`,
  namesVersion: 'meta/names',
  label: (peerId: string, key: string) => `label/${peerId}/${key}`,
  pin: (cid: string) => `pin/${cid}`,
  /** the peer id of the seat's permanent owner */
  seat: (seat: number) => `seat/${padded(seat)}`,
  /** how many pins are allocated to it */
  seatPins: (seat: number) => `seat-pins/${padded(seat)}`,
  seatSpace: (seat: number) => `seat-space/${padded(seat)}`,
  session: (client: string) => `session/${client}`,
  sessionUse: (index: number, client: string) => `session-use/${padded(index)}/${client}`,
  /** a feature's own map, and how full it is */
  feature: (name: string, key: string) => `feature/${name}/${key}`,
  featureUse: (name: string) => `feature-use/${name}`,
  result: (client: string, slot: number) => `session/${client}/${String(slot).padStart(4, '0')}`,
} as const

/** The greatest whole number has 16 digits. */
function padded(value: number): string {
  return String(value).padStart(16, '0')
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('hex')
}

/** `time` is the latest time that any command up to this point has carried, in Unix milliseconds. */
export interface AppliedMark {
  readonly index: number
  readonly term: number
  readonly time: number
}

const ids = z.array(z.int().min(1)).readonly()
export const formatRecord = record('state format', whole)
export const textRecord = record('state text', z.string())
export const counterRecord = record('state counter', whole)
/** [index, term, time]: a list, since every command writes it, and maps take four times as long. */
export const appliedRecord = record('state applied', z.tuple([whole, whole, whole]))
export const configurationRecord = hotRecord(
  'state configuration',
  z.strictObject({ voters: ids, learners: ids, votersOutgoing: ids, learnersNext: ids }),
)

/**
 * A current or former member of the cell. `seat`: small number under which the pins name it, the same for all
 * incarnations of the peer, never another's; `joining` until it has caught up, then `voter`; `since`: time of the last
 * change, Unix milliseconds; `draining`: gets no copies; `leaving`: the mesh is told before that epoch that the cell
 * does without it; `reason`: why it was removed.
 */
export const memberRecord = hotRecord(
  'state member',
  z.strictObject({
    id: z.int().min(1),
    seat: whole,
    incarnation: incarnationSchema,
    status: z.enum(['joining', 'voter', 'removed']),
    since: whole,
    draining: z.literal(true).exactOptional(),
    leaving: whole.exactOptional(),
    reason: reasonSchema.exactOptional(),
  }),
)
export type MemberRecord = ReturnType<typeof memberRecord.decode>

export const certificateRecord = record(
  'state certificate',
  z.strictObject({ certificate: certificateSchema, issuer: peerIdSchema, issued: whole }),
)
export type CertificateRecord = ReturnType<typeof certificateRecord.decode>

export const revocationRecord = record(
  'state revocation',
  z.strictObject({ by: peerIdSchema, reason: reasonSchema, time: whole }),
)
export type RevocationRecord = ReturnType<typeof revocationRecord.decode>

/** `t` is the T_cell of `epoch` in Q1.30, or null if no member reported. `index` is that of the log entry. */
export const attestedRecord = record(
  'state attested',
  z.strictObject({ epoch: whole, index: whole, t: complexSchema.nullable() }),
)
export type AttestedRecord = ReturnType<typeof attestedRecord.decode>

/** `used` is the number of subjects that have redeemed the ticket, out of `uses`. */
export const ticketRecord = record(
  'state ticket',
  z.strictObject({ nonce: nonceSchema, used: whole, uses: whole, expires: whole }),
)

/**
 * The result of a command. For a refusal, branch on `code`; `at` is the index of the pin concerned, from 0. With
 * E_PIN_SHORT, `wants` is the minimum number of copies and `has` is the number of available failure domains.
 */
export type Result =
  | { readonly ok: true; readonly raftId?: number; readonly certificate?: Uint8Array; readonly value?: unknown }
  | Refusal
export type Refusal = {
  readonly ok: false
  readonly code: string
  readonly at?: number
  readonly wants?: number
  readonly has?: number
}

const resultSchema: z.ZodType<Result> = z.discriminatedUnion('ok', [
  z.strictObject({
    ok: z.literal(true),
    raftId: z.int().exactOptional(),
    certificate: certificateSchema.exactOptional(),
    // Only commands with `returns` write this field, and released nodes never apply those.
    value: z.unknown().exactOptional(),
  }),
  z.strictObject({
    ok: z.literal(false),
    code: z.string(),
    at: whole.exactOptional(),
    wants: whole.exactOptional(),
    has: whole.exactOptional(),
  }),
])

/** [keys, bytes] of a feature's map */
export const featureUseRecord = record('state feature use', z.tuple([whole, whole]))

/** An index at which the session was in use, at most RECENCY_STEP behind its last. */
export const sessionRecord = record('state session', whole)
/** `forgotten`: no session opened before this index may begin any more. */
export const sessionsRecord = record('state sessions', z.strictObject({ count: whole, forgotten: whole }))
/** [index, sequence, id, result] */
export const resultRecord = record('state result', z.tuple([whole, whole, z.string(), resultSchema]))
