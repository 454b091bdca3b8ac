import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { BYTES_TYPE, defineRoute } from '../../base/http/route.ts'
import { nothing, peer } from '../../base/http/shapes.ts'
import { changeDocument, epochDocument, epochRow, failedMotion, motionDocument, validatorsDocument } from './schemas.ts'

const height = z.number().int().min(1).max(Number.MAX_SAFE_INTEGER)
const oneEpoch = z.strictObject({ height: z.union([z.literal('latest'), height]).default('latest') })

export const listEpochs = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs',
  policy: 'read',
  action: 'chain.read',
  summary: 'Lists final epochs, newest first, or in ascending order starting at `from`.',
  params: z.strictObject({ from: height.exactOptional(), limit: z.number().int().min(1).max(1000).default(20) }),
  answers: { rows: epochRow },
})

export const showEpoch = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs/show',
  policy: 'read',
  action: 'chain.read',
  summary: 'Returns one epoch in full, by default the latest.',
  params: oneEpoch,
  answers: { document: epochDocument },
})

export const exportEpoch = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs/export',
  policy: 'read',
  action: 'chain.read',
  summary: `Exports an epoch with everything needed to verify it with ${kairos('epoch verify')}.`,
  params: oneEpoch.extend({
    from: height.exactOptional().describe('Height of the checkpoint at which the proof starts'),
    report: peer
      .exactOptional()
      .describe('The node whose report the file must prove; by default this node’s, if there is one'),
  }),
  answers: { bytes: [BYTES_TYPE] },
})

export const showValidators = defineRoute({
  method: 'GET',
  path: '/api/v1/validators',
  policy: 'read',
  action: 'chain.read',
  summary: 'Lists the operators with their weights and validators, and the policy.',
  params: nothing,
  answers: { document: validatorsDocument },
})

export const removeSignalSite = defineRoute({
  method: 'POST',
  path: '/api/v1/validators/remove-site',
  policy: 'admin',
  summary: 'Removes a silent signal site of this cell, so that the other sites share its weight.',
  params: z.strictObject({ peer }),
  answers: { document: z.object({ peerId: z.string(), name: z.string() }) },
})

export const listMotions = defineRoute({
  method: 'GET',
  path: '/api/v1/motions',
  policy: 'read',
  action: 'chain.read',
  summary: 'Lists the motions that are open, or have passed and are not in effect yet.',
  params: z.strictObject({
    failed: z.boolean().exactOptional().describe('Also list the motions that have lately ended without passing'),
  }),
  answers: {
    document: z.object({
      motions: z.array(motionDocument),
      failed: z.array(failedMotion).exactOptional().describe('With `failed`: the newest first'),
    }),
  },
})

const motionOptions = {
  effectiveAt: height
    .exactOptional()
    .describe('Height at which the change takes effect; by default the earliest possible'),
  expiresIn: z
    .number()
    .int()
    .min(1)
    .max(1_000_000)
    .exactOptional()
    .describe('Number of epochs in which the motion can pass, instead of a time'),
  expiresInSeconds: z
    .int()
    .min(1)
    .max(366 * 86_400, 'is over a year')
    .exactOptional()
    .describe('How long the motion can pass; two weeks by default'),
}
const motionOptionsSchema = z.strictObject(motionOptions)
export type MotionOptions = z.output<typeof motionOptionsSchema>

export const moveMotion = defineRoute({
  method: 'POST',
  path: '/api/v1/motions/move',
  policy: 'admin',
  summary: 'Proposes a change and votes for it. The response is sent when the motion is in an epoch.',
  params: z.strictObject({ change: changeDocument, ...motionOptions }),
  answers: { document: motionDocument },
})

const motion = z
  .string()
  .regex(/^[0-9a-f]{1,64}$/, 'hexadecimal')
  .describe('The motion’s id, or a prefix of it')

export const voteOnMotion = defineRoute({
  method: 'POST',
  path: '/api/v1/motions/vote',
  policy: 'admin',
  summary: 'Votes on a motion with the power of this node’s operator; answers when the vote is in an epoch.',
  params: z.strictObject({ motion, yes: z.boolean().default(true) }),
  answers: { document: motionDocument },
})

export const withdrawMotion = defineRoute({
  method: 'POST',
  path: '/api/v1/motions/withdraw',
  policy: 'admin',
  summary: 'Ends an open motion that this node’s operator has made.',
  params: z.strictObject({ motion }),
  answers: { document: motionDocument },
})

export { cancelRecovery, followRecovery, recoverChain, showRecovery } from './recovery/routes.ts'
export { showTrust } from './proofs/routes.ts'
