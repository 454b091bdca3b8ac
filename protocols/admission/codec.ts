import { z } from 'zod'
import { defineCodec, type Codec } from '../shared/codec.ts'
import {
  MAX_ADDRESS_CHARS,
  MAX_ALLOW_BYTES,
  MAX_CERTIFICATE_BYTES,
  MAX_DECODED_CHAIN,
  MAX_FOUNDERS_PER_OPERATOR,
  MAX_GENESIS_BYTES,
  MAX_HELLO_BYTES,
  MAX_LABEL_BYTES,
  MAX_LINEAGE,
  MAX_OPERATORS,
  MAX_TICKET_ADDRESSES,
  MAX_TICKET_BYTES,
  MAX_TICKET_USES,
  MAX_TOTAL_WEIGHT,
  MAX_WELCOME_BYTES,
  TICKET_NONCE_BYTES,
} from './constants.ts'
import { SIGNATURE_BYTES } from '../shared/signature.ts'
import { cellSchema, nameSchema, rightSchema, roleSchema } from './names.ts'
import type { Certificate, ForwardRequest, Founder, Genesis, Hello, Label, Ticket } from './types.ts'

const exactly = (length: number) =>
  z.instanceof(Uint8Array).refine((bytes) => bytes.byteLength === length, `must be ${length} bytes`)

const atMost = (length: number) =>
  z.instanceof(Uint8Array).refine((bytes) => bytes.byteLength <= length, `must be at most ${length} bytes`)

export const rightsSchema = z.array(rightSchema).max(2).refine(isSet, 'names a right twice')

/** An ed25519 peer id in base58. `strictKeyOf` checks that it is one, and that its key is strict. */
const peerIdSchema = z.string().min(40).max(64)
const meshIdSchema = z.string().min(50).max(72)
const timeSchema = z.int().min(0)

/** A later release may add actions. One that this release does not know allows nothing. */
const allowSchema = z.array(z.string().min(1).max(MAX_ALLOW_BYTES)).min(1).max(MAX_ALLOW_BYTES)

const certificateSchema = z.strictObject({
  mesh: meshIdSchema,
  subject: peerIdSchema,
  name: nameSchema,
  cell: cellSchema,
  role: roleSchema,
  rights: rightsSchema,
  allow: allowSchema.exactOptional(),
  issuer: peerIdSchema,
  issued: timeSchema,
  expires: timeSchema.exactOptional(),
  signature: exactly(SIGNATURE_BYTES),
}) satisfies z.ZodType<Certificate>

const chainSchema = z.array(certificateSchema).max(MAX_DECODED_CHAIN)

const ticketSchema = z.strictObject({
  mesh: meshIdSchema,
  issuer: peerIdSchema,
  cell: cellSchema,
  role: roleSchema,
  rights: rightsSchema,
  allow: allowSchema.exactOptional(),
  tpm: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .exactOptional(),
  expires: timeSchema,
  uses: z.int().min(1).max(MAX_TICKET_USES),
  nonce: exactly(TICKET_NONCE_BYTES),
  addresses: z.array(z.string().min(1).max(MAX_ADDRESS_CHARS)).max(MAX_TICKET_ADDRESSES),
  chain: chainSchema,
  signature: exactly(SIGNATURE_BYTES),
}) satisfies z.ZodType<Ticket>

const labelSchema = z.strictObject({
  inviter: nameSchema,
  mesh: nameSchema,
  folder: z
    .strictObject({
      id: z.string().regex(/^[0-9a-f]{64}$/),
      name: nameSchema,
      as: z.enum(['owner', 'writer', 'reader']),
    })
    .exactOptional(),
}) satisfies z.ZodType<Label>

/** An entry comes from a user's file, so unknown keys are ignored. */
export const foundersSchema = z.array(
  z.object({ peerId: peerIdSchema, name: nameSchema, role: roleSchema, cell: cellSchema }),
) satisfies z.ZodType<Founder[]>

