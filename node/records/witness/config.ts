import { z } from 'zod'
import { parseVerifierKey } from '../../../consensus/tlog/index.ts'

const error =
  'the verifier key of a log, NAME+ID+KEY (ed25519), or {origin: NAME, key: …} where the log has another name'
const key = z.string().refine((text) => parseVerifierKey(text) !== undefined, { error })

export const section = z
  .strictObject({
    logs: z
      .array(z.union([key, z.strictObject({ origin: z.string().min(1).max(255), key })], { error }))
      .max(1024)
      .default([])
      .describe('External logs that a witness or full node signs, each identified by its verifier key.'),
  })
  .prefault({})
  .describe('Witnessing of logs outside the mesh.')

export type WitnessConfig = z.output<typeof section>
