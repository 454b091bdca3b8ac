import { z } from 'zod'
import { roleSchema } from '../../../../protocols/admission/names.ts'
import { count, isoTime } from '../../../base/http/shapes.ts'
import { lockCount } from '../../../mesh/chain/index.ts'
import { SYNC_STATES } from './states.ts'

/** Each reason belongs to one state. */
const REASONS = [
  // out-of-step
  'clock',
  'tie',
  'frequency',
  'unsteady',
  'angle',
  'other-rhythm',
  // unknown
  'no-mesh-time',
  'unheard',
  'too-few',
  // silent
  'absent',
  'stalled',
  // none
  'alone',
  'role',
  'no-sensor',
  'away',
] as const

export const syncRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    cell: z.string(),
    role: roleSchema,
    isSelf: z.boolean(),
    counts: z.boolean().describe('Whether the node has weight in T_global'),
    tSync: z.number().nullable().describe('|T_sync|, 0 to 1; null if it is not known'),
    state: z.enum(SYNC_STATES).describe('`none`: the node has no T_sync, and nothing is wrong with that'),
    reason: z.enum(REASONS).nullable().describe('Why the node is not in step, if that is known'),
    offsetMs: z.number().nullable().describe('Of clocks: how far the clock is ahead of the reference'),
    lag: z
      .object({ degrees: z.number(), ms: z.number() })
      .nullable()
      .describe('Of sensors: how far the site is behind `lagBehind`, or else behind the oscillator'),
    frequencyHz: z.number().nullable().describe('Of sensors: the measured frequency'),
    leftS: z.number().nullable().describe('While warming up: the least time until the lock, in seconds'),
    falseAlarm: z.number().nullable().describe('Of sensors: the chance that noise alone reaches this T_sync'),
  })
  .meta({ id: 'SyncRow' })
export type SyncRow = z.output<typeof syncRow>

const signedSync = z.object({
  tGlobal: z.number().describe('|T_global|, 0 to 1'),
  isLocked: z.boolean().describe('Whether two thirds of the weight are in step'),
  weightInStep: z.number().describe('The share of the weight that is in step, 0 to 1'),
  count: lockCount.nullable().describe('The count behind the lock; null if this node has only the header of the epoch'),
  frequencyHz: z.number().nullable().describe('Of sensors: the agreed frequency'),
  epoch: count,
  time: isoTime,
})
export type SignedSync = z.output<typeof signedSync>

const unsignedSync = z.object({
  reason: z
    .enum(['alone', 'off', 'pending', 'halted', 'no-sites'])
    .describe('`off`: the chain has not switched to today’s rules. `pending`: the next epochs sign a value'),
  nodes: z.array(z.string()).describe('The names of the absent validators'),
})
export type UnsignedSync = z.output<typeof unsignedSync>

export const syncOverview = z
  .object({
    time: z.number().describe('Unix milliseconds'),
    source: z.enum(['clocks', 'sensors']).describe('What T_sync is made from'),
    headline: z
      .enum(['clocks', 'sensors'])
      .describe('The source of the mesh’s T_global. It is `source`, unless the other one was asked for'),
    hasSensors: z.boolean().describe('Whether this node knows of any signal, even one that does not feed the chain'),
    feedsChain: z.boolean().describe('Whether a signal feeds the chain'),
    reference: z
      .enum(['median', 'mesh-time', 'sites', 'oscillator'])
      .describe('What a node is compared with. Clocks use the median of the machines while the mesh has one validator'),
    signal: z.string().nullable().describe('Of sensors: the name of the signal'),
    rhythmHz: z.number().nullable().describe('Of sensors: the nominal frequency'),
    lagBehind: z.string().nullable().describe('The name of the site against which lags are measured'),
    lockedFrom: z.number().describe('The least |T_sync| that is locked, which is the root of the threshold'),
    self: syncRow,
    signed: signedSync.nullable().describe('What the newest epoch says; null if `unsigned` is set'),
    sensors: signedSync
      .nullable()
      .describe('Beside the clocks: what that epoch says about the sensors, if there are any'),
    unsigned: unsignedSync.nullable().describe('Why no epoch says anything about the present'),
    nodes: z.array(syncRow).describe('At most 64, by name. This node and those that are not in step are chosen first'),
    moreNodes: count.describe('The number of nodes that this node knows of and that `nodes` leaves out'),
  })
  .meta({ id: 'SyncOverview' })
/** What people are shown about T_sync and T_global. Programs that act on a lock of signals must not read it. */
export type SyncOverview = z.output<typeof syncOverview>