export const genesisSchema = z.strictObject({
  version: z.literal([1, 2, 3, 4]),
  name: nameSchema,
  created: timeSchema,
  reference: z.enum(['auto', 'mesh', 'oscillator']).exactOptional(),
  open: z.boolean().exactOptional(),
  omega: z.number().positive(),
  collapseThreshold: z.number().gt(0).lt(1),
  epochMs: z.int().min(1).max(86_400_000),
  idleEpochMs: z.int().min(1).max(864_000_000).exactOptional(),
  operators: z
    .array(
      z.strictObject({
        name: nameSchema,
        cell: cellSchema,
        weight: z.int().min(1).lt(MAX_TOTAL_WEIGHT),
        founders: z
          .array(z.strictObject({ peerId: peerIdSchema, name: nameSchema, role: roleSchema }))
          .min(1)
          .max(MAX_FOUNDERS_PER_OPERATOR),
      }),
    )
    .min(1)
    .max(MAX_OPERATORS),
}) satisfies z.ZodType<Genesis>

// Unknown keys are dropped, not refused: a hello of a later version must still reach the version check.
const helloSchema = z.object({
  mesh: meshIdSchema,
  version: z.int().min(1),
  chainVersion: z.int().min(1).exactOptional(),
  name: nameSchema,
  chain: chainSchema.exactOptional(),
  lineage: z.array(certificateSchema).max(MAX_LINEAGE).exactOptional(),
  ticket: z.instanceof(Uint8Array).exactOptional(),
  tpm: z
    .strictObject({ certificate: atMost(2560), key: atMost(256), proof: exactly(32).exactOptional() })
    .exactOptional(),
  welcome: z.strictObject({ certificate: chainSchema, genesis: genesisSchema }).exactOptional(),
  hints: z
    .object({
      addresses: z.array(z.string().max(MAX_ADDRESS_CHARS)).max(MAX_TICKET_ADDRESSES),
      omega: z.number().positive(),
      threshold: z.number().gt(0).lt(1),
    })
    .exactOptional(),
}) satisfies z.ZodType<Hello>

const forwardSchema = z.strictObject({
  pass: z.strictObject({
    mesh: meshIdSchema,
    issuer: peerIdSchema,
    expires: timeSchema,
    signature: exactly(SIGNATURE_BYTES),
  }),
  to: peerIdSchema,
}) satisfies z.ZodType<ForwardRequest>

/** One frame of the exchange. A refusal carries no reason but its code, because the refused peer is untrusted. */
export type AdmissionMessage =
  | { hello: Hello }
  | { forward: ForwardRequest }
  | { accepted: true }
  | { refused: string; challenge?: Uint8Array }

const messageSchema: z.ZodType<AdmissionMessage> = z.union([
  z.strictObject({ hello: helloSchema }),
  z.strictObject({ forward: forwardSchema }),
  z.strictObject({ accepted: z.literal(true) }),
  z.strictObject({ refused: z.string().regex(/^E_[A-Z0-9_]{1,40}$/), challenge: atMost(512).exactOptional() }),
])

export const certificateCodec = defineCodec<Certificate>('certificate', MAX_CERTIFICATE_BYTES, certificateSchema)
/** A member's own certificate with those above it, as it is kept on disk. */
export const chainCodec = defineCodec<Certificate[]>('certificate chain', MAX_HELLO_BYTES, chainSchema)
export const ticketCodec = defineCodec<Ticket>('ticket', MAX_TICKET_BYTES, ticketSchema)
export const labelCodec = defineCodec<{ label: Label; signature: Uint8Array }>(
  'link label',
  MAX_LABEL_BYTES,
  z.strictObject({ label: labelSchema, signature: exactly(SIGNATURE_BYTES) }),
)
export const genesisCodec = defineCodec<Genesis>('genesis', MAX_GENESIS_BYTES, genesisSchema)
export const messageCodec = defineCodec<AdmissionMessage>('admission message', MAX_HELLO_BYTES, messageSchema)
/** The same messages with a larger limit, for the answer to this node's ticket. */
export const welcomeCodec = defineCodec<AdmissionMessage>('admission welcome', MAX_WELCOME_BYTES, messageSchema)

/** For the registry of decoders that are fuzzed. */
export const admissionCodecs: readonly Codec<never>[] = [
  certificateCodec,
  chainCodec,
  ticketCodec,
  labelCodec,
  genesisCodec,
  messageCodec,
  welcomeCodec,
] as unknown as readonly Codec<never>[]

function isSet(values: string[]): boolean {
  return new Set(values).size === values.length
}
