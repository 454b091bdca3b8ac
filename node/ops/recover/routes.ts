import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { actions, finding } from '../../base/host/findings.ts'
import { defineRoute } from '../../base/http/route.ts'
import { count, errorDocument, isoTime, nothing } from '../../base/http/shapes.ts'
import { changeDocument, participationDocument, REQUEST_WORDS } from '../../mesh/chain/index.ts'
import { lineAddress, lineCheckpoint, MAX_LINE_ADDRESSES } from './line.ts'

const named = z.object({ peerId: z.string(), name: z.string() })

const member = named.extend({
  status: z.enum(['active', 'left', 'revoked']),
  seat: z.enum(['voter', 'learner', 'left-behind', 'none']).describe('`left-behind` by a new generation'),
  isJoining: z.boolean().exactOptional().describe('It is to become a voter'),
  rights: z.array(z.enum(['issue', 'found'])),
  copies: count,
  inviter: z.string().nullable().describe('The peer id of the node that signed its certificate'),
  isSelf: z.boolean(),
  isConnected: z.boolean().describe('True for this node too'),
})
export type Member = z.output<typeof member>

const storedCell = z.object({
  members: z.array(member).describe('The roster'),
  generation: count,
  folders: z.array(z.object({ id: z.string(), owners: z.array(z.string()) })),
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
        isJoining: z.boolean().exactOptional().describe('It has no log, and waits for a leader to let it in'),
      }),
    )
    .describe('The connected full nodes of the cell. They are asked only while this node has no leader'),
  rivals: z
    .array(
      named.extend({
        id: z.string(),
        number: count,
        isLater: z.boolean(),
        hasLeader: z.boolean(),
        isOverruled: z.boolean(),
        pausesWrites: z.boolean(),
      }),
    )
    .describe('The fellows that run another generation'),
  estranged: z
    .array(named.extend({ hasRevokedThis: z.boolean(), hasNewKey: z.boolean() }))
    .exactOptional()
    .describe('The full nodes that this node has revoked, and that run another history'),
  expelled: named
    .extend({ status: z.enum(['left', 'revoked']) })
    .nullable()
    .describe('A member that refuses this node, because this node has left or was revoked'),
  disownedBy: z.string().exactOptional().describe('A peer that calls this node revoked. Any stranger can do that'),
  hasMetUnknownFellow: z.boolean(),
})
export type CellFacts = z.output<typeof cell>

const operator = z.object({
  cell: z.string(),
  generation: count,
  isOutOfReach: z.boolean().optional().describe('Whether it has later epochs, to which this node finds no path'),
  hasStopped: z.boolean().describe('Whether the cell has stopped voting, because it has asked for a recovery'),
  isPresent: z.boolean().describe('Whether a full node of the cell is connected'),
  members: z.array(
    named.extend({ power: z.number(), isSelf: z.boolean(), isConnected: z.boolean(), hasStopped: z.boolean() }),
  ),
  found: z.string().nullable().describe('The member to which a resolution gives the right `found`'),
})

const chain = z.object({
  height: count,
  behind: count,
  problem: errorDocument.nullable(),
  operators: z.array(operator).describe('Those with a vote, and this node’s own'),
  weightless: z.array(operator).exactOptional().describe('The other operators, which take no part in a recovery'),
  hasNoVote: z.boolean().exactOptional().describe('Whether this node’s operator has no weight'),
  isNewcomer: z.boolean().exactOptional().describe('Whether this node’s operator waits to be admitted'),
  dropsMotions: z
    .boolean()
    .exactOptional()
    .describe('Whether a recovery ends the open motions, as it does before version 9'),
  motions: z.array(z.object({ id: z.string(), change: changeDocument, needsOwnVote: z.boolean() })),
  unaccepted: changeDocument.nullable().describe('The change of this cell that the other operators must accept'),
  duty: participationDocument.shape.duty,
  healsItself: z.boolean().describe('Whether this cell is the only operator, and is about to recover the chain'),
  underWay: z
    .object({
      without: z.array(z.string()),
      hasSigned: z.boolean(),
      waiting: z.array(z.object({ kind: z.string(), text: z.string(), actions })),
    })
    .nullable(),
  offered: z.object({ height: count, checkpoint: z.string(), by: z.string() }).nullable(),
  recoveredAt: count.describe('The height of the last recovery; 0 if there was none'),
  isContradicted: z.boolean().describe('Whether this node’s cell has other epochs than this node'),
  lacksUnlisted: z.boolean().optional().describe('Whether a validator is away that no operator lists any more'),
  isAbandoned: z.boolean().describe('Whether this node follows a recovery that the full nodes of its cell do not'),
  revoked: z.array(z.object({ peerId: z.string(), cell: z.string() })),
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
      'unseated',
      'release',
    ])
    .describe(
      'The first three are stages of a replacement. A member is `orphaned` if its successor removed it and has gone',
    ),
  successor: named.extend({ isConnected: z.boolean(), awaitsVote: z.boolean() }).nullable(),
})
export type Unfinished = z.output<typeof unfinished>

