import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { count, errorDocument, isoTime, nothing } from '../../base/http/shapes.ts'
import { changeDocument } from '../../mesh/chain/index.ts'

const named = z.object({ peerId: z.string(), name: z.string() })

const member = named.extend({
  status: z.enum(['active', 'left', 'revoked']),
  seat: z.enum(['voter', 'learner', 'left-behind', 'none']).describe('`left-behind` by a new generation'),
  rights: z.array(z.enum(['issue', 'found'])),
  copies: count,
  isSelf: z.boolean(),
  isConnected: z.boolean().describe('True for this node too'),
})
export type Member = z.output<typeof member>

const storedCell = z.object({
  members: z.array(member).describe('The roster'),
  appliedIndex: count,
  changed: isoTime.describe('The time of the last change that this node has'),
  pinsElsewhere: count.describe('Number of pins of which this node holds no copy'),
})
export type StoredCell = z.output<typeof storedCell>

const cell = storedCell.extend({
  leader: named.nullable(),
  problem: errorDocument.nullable(),
  fellows: z
    .array(
      named.extend({
        leader: z.string().nullable().describe('The name of the leader that it follows'),
        appliedIndex: count,
        isOfLaterGeneration: z.boolean(),
      }),
    )
    .describe('The connected full nodes of the cell. They are asked only while this node has no leader'),
  expelled: named
    .extend({ status: z.enum(['left', 'revoked']) })
    .nullable()
    .describe('A member that refuses this node, because this node has left or was revoked'),
  hasMetUnknownFellow: z.boolean(),
})
export type CellFacts = z.output<typeof cell>

const chain = z.object({
  height: count,
  behind: count,
  problem: errorDocument.nullable(),
  operators: z.array(
    z.object({
      cell: z.string(),
      generation: count,
      hasStopped: z.boolean().describe('Whether the cell has stopped voting, because it has asked for a recovery'),
      isPresent: z.boolean().describe('Whether a full node of the cell is connected'),
      members: z.array(named.extend({ power: z.number(), isSelf: z.boolean(), isConnected: z.boolean() })),
      found: z.string().nullable().describe('The member to which a resolution gives the right `found`'),
    }),
  ),
  motions: z.array(z.object({ id: z.string(), change: changeDocument, needsOwnVote: z.boolean() })),
  unaccepted: changeDocument.nullable().describe('The change of this cell that the other operators must accept'),
  healsItself: z.boolean().describe('Whether this cell is the only operator, and is about to recover the chain'),
  underWay: z
    .object({ without: z.array(z.string()), waiting: z.array(z.object({ kind: z.string(), text: z.string() })) })
    .nullable(),
  offered: z.object({ height: count, checkpoint: z.string(), by: z.string() }).nullable(),
  recoveredAt: count.describe('The height of the last recovery; 0 if there was none'),
  isContradicted: z.boolean().describe('Whether this node’s cell has other epochs than this node'),
  isInFuture: z.boolean().describe('Whether the time of the last epoch lies in the future'),
})
export type ChainFacts = z.output<typeof chain>

const unfinished = named.extend({
  kind: z
    .enum([
      'hand-over',
      'absence',
      'revocation',
      'orphaned',
      'removal',
      'theft',
      'departure',
      'drain',
      'ticket',
      'exit',
    ])
    .describe(
      'The first three are stages of a replacement. A member is `orphaned` if its successor removed it and has gone',
    ),
  successor: named.extend({ isConnected: z.boolean(), awaitsVote: z.boolean() }).nullable(),
})
export type Unfinished = z.output<typeof unfinished>

const facts = z
  .object({
    meshId: z.string(),
    self: named.extend({ cell: z.string() }),
    uptimeMs: z.number(),
    clock: z.object({ system: isoTime, isUnconfirmed: z.boolean(), isBehindRecords: z.boolean() }),
    unfinished: z.array(unfinished).exactOptional().describe('The members whose way out of the cell has begun'),
    twins: z.array(named).describe('The nodes whose key is used by two machines'),
    cell: cell.nullable().describe('null on a node that is not a full node'),
    chain,
  })
  .meta({ id: 'RecoveryFacts' })
export type RunningFacts = z.output<typeof facts>

export const showFacts = defineRoute({
  method: 'GET',
  path: '/api/v1/recovery',
  policy: 'read',
  summary: 'The facts about the cell and the chain from which `kairos recover` makes its plan.',
  params: nothing,
  answers: { document: facts },
})
