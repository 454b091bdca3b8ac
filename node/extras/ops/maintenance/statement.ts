import { z } from 'zod'
import { MAX_EXPORT_BYTES } from '../../../../consensus/light/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { SIGNATURE_BYTES, verify } from '../../../../protocols/shared/signature.ts'

export const STATEMENT_DOMAIN = 'kairos/stable/1'
export const PROOF_FORMAT = 'kairos-stable/1'
export const NONCE_BYTES = 16
export const MAX_MISSING = 32
export const MAX_MESSAGE_CHARS = 256
const MAX_STATEMENT_BYTES = 45_000
const MAX_CELLS = 1024
const LATEST_TIME = 8.64e15

const statement = z.strictObject({
  mesh: z.string().max(128),
  /** The requester chooses it, so all statements of one answer were made for that question. */
  nonce: bytes(NONCE_BYTES),
  cell: z.string().max(64),
  time: z.int().min(0).max(LATEST_TIME),
  epoch: z.int().min(0),
  versions: z.array(z.string().max(64)).max(64),
  missing: z
    .array(
      z.strictObject({
        check: z.enum(['cell', 'chain', 'pins', 'alerts', 'lease']),
        message: z.string().max(MAX_MESSAGE_CHARS),
      }),
    )
    .max(MAX_MISSING),
})
/** What one full node says about its cell. The cell is stable if nothing is missing. */
export type Statement = z.output<typeof statement>
export const statementCodec = defineCodec('statement of stability', MAX_STATEMENT_BYTES, statement)

const signed = z.strictObject({
  key: bytes(32),
  body: bytes(1, MAX_STATEMENT_BYTES),
  signature: bytes(SIGNATURE_BYTES),
})
export type SignedStatement = z.output<typeof signed>

/** The file of `kairos stable -o`. `epoch` is an exported epoch, which proves the cells and their members. */
export const proofFile = defineCodec(
  'proof of stability',
  MAX_EXPORT_BYTES,
  z.strictObject({
    format: z.literal(PROOF_FORMAT),
    statements: z.array(signed).min(1).max(MAX_CELLS),
    epoch: bytes(1, MAX_EXPORT_BYTES),
  }),
)

/** @returns undefined unless the statement is well-formed and signed by its key */
export function openStatement({ key, body, signature }: SignedStatement): Statement | undefined {
  try {
    return verify(key, STATEMENT_DOMAIN, body, signature) ? statementCodec.decode(body) : undefined
  } catch {
    return undefined
  }
}