const exported = z.object({
  file: z.string(),
  counts: z.object({
    pin: count,
    blocks: count,
    name: count,
    key: count,
    revocation: count,
    token: count,
    manual: count,
    gap: count,
  }),
  conflicts: z.array(z.string()).describe('The first names and keys that both histories have changed'),
  removed: z.array(z.string()).exactOptional().describe('The first pins, names and keys that the cell has removed'),
  revoked: z.array(z.string()).describe('The first members that only the other history has revoked'),
  manual: z.array(z.string()).describe('The first removals and differing settings, which a person must repeat'),
  isDamaged: z.boolean(),
})
export type ExportFacts = z.output<typeof exported>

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
    contact: z.object({ key: z.string(), addresses: z.array(z.string()), checkpoint: z.string().optional() }),
    connected: z.array(z.string()).describe('The peer ids of the connected full nodes'),
    awaitingVote: z.array(z.string()).describe('Those of them that only a line admits for another cell'),
    words: z
      .string()
      .exactOptional()
      .describe('What stands for this cell’s request in the status of the other operators'),
    requests: z
      .array(finding)
      .exactOptional()
      .describe('The requests of other operators that this one has not answered'),
    isExportDue: z.boolean().describe('Whether an export waits for this node to join its cell'),
    forgottenOperator: z
      .string()
      .nullable()
      .describe('A cell whose line this node has accepted, and that its chain has never had'),
    sendersAhead: z
      .array(z.object({ cell: z.string(), checkpoint: z.string() }))
      .describe('The senders of accepted lines whose epochs this node reaches only by a checkpoint'),
    carried: z.array(z.string()).describe('The keys that accepted lines admit'),
    refusals: z.array(
      named.extend({
        cell: z.string(),
        side: z.enum(['local', 'remote']),
        code: z.string(),
        isRevoked: z.boolean(),
        isKnown: z.boolean(),
      }),
    ),
    exports: z.array(exported).describe('What this node had in the histories that it gave up'),
    isStranded: z
      .boolean()
      .exactOptional()
      .describe('Whether the cell may have replaced every member that this node knows'),
    hasFormerKey: z.boolean().describe('Whether folders still have the key that this node had before'),
  })
  .meta({ id: 'RecoveryFacts' })
export type RunningFacts = z.output<typeof facts>

export const showFacts = defineRoute({
  method: 'GET',
  path: '/api/v1/recovery',
  policy: 'read',
  summary: `The facts about the cell and the chain from which ${kairos('recover')} makes its plan.`,
  params: nothing,
  answers: { document: facts },
})

export const fetchRequest = defineRoute({
  method: 'GET',
  path: '/api/v1/recovery/request',
  policy: 'admin',
  summary: 'Fetches the line for which these words stand from the operator who asks for a recovery.',
  params: z.strictObject({ words: z.string().regex(REQUEST_WORDS, 'five words with hyphens between them') }),
  subject: ['words'],
  answers: { document: z.object({ line: z.string() }) },
})

const notes = z.object({ notes: z.array(z.string()) }).meta({ id: 'RecoveryNotes' })

export const trustKey = defineRoute({
  method: 'POST',
  path: '/api/v1/recovery/trust',
  policy: 'admin',
  summary: 'Admits the sender of a carried line as a full node of its cell, and dials it.',
  params: z.strictObject({
    peer: z.string().max(64),
    cell: z.string().max(32),
    addresses: z.array(lineAddress).max(MAX_LINE_ADDRESSES).default([]),
    checkpoint: lineCheckpoint.optional(),
    isBrief: z.boolean().default(false).describe('Admit it for ten minutes only'),
  }),
  answers: { document: notes },
})

export const takeStep = defineRoute({
  method: 'POST',
  path: '/api/v1/recovery/step',
  policy: 'admin',
  summary: `Takes a step of ${kairos('recover')}: keeps this history, settles an export, or finishes or forgets a change of keys.`,
  params: z.strictObject({ step: z.enum(['keep', 'import', 'discard', 'folders', 'forget']) }),
  subject: ['step'],
  answers: { document: notes },
})
