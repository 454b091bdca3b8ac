import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'

export const SALT_BYTES = 16
const LIMITS = { maxBytes: 4096, maxAnswerBytes: 1024, silenceMs: 15_000, waitMs: 15_000 }
const cid = z.string().regex(/^[a-z2-7]{1,100}$/)

export const jobProgress = definePeerRoute({
  ...LIMITS,
  name: 'jobs/progress',
  from: 'full nodes of the cell',
  isRepeatable: true,
  maxAnswerBytes: 66_560,
  summary: 'Returns the phase and the log of a job that runs on this node.',
  params: z.strictObject({ job: cid }),
  answers: {
    document: z.object({ phase: z.enum(['queued', 'fetching', 'running', 'checking']), log: bytes(0, 65_536) }),
  },
})

/** The caller repeats this while the hash is null. A new job replaces the caller's earlier one. */
export const commitToResult = definePeerRoute({
  ...LIMITS,
  name: 'jobs/commit',
  from: 'full nodes',
  isRepeatable: true,
  summary: 'Runs the job of another operator, and commits to its result without showing it.',
  params: z.strictObject({
    spec: bytes(1, 2048),
    timeLimitSeconds: z.number().min(0.001).max(86_400),
    /** The caller's engine, if the program is a script. A callee with another engine abstains. */
    engine: z.string().max(64).exactOptional(),
  }),
  answers: { document: z.object({ hash: bytes(32).nullable() }) },
})

/**
 * The caller sends this only when every cell has committed or has been given up. Until then the callee neither stores nor
 * announces the result, and refuses the job to every other caller, so that no participant can copy it.
 */
export const revealResult = definePeerRoute({
  ...LIMITS,
  name: 'jobs/reveal',
  from: 'full nodes',
  summary: 'Returns the signed result to the node that got the commitment.',
  params: z.strictObject({ job: cid }),
  answers: { document: z.object({ result: cid, salt: bytes(SALT_BYTES), signature: bytes(64) }) },
})
