import { z } from 'zod'
import { actions } from '../../../base/host/findings.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, errorDocument, nothing, peer } from '../../../base/http/shapes.ts'
import { participationDocument } from '../schemas.ts'

const cell = z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/, 'a-z, 0-9 and -; at most 32')
const node = z.object({ peerId: z.string(), name: z.string() })
const aBreak = z.object({
  height: count.describe('The height of the recovery epoch'),
  after: count.describe('The height of the last final epoch before it'),
  checkpoint: z.string().describe('HEIGHT:CID of the recovery epoch'),
})

const recoveryDocument = z
  .object({
    state: z
      .enum(['running', 'halted', 'recovering', 'left-behind'])
      .describe('`left-behind`: other nodes continue after a recovery that this node does not follow'),
    participation: participationDocument.exactOptional(),
    height: count,
    checkpoint: z
      .string()
      .exactOptional()
      .describe('HEIGHT:CID of a recent epoch, from which other nodes can catch up'),
    problem: errorDocument.nullable().describe('Why no epoch becomes final here'),
    without: z.array(z.string()).nullable().describe('The cells that the recovery under way removes'),
    hasSigned: z.boolean().describe('Whether this node has signed the recovery under way'),
    waiting: z.array(
      z.object({
        kind: z.enum(['operator', 'absent', 'elsewhere', 'unsigned', 'unaccepted', 'invalid', 'floor', 'catching-up']),
        cell: z.string(),
        text: z.string(),
        actions,
      }),
    ),
    recoveries: z
      .array(
        aBreak.extend({
          removed: z.array(z.string()).describe('The cells that it removed'),
          abandoned: z.array(z.string()).describe('CIDs of blocks that signers had precommitted'),
          signers: z.array(node),
        }),
      )
      .describe('The recoveries that this node follows, oldest first'),
    offered: z
      .array(aBreak.extend({ by: node, cell: z.string() }))
      .describe('Recoveries that other nodes say they follow, and this one does not'),
    generation: z
      .object({ number: count, motion: z.string().describe('The command that accepts it') })
      .nullable()
      .describe('A new generation of this cell that the other operators have not accepted yet'),
  })
  .meta({ id: 'RecoveryDocument' })
export type RecoveryDocument = z.output<typeof recoveryDocument>

export const showRecovery = defineRoute({
  method: 'GET',
  path: '/api/v1/chain/recovery',
  policy: 'read',
  summary: 'Whether the chain is running or halted, its past recoveries, and what a recovery under way is waiting for.',
  params: nothing,
  answers: { document: recoveryDocument },
})

export const recoverChain = defineRoute({
  method: 'POST',
  path: '/api/v1/chain/recover',
  policy: 'admin',
  summary:
    'Stops this cell’s validators and signs a recovery of the halted chain together with the remaining operators.',
  params: z.strictObject({
    without: z.array(cell).max(64).default([]).describe('The cells of the operators that are permanently gone'),
    accept: z.array(peer).max(16).default([]).describe('Nodes that may represent a recovered or restored cell'),
  }),
  answers: { document: recoveryDocument },
})

export const cancelRecovery = defineRoute({
  method: 'POST',
  path: '/api/v1/chain/cancel',
  policy: 'admin',
  summary: 'Withdraws from a recovery that this node has not signed yet, so that the cell votes again.',
  params: nothing,
  answers: { document: recoveryDocument },
})

export const followRecovery = defineRoute({
  method: 'POST',
  path: '/api/v1/chain/follow',
  policy: 'admin',
  summary: 'Trusts a checkpoint: catches up from it, or follows the recovery that it names.',
  params: z.strictObject({
    checkpoint: z.string().max(128).describe('HEIGHT:CID of a recent epoch or of a recovery epoch'),
  }),
  answers: { document: recoveryDocument },
})
