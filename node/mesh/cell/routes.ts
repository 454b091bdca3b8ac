import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { lineOfText, nothing, peer, staleMark } from '../../base/http/shapes.ts'
import {
  cellDocument,
  cellMemberRow,
  drainDocument,
  grantDocument,
  labelDocument,
  leaderDocument,
  leaveOptions,
  leaveRow,
  operatorExitRow,
  removalDocument,
  sleepsDocument,
  snapshotDocument,
} from './schemas.ts'
import { voterCount } from './members/voter-limit.ts'

const removal = z.strictObject({
  peer,
  reason: lineOfText(256).default('removed by its operator').describe('Kept with the removal'),
  lost: z
    .boolean()
    .exactOptional()
    .describe('Remove it even if it cannot be asked, or has data that it cannot hand in'),
  stolen: z
    .boolean()
    .exactOptional()
    .describe('Remove it without asking it anything, even if the chain needs it or data is lost'),
  dryRun: z.boolean().exactOptional().describe('Change nothing, and say what the removal would put at risk'),
})

export const MAX_OTHERS = 100

export const listMembers = defineRoute({
  method: 'GET',
  path: '/api/v1/members',
  policy: 'read',
  action: 'status.read',
  peers: { from: 'cell' },
  summary: 'Lists the members of the cell with a linearizable read, or from this node’s own copy with `stale`.',
  params: z.strictObject({
    stale: z.boolean().default(false).describe('Read this node’s own copy, which works without a quorum'),
  }),
  answers: {
    document: z.object({
      members: z.array(cellMemberRow),
      others: z
        .array(z.object({ peerId: z.string(), name: z.string(), role: z.string() }))
        .exactOptional()
        .describe(`The first ${MAX_OTHERS} light nodes, witnesses and relays of the cell that this node knows`),
      moreOthers: z.int().exactOptional().describe('How many `others` leaves out'),
      stale: staleMark,
    }),
  },
})

export const removeMember = defineRoute({
  method: 'POST',
  path: '/api/v1/members/rm',
  policy: 'admin',
  waitsFor: 'the member to hand in its data, and the cell and the chain to let it go',
  summary: 'Removes a member and permanently revokes its certificate.',
  params: removal,
  answers: { document: removalDocument },
})

export const removePeer = defineRoute({
  method: 'POST',
  path: '/api/v1/peers/rm',
  policy: 'admin',
  waitsFor: 'the node to hand in its data, and the cell to agree',
  summary: 'Permanently revokes the certificate of any node of this node’s cell.',
  params: removal,
  answers: { document: removalDocument },
})

export const grantRight = defineRoute({
  method: 'POST',
  path: '/api/v1/members/grant',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Gives a member without a vote the right to invite nodes into the cell, until the member is removed.',
  params: z.strictObject({ peer, right: z.enum(['issue']).describe('The right to grant') }),
  answers: { document: grantDocument },
})

export const labelMember = defineRoute({
  method: 'POST',
  path: '/api/v1/members/label',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Sets a label of a member, or drops it with null.',
  subject: ['peer', 'key', 'value'],
  params: z.strictObject({
    peer,
    key: z
      .string()
      .regex(
        /^[a-z0-9][a-z0-9._-]{0,62}$/,
        'must be at most 63 of a-z, 0-9, ".", "_" and "-", and begin with a letter or a digit',
      ),
    value: lineOfText(1024).nullable(),
  }),
  answers: { document: labelDocument },
})

export const drainMember = defineRoute({
  method: 'POST',
  path: '/api/v1/members/drain',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Drains a member: its copies move elsewhere, and it gets no new ones.',
  params: z.strictObject({ peer }),
  answers: { document: drainDocument },
})

export const undrainMember = defineRoute({
  method: 'POST',
  path: '/api/v1/members/undrain',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Takes draining back.',
  params: z.strictObject({ peer }),
  answers: { document: drainDocument },
})

export const markSleeping = defineRoute({
  method: 'POST',
  path: '/api/v1/members/sleeps',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Marks a member as one that may be off at any time. It keeps copies, but gives up its vote.',
  params: z.strictObject({ peer }),
  answers: { document: sleepsDocument },
})

export const markAlwaysOn = defineRoute({
  method: 'POST',
  path: '/api/v1/members/always-on',
  policy: 'admin',
  waitsFor: 'the cell to agree',
  summary: 'Marks a member as always on again, so that it gets a vote when it has caught up.',
  params: z.strictObject({ peer }),
  answers: { document: sleepsDocument },
})

export const showCell = defineRoute({
  method: 'GET',
  path: '/api/v1/cell',
  policy: 'read',
  action: 'status.read',
  summary: 'The cell as this node sees it.',
  params: nothing,
  answers: { document: cellDocument },
})

export const transferLeadership = defineRoute({
  method: 'POST',
  path: '/api/v1/cell/transfer',
  policy: 'admin',
  summary: 'Transfers leadership, by default to the most suitable member.',
  params: z.strictObject({ peer: peer.exactOptional() }),
  answers: { document: leaderDocument },
})

export const limitVoters = defineRoute({
  method: 'POST',
  path: '/api/v1/cell/voters',
  policy: 'admin',
  summary: 'Sets how many members may vote. Further members stay learners, and no voter loses its vote.',
  subject: ['most'],
  params: z.strictObject({ most: voterCount.describe('The largest number of voters') }),
  answers: { document: z.object({ most: z.int(), voters: z.int().describe('The number of voters now') }) },
})

export const takeSnapshot = defineRoute({
  method: 'POST',
  path: '/api/v1/cell/snapshot',
  policy: 'admin',
  summary: 'Takes a snapshot of the agreed state now.',
  params: nothing,
  answers: { document: snapshotDocument },
})

export const leaveCell = defineRoute({
  method: 'POST',
  path: '/api/v1/leave',
  policy: 'admin',
  waitsFor: 'the cell to take over this node’s work',
  summary:
    'Moves this node’s copies elsewhere, gives up its leadership and vote, and stops the node. Streams rows with the ' +
    'remaining copies; the last row is sent when shutdown begins. Disconnecting earlier cancels the drain.',
  params: leaveOptions,
  answers: { rows: leaveRow },
})

export const leaveAsOperator = defineRoute({
  method: 'POST',
  path: '/api/v1/leave/operator',
  policy: 'admin',
  waitsFor: 'the other operators to vote',
  summary:
    'Asks the other operators to remove this cell from the chain, waits for their votes, and stops the node. ' +
    'Disconnecting earlier leaves the motion open.',
  params: nothing,
  answers: { rows: operatorExitRow },
})
