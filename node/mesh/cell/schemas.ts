import { z } from 'zod'
import { count, errorDocument, isoTime, names } from '../../base/http/shapes.ts'

/** This node's role, which is `none` until it has a Raft id. */
const cellRole = z.enum(['leader', 'follower', 'candidate', 'learner', 'none'])
const problem = errorDocument
  .nullable()
  .describe('Why the cell is not working on this node, and what to do; null when it works')

const sleepers = z
  .array(z.string())
  .exactOptional()
  .describe('The learners that may be off at any time, if there are any')

const member = z.object({ peerId: z.string(), name: z.string() })

export const cellMemberRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    raftId: z.number(),
    status: z
      .enum(['joining', 'voter', 'learner'])
      .describe(
        '`joining` until it has caught up; `learner` if it sleeps, or while the cell has all the voters that it may have',
      ),
    counts: z.enum(['voter', 'learner', 'none']).describe('The member’s current role in Raft'),
    isLeader: z.boolean(),
    isSelf: z.boolean(),
    behind: z.number().nullable().describe('Entries behind the leader’s log; null where this node does not lead'),
    isActive: z
      .boolean()
      .nullable()
      .describe('Whether the member responds to the leader; null unless this node is the leader'),
    isAway: z.literal(true).exactOptional().describe('Present while this node has no connection to the member'),
    since: isoTime,
    mayInvite: z.boolean().describe('Has the right `issue`, as a founder, by its certificate or by a grant'),
    draining: z
      .boolean()
      .describe('Whether the member is being drained: its copies move elsewhere and it gets no new ones'),
    sleeps: z.literal(true).exactOptional().describe('Present for a member that may be off at any time'),
    quarantinedUntil: isoTime.exactOptional().describe('Present while the member is in quarantine for flapping'),
    copies: count.describe('Number of copies allocated to the member'),
    labels: z.record(z.string(), z.string()).describe('In the order of their keys, at most 64'),
  })
  .meta({ id: 'CellMemberRow' })
/** A member of the cell, as the agreed state has it, with what this node sees of it. */
export type CellMemberRow = z.output<typeof cellMemberRow>

const cellStatus = z.object({
  cell: z.string(),
  role: cellRole,
  raftId: z.number(),
  leader: z.string().nullable().describe('Peer id; null when there is none'),
  generation: count.describe('Grows with each recovery or restore of the cell; 0 before the first'),
  leftBehind: z.array(member).describe('Members of an earlier generation that have neither rejoined nor been removed'),
  term: count,
  commitIndex: count,
  appliedIndex: count,
  snapshotIndex: count.describe('Index of the last durable snapshot'),
  stateRoot: z.string().describe('CID of the agreed state as applied here'),
  voters: z.array(z.string()),
  learners: z.array(z.string()),
  sleepers,
  unidentified: z
    .array(z.string())
    .exactOptional()
    .describe('The labels that stand for members whose peer id this node does not know yet'),
  absent: z.array(z.string()).describe('Voters that this node is not connected to'),
  hasQuorum: z.boolean().describe('A majority of voters is connected, as far as this node sees'),
  isQuiet: z.boolean().exactOptional().describe('The cell has nothing to do, so it sends only slow heartbeats'),
  problem,
  renewed: z
    .array(z.string())
    .describe('What was damaged at start and has been rebuilt: the state or the snapshots, never the log'),
  wasRestored: z
    .boolean()
    .describe('Members found that the directory was restored from an older copy; the node catches up automatically'),
  counters: z
    .object({
      leaderChanges: count,
      traps: count,
      refusedMessages: count,
      slowFlushes: count.describe('Number of log flushes that took more than half a second'),
    })
    .describe('Since the start of this node'),
})
export type CellStatusDocument = z.output<typeof cellStatus>

export const cellDocument = cellStatus.extend({ names }).meta({ id: 'CellDocument' })
export type CellDocument = z.output<typeof cellDocument>

export const cellSummary = z
  .object({
    name: z.string(),
    role: cellRole,
    leader: z.string().nullable().describe('Its name; null while this node knows none'),
    term: count,
    commitIndex: count,
    appliedIndex: count,
    voters: z.array(z.string()),
    learners: z.array(z.string()),
    sleepers,
    hasQuorum: z.boolean(),
    problem,
  })
  .meta({ id: 'CellSummary' })
/** The cell in a node's status. It lists names instead of peer ids. */
export type CellSummary = z.output<typeof cellSummary>

export const grantDocument = member
  .extend({
    right: z.literal('issue'),
  })
  .meta({ id: 'GrantDocument' })
export type GrantDocument = z.output<typeof grantDocument>
const givenUp = z.array(z.string()).exactOptional().describe('The data that was given up with `lost`')
export const removalDocument = member
  .extend({
    reason: z.string(),
    givenUp,
    advice: z.array(z.string()).exactOptional().describe('What is left to do'),
    foreseen: z
      .object({
        hasVote: z.boolean(),
        atRisk: z.array(z.string()).describe('The data that the cell knows would have to be saved or given up'),
      })
      .exactOptional()
      .describe('Present after a dry run, which has removed nothing'),
  })
  .meta({ id: 'RemovalDocument' })
export type RemovalDocument = z.output<typeof removalDocument>
export const labelDocument = member
  .extend({ key: z.string(), value: z.string().nullable() })
  .meta({ id: 'LabelDocument' })
export type LabelDocument = z.output<typeof labelDocument>
export const drainDocument = member
  .extend({
    draining: z.boolean(),
    copies: count.describe('Number of copies allocated to the member'),
    advice: z.array(z.string()).exactOptional().describe('Present if no other member can take its copies'),
  })
  .meta({ id: 'DrainDocument' })
export type DrainDocument = z.output<typeof drainDocument>
export const sleepsDocument = member
  .extend({
    sleeps: z.boolean(),
    voters: count.describe('Number of members that vote, or will when they have caught up'),
  })
  .meta({ id: 'SleepsDocument' })
export type SleepsDocument = z.output<typeof sleepsDocument>
export const leaderDocument = z.object({ leader: z.string(), name: z.string() }).meta({ id: 'LeaderDocument' })
export type LeaderDocument = z.output<typeof leaderDocument>
export const snapshotDocument = z.object({ index: count, root: z.string() }).meta({ id: 'SnapshotDocument' })

export const leaveOptions = z.strictObject({
  drain: z.boolean().default(true).describe('Wait until no copy is left here'),
  lost: z.boolean().exactOptional().describe('Give up the data that cannot be handed in'),
  drainTimeoutMs: z
    .number()
    .int()
    .min(1)
    .max(2_147_483_647)
    .exactOptional()
    .describe('How long to wait without any copy moving; 10 minutes by default'),
})
export type LeaveOptions = z.output<typeof leaveOptions>
export const leaveRow = z
  .union([
    z.object({ copiesLeft: count }),
    z.object({
      left: z.string().describe('The cell; present in the last row'),
      givenUp,
    }),
  ])
  .meta({ id: 'LeaveRow' })
export type LeaveRow = z.output<typeof leaveRow>
export const operatorExitRow = z.union([
  z.object({
    motion: z.string().describe('The motion for which the other operators must vote'),
    needsOwnVotes: z.boolean().describe('The other validators of this cell do not vote for it by themselves'),
  }),
  z.object({ left: z.string().describe('The cell; present in the last row') }),
])
export type OperatorExitRow = z.output<typeof operatorExitRow>
