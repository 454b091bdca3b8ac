import { z } from 'zod'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { cidPath, count, isoTime, nothing } from '../../../base/http/shapes.ts'
import { STATES } from './rollout.ts'
import { STEPS } from './view.ts'

export const MAX_ROOT_CHARS = 512_000
export const READY_WITHIN_S = 300

const updateDocument = z
  .object({
    revision: count.describe('Rises with every change of the update’s state'),
    running: z.object({
      version: z.string(),
      cid: z.string().nullable().describe('null for the installed program'),
      isOnTrial: z.boolean(),
    }),
    root: z.object({ digest: z.string(), version: count }).nullable().describe('This node’s root of trust'),
    newestRoot: z
      .object({ version: count, expires: isoTime })
      .nullable()
      .describe('That root, or the last one that has replaced it'),
    obstacle: z.string().nullable().describe('Why this node cannot update itself, and what to do instead'),
    image: z.string().nullable().describe('On an appliance, the system image that a release must hold'),
    follow: z.object({ resolution: z.string(), note: z.string().nullable() }).nullable(),
    rollout: z
      .object({
        cid: z.string(),
        version: z.string(),
        expires: isoTime.nullable().describe('Until when the release can be installed'),
        state: z.enum(STATES),
        reason: z.string().nullable().describe('Why it has halted'),
        confirmsAt: isoTime.nullable().describe('Set while the cell waits for the end of a long trial'),
        members: z.array(
          z.object({
            peerId: z.string(),
            name: z.string(),
            step: z.enum(STEPS),
            note: z.string().nullable(),
            sleeps: z.literal(true).exactOptional().describe('Present if the update does not wait for this member'),
          }),
        ),
      })
      .nullable()
      .describe('The latest update'),
  })
  .meta({ id: 'UpdateDocument' })
export type UpdateDocument = z.output<typeof updateDocument>

export const showUpdate = defineRoute({
  method: 'GET',
  path: '/api/v1/update',
  policy: 'read',
  action: 'status.read',
  summary: 'The running release, the root of trust, and how far the latest update has come.',
  params: nothing,
  answers: { document: updateDocument },
})

export const trustRoot = defineRoute({
  method: 'POST',
  path: '/api/v1/update/trust',
  policy: 'admin',
  subject: [],
  summary: `Chooses this node’s root of trust. It is served only on the Unix socket and to ${kairos('update trust')} on this machine, unless update.remote_trust is set.`,
  params: z.strictObject({ root: z.string().max(MAX_ROOT_CHARS).describe('The text of a TUF root.json') }),
  answers: {
    document: z.object({
      digest: z.string(),
      version: count,
      keys: count.describe('How many keys may sign a release'),
      threshold: count.describe('How many of them must'),
      expires: isoTime,
      others: z.array(z.string()).describe('The members that are not known to have this root'),
    }),
  },
})

export const applyUpdate = defineRoute({
  method: 'POST',
  path: '/api/v1/update/apply',
  policy: 'admin',
  subject: ['cid'],
  summary: 'Verifies a release, and begins to install it on one member of the cell after the other.',
  params: z.strictObject({
    cid: cidPath,
    allowPause: z.boolean().default(false).describe('Accept a pause if the mesh is too small to avoid one'),
    readyWithinSeconds: z
      .number()
      .min(1)
      .max(86_400)
      .default(READY_WITHIN_S)
      .describe('How long a node may take to return'),
    trialSeconds: z.number().min(0).max(2_592_000).default(0).describe('How long to wait with the confirmation'),
  }),
  answers: { document: updateDocument },
})

export const rollBackUpdate = defineRoute({
  method: 'POST',
  path: '/api/v1/update/rollback',
  policy: 'admin',
  subject: [],
  summary: 'Ends an update that is not confirmed yet, and takes its members back one after the other.',
  params: nothing,
  answers: { document: updateDocument },
})
