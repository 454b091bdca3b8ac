import { z } from 'zod'
import { MAX_TICKET_SECONDS } from '../../../../protocols/admission/constants.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { isoTime, nothing, peer } from '../../../base/http/shapes.ts'

const node = z.object({ peerId: z.string(), name: z.string() })

const replacementRow = node
  .extend({
    successor: node.nullable().describe('The node that has redeemed the ticket'),
    waiting: z.string().describe('What the replacement waits for'),
  })
  .meta({ id: 'Replacement' })
export type ReplacementRow = z.output<typeof replacementRow>

const losses = z.object({
  pinCount: z.int().describe('The pins that no running member has whole'),
  pins: z.array(z.object({ cid: z.string(), name: z.string() })).describe('The first of these pins'),
  folders: z.array(z.string()).describe('The ids of the folders of this cell that have no other owner'),
})
export type Losses = z.output<typeof losses>

const replaceDocument = replacementRow
  .extend({
    losses: losses.nullable().describe('What would be lost; null if the member answers'),
    unshared: z.array(z.string()).describe('The ids of the folders that another owner must share with the successor'),
    rights: z.array(z.string()).describe('The rights that the successor gets and this node lacks'),
    isAgreed: z.boolean().describe('The member has agreed, without which its signals are lost'),
    signals: z.array(z.string()).nullable().describe('The member’s signals; null if it cannot be asked for them'),
    needsConsent: z.boolean().describe('The replacement waits for `--agree` on the member itself'),
    ticket: z.string().nullable().describe('Null in a dry run, and once the successor has joined'),
    expires: isoTime.nullable(),
    warning: z.object({ message: z.string(), remedy: z.string() }).exactOptional().describe('As for an invitation'),
  })
  .meta({ id: 'ReplaceDocument' })
export type ReplaceDocument = z.output<typeof replaceDocument>

export const replaceMember = defineRoute({
  method: 'POST',
  path: '/api/v1/replacements',
  policy: 'admin',
  summary: 'Creates the ticket for the successor of a member, or reports the progress once the successor has joined.',
  params: z.strictObject({
    peer,
    acceptLoss: z.boolean().exactOptional().describe('Go on although the member does not answer'),
    dryRun: z.boolean().exactOptional().describe('Change nothing'),
    expiresInSeconds: z.int().min(1).max(MAX_TICKET_SECONDS, 'is over 30 days').exactOptional(),
  }),
  answers: { document: replaceDocument },
})

export const listReplacements = defineRoute({
  method: 'GET',
  path: '/api/v1/replacements',
  policy: 'read',
  action: 'status.read',
  peers: { from: 'cell' },
  summary: 'Lists the replacements that are under way, from this node’s own copy of the state.',
  params: nothing,
  answers: { document: z.object({ replacements: z.array(replacementRow) }) },
})

export const agreeToReplacement = defineRoute({
  method: 'POST',
  path: '/api/v1/replacements/agree',
  policy: 'admin',
  summary:
    'Lets the successor of this node have its folders, signals and rights, if another node has begun the replacement.',
  params: z.strictObject({ peer }),
  answers: { document: replacementRow.omit({ waiting: true }) },
})

const cancelDocument = replacementRow
  .omit({ waiting: true })
  .extend({ successorVotes: z.boolean().describe('The successor has a vote, or gets one when it runs') })
export type CancelDocument = z.output<typeof cancelDocument>

export const cancelReplacement = defineRoute({
  method: 'POST',
  path: '/api/v1/replacements/cancel',
  policy: 'admin',
  summary: 'Ends a replacement and voids its ticket. The old member stays, and so does a successor that has joined.',
  params: z.strictObject({ peer }),
  answers: { document: cancelDocument },
})
