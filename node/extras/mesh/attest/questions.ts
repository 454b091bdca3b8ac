// The parameters and rows of the query `attest` (spec.md).
import { z } from 'zod'
import { pcrList } from '../../../base/tpm/names.ts'

/** A parameter of a query has at most this many characters, so a challenge travels in two. */
export const PARAMETER_CHARS = 256

const bytes = z.base64().transform((text) => Buffer.from(text, 'base64'))
const nonce = bytes.refine(({ length }) => length === 32)
const pcrs = z.string().transform((text) => text.split(',').map(Number))

export const question = z.union([
  z.object({ step: z.literal('identify') }),
  z.object({ step: z.literal('answer'), first: bytes, second: bytes }),
  z.object({ step: z.literal('quote'), nonce, pcrs: pcrs.pipe(pcrList) }),
  z.object({ step: z.literal('report'), nonce }),
])
export type Question = z.output<typeof question>

export const ROWS = {
  offer: z.object({ hasTpm: z.boolean(), isConfidential: z.boolean() }),
  identify: z.object({ certificate: bytes, key: bytes }),
  answer: z.object({ proof: bytes }),
  quote: z.object({ key: bytes, message: bytes, signature: bytes, values: bytes }),
  report: z.object({ report: z.base64(), certificates: z.base64() }),
}
