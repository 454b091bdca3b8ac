import { z } from 'zod'
import { BYTES_TYPE, defineRoute } from '../http/route.ts'
import { nothing } from '../http/shapes.ts'
import { changeDocument, epochDocument, epochRow, motionDocument, validatorsDocument } from './schemas.ts'

const height = z.number().int().min(1).max(Number.MAX_SAFE_INTEGER)
const oneEpoch = z.strictObject({ height: z.union([z.literal('latest'), height]).default('latest') })

export const listEpochs = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs',
  policy: 'read',
  summary: 'Final epochs, newest first; with `from` from there upward.',
  params: z.strictObject({ from: height.exactOptional(), limit: z.number().int().min(1).max(1000).default(20) }),
  answers: { rows: epochRow },
})

export const showEpoch = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs/show',
  policy: 'read',
  summary: 'One epoch with all that it says, the newest unless told.',
  params: oneEpoch,
  answers: { document: epochDocument },
})

export const exportEpoch = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs/export',
  policy: 'read',
  summary: 'One epoch with all that a stranger needs to verify it, as `kairos epoch verify` takes it.',
  params: oneEpoch.extend({
    from: height.exactOptional().describe('Of a checkpoint that the way is to begin at'),
  }),
  answers: { bytes: [BYTES_TYPE] },
})

export const showValidators = defineRoute({
  method: 'GET',
  path: '/api/v1/validators',
  policy: 'read',
  summary: 'The operators with their weights, who of their nodes votes on epochs, and the policy.',
  params: nothing,
  answers: { document: validatorsDocument },
})

export const listMotions = defineRoute({
  method: 'GET',
  path: '/api/v1/motions',
  policy: 'read',
  summary: 'Changes of the operators or the policy that are voted on, or carried and not in effect yet.',
  params: nothing,
  answers: { document: z.object({ motions: z.array(motionDocument) }) },
})

const motionOptions = {
  effectiveAt: height.exactOptional().describe('Height from which it is to hold; as soon as it may unless told'),
  expiresIn: z.number().int().min(1).max(1_000_000).exactOptional().describe('Epochs in which it may be carried'),
}
const motionOptionsSchema = z.strictObject(motionOptions)
export type MotionOptions = z.output<typeof motionOptionsSchema>

export const moveMotion = defineRoute({
  method: 'POST',
  path: '/api/v1/motions/move',
  policy: 'admin',
  summary: 'Moves a change, and votes for it; answers when that is in an epoch.',
  params: z.strictObject({ change: changeDocument, ...motionOptions }),
  answers: { document: motionDocument },
})

export const voteOnMotion = defineRoute({
  method: 'POST',
  path: '/api/v1/motions/vote',
  policy: 'admin',
  summary: 'Votes on a motion with the power of this validator; answers when the vote is in an epoch.',
  params: z.strictObject({
    motion: z
      .string()
      .regex(/^[0-9a-f]{1,64}$/, 'hexadecimal')
      .describe('Its id, or how that begins'),
    yes: z.boolean().default(true),
  }),
  answers: { document: motionDocument },
})

export { cancelRecovery, followRecovery, recoverChain, showRecovery } from './recovery/routes.ts'
