import { z } from 'zod'
import { DUTIES, ROUTES } from '../../../consensus/chain/participation/types.ts'
import { RESOLUTION_DOCUMENT, RESOLUTION_NAME } from '../../../consensus/chain/resolutions.ts'
import { complex, count, errorDocument, isoTime, lineOfText, peer } from '../../base/http/shapes.ts'

const magnitudeSquared = z.number().describe('|T|², 0 to 1')

const frequencyHz = z.number().exactOptional().describe('The site’s own frequency')
const dissenter = z.object({
  peerId: z.string(),
  name: z.string(),
  cell: z.string(),
  isIsland: z.boolean().describe('Whether the site has a rhythm of its own, at another frequency'),
  frequencyHz,
})
export type Dissenter = z.output<typeof dissenter>

export const signedEvent = z.object({
  start: isoTime.describe('When the frequency left its band, or the voltage was lost'),
  end: isoTime.exactOptional().describe('Absent while the event lasts'),
  nominalHz: z.number(),
  lowestHz: z.number().exactOptional().describe('The lowest mean over 200 ms'),
  highestHz: z.number().exactOptional(),
  greatestRateHzPerS: z
    .number()
    .exactOptional()
    .describe('The greatest rate of change over 500 ms, in either direction'),
  voltageLost: isoTime.exactOptional().describe('When the voltage fell below a tenth'),
  untracked: isoTime
    .exactOptional()
    .describe('When the frequency left the band of `--rhythm`; its true extreme is then unknown'),
})
export type SignedEvent = z.output<typeof signedEvent>

export const lockCount = z.object({ inStep: count, of: count, unit: z.enum(['operators', 'voters', 'sites']) })
/** The count that explains a lock. An operator is in step if two thirds of its voters or sites are. */
export type LockCount = z.output<typeof lockCount>

const signedClock = z.object({
  peerId: z.string(),
  name: z.string(),
  tSync: z.number().describe('0 to 1; a silent or unknown clock counts as 0'),
  state: z.enum(['in-step', 'out-of-step', 'unknown', 'silent']),
  isTied: z.literal(true).exactOptional().describe('The clocks differ, and no majority says that this one is wrong'),
})
export type SignedClock = z.output<typeof signedClock>

export const signedClocks = z
  .object({
    tGlobal: z.number().describe('The mean T_sync of the voters’ clocks, weighted by operator, 0 to 1'),
    isLocked: z.boolean().describe('Whether two thirds of the weight are in step'),
    weightInStep: z.number().describe('0 to 1'),
    count: lockCount,
    outOfStep: count.describe('The number of voters that are out of step, unknown or silent'),
    named: z.array(signedClock).describe('At most twelve of those, the heaviest first'),
  })
  .meta({ id: 'SignedClocks' })
export type SignedClocks = z.output<typeof signedClocks>

export const tGlobal = z
  .object({
    source: z.enum(['clocks', 'sensors']).describe('What the value is made from'),
    signal: z.string().nullable().describe('Of sensors: the name of the signal, where it is known'),
    value: z.number().describe('|T_global|, 0 to 1'),
    isLocked: z.boolean().describe('Whether two thirds of the weight are in step'),
    epoch: count.describe('The epoch that has signed it'),
  })
  .meta({ id: 'TGlobal' })
/** The mesh's headline. It is that of the sensors once operators with two thirds of the weight have a site. */
export type TGlobal = z.output<typeof tGlobal>

const verdict = z.object({
  tGlobal: tGlobal.nullable().describe('The headline of the epoch; null if the mesh has nothing to compare'),
  reference: z.enum(['oscillator', 'mesh']).describe('What the counted sites compared their signals with'),
  frequency: z
    .object({ hz: z.number(), nominalHz: z.number(), from: isoTime, to: isoTime })
    .exactOptional()
    .describe('The weighted median of the locked sites’ frequencies, as the mean between two times'),
  dissent: z
    .object({ sites: count, islands: count, named: z.array(dissenter) })
    .exactOptional()
    .describe(
      'The sites outside the lock of the mesh. A whole epoch names up to 64 of each cell, and a header 12 in all',
    ),
  event: signedEvent.exactOptional().describe('The event that most of the weight has measured, since its start'),
  split: z
    .array(
      z.object({
        hz: z.number(),
        sites: count,
        named: z.array(dissenter.pick({ peerId: true, name: true, cell: true })),
      }),
    )
    .exactOptional()
    .describe('Without a lock: the groups of sites that slip against each other, the fastest first'),
  clocks: signedClocks.exactOptional().describe('The machines’ clocks, which say nothing about any signal'),
})
/** What an epoch says beside T. Only a lock under the reference `mesh` has a frequency and dissenters. */
export type Verdict = z.output<typeof verdict>

export const participationDocument = z.object({
  duty: z.enum(DUTIES).describe('Whether this node votes, or why it does not'),
  route: z.enum(ROUTES).describe('How this node gets the epochs that others have decided'),
})

export const chainSummary = z
  .object({
    height: count,
    cid: z.string().describe('Of the head'),
    time: isoTime.nullable().describe('Time of the latest epoch, ISO 8601; null at height 0'),
    role: z.enum(['validator', 'follower']).describe('This node’s part in the next epoch'),
    participation: participationDocument.exactOptional(),
    finalizedMs: z
      .object({ p50: z.number(), p99: z.number() })
      .nullable()
      .describe('From the start of a height here to its decision; null before the first'),
    t: complex.nullable().describe('The agreed T of the sensors; null without sensors, like the next two fields'),
    magnitudeSquared: magnitudeSquared.nullable(),
    collapsed: z.boolean().nullable(),
    weightAgreeing: z
      .number()
      .exactOptional()
      .describe('The share of the weight that agrees, 0 to 1; a lock needs two thirds'),
    ...verdict.shape,
    reference: verdict.shape.reference.exactOptional(),
    validators: count,
    operators: count,
    toleratedFaults: count.describe('Number of Byzantine operators that the chain tolerates'),
    trust: z.enum(['genesis', 'checkpoint']).describe('The root of trust of this node’s chain'),
    behind: count.describe('Number of epochs that this node is behind its most advanced peer; 0 when it is up to date'),
    problem: errorDocument.nullable().describe('Why the chain is not advancing on this node; null when it is'),
    counters: z
      .object({
        rounds: count,
        missedProposals: count,
        evidence: count,
        traps: count,
        refusedMessages: count,
        syncedEpochs: count,
      })
      .describe('Since the start of this node'),
  })
  .meta({ id: 'ChainSummary' })
/** The chain in a node's status. */
export type ChainSummary = z.output<typeof chainSummary>
export type MeshCounters = ChainSummary['counters']

export const epochRow = z
  .object({
    height: count,
    cid: z.string(),
    time: isoTime,
    round: count,
    proposer: z.string(),
    proposerName: z.string(),
    reports: count,
    t: complex.nullable().describe('The agreed T of the sensors; null without sensors, like the next two fields'),
    magnitudeSquared: magnitudeSquared.nullable(),
    collapsed: z.boolean().nullable(),
    ...verdict.shape,
    evidence: count,
    governance: count,
  })
  .meta({ id: 'EpochRow' })
export type EpochRow = z.output<typeof epochRow>

const power = z.number().describe('Of the votes')
const attested = z.object({ epoch: count, root: z.string(), t: complex.nullable() })

const reportRow = z.object({
  peerId: z.string(),
  name: z.string(),
  cell: z.string(),
  t: complex,
  counted: z.boolean(),
  omega: z.number().exactOptional().describe('The ω of the report, in rad/s'),
  reference: verdict.shape.reference.exactOptional(),
  frequencyHz,
  frequencySpan: z.object({ from: isoTime, to: isoTime }).exactOptional(),
  isWarming: z.literal(true).exactOptional().describe('The site has too few slots for a verdict'),
  slip: z.enum(['faster', 'slower', 'steady']).exactOptional().describe('How the site says it runs against the others'),
  event: signedEvent.exactOptional().describe('The site’s own word. A summary does not say whose its events are'),
  signed: z
    .object({
      epoch: count,
      seq: count,
      timeMs: count,
      periodMs: count,
      emissary: complex,
      master: complex.nullable(),
      nEff: z.number(),
      collapsed: z.object({ emissary: z.boolean(), master: z.boolean(), sync: z.boolean() }),
      alignment: z.object({ magnitude: z.number(), argument: z.number() }).nullable(),
      heads: z.array(z.string()).describe('The CIDs of the heads of the site’s logs, in hexadecimal'),
    })
    .exactOptional()
    .describe('The other fields of a report that is at hand whole'),
})

export const epochDocument = epochRow
  .extend({
    previous: z.string(),
    state: z.string(),
    recovery: z
      .object({ height: count, after: count })
      .exactOptional()
      .describe('The last recovery of the chain, which may be this epoch, and the last final epoch before it'),
    median: complex.nullable(),
    decision: z.object({ collapsed: z.boolean(), agreeing: z.number(), reporting: z.number() }).nullable(),
    validators: z.object({ cid: z.string(), nextCid: z.string() }),
    certificate: z
      .object({
        round: count,
        signers: z.array(z.object({ peerId: z.string(), name: z.string(), power })),
        power,
        total: power,
      })
      .describe('The signers, with their share of the voting power'),
    reportRows: z.array(reportRow),
    inStep: lockCount.exactOptional().describe('The count behind the decision on the sites'),
    clockRows: z.array(signedClock).exactOptional().describe('The clock of every voter, if the state before is known'),
    summaries: z
      .array(
        z.object({
          cell: z.string(),
          sites: count.describe('Number of the cell’s signal sites, including the silent ones'),
          reports: count,
          counted: count.describe('Number of reports on the rhythm of the mesh'),
          t: complex.describe('Mean over all sites'),
          root: z.string().describe('Merkle root of the reports, in hexadecimal'),
          signers: z.array(z.string()),
          events: z
            .array(signedEvent.extend({ sites: count }))
            .exactOptional()
            .describe('What the sites say of their own events. Each value is ranked by itself, the boldest first'),
        }),
      )
      .exactOptional()
      .describe('The summaries of the cells. `reportRows` omits the reports of a summary that has more than 32'),
    attestations: z.array(attested.extend({ cell: z.string(), revoked: z.array(z.string()) })),
    governanceRows: z.array(z.object({ by: z.string(), kind: z.enum(['move', 'vote', 'withdraw']), text: z.string() })),
    evidenceRows: z.array(z.object({ key: z.string(), height: count, kind: z.string() })),
  })
  .meta({ id: 'EpochDocument' })
export type EpochDocument = z.output<typeof epochDocument>

const ms = z.number().int().min(1).max(Number.MAX_SAFE_INTEGER)
const policy = z.strictObject({
  epochMs: ms.describe('Minimum time between two epochs'),
  idleEpochMs: ms.describe('Minimum time between two epochs while nothing changes'),
  trustingMs: ms.describe('How long the signatures of a former validator set are trusted'),
  collapseThreshold: z
    .number()
    .int()
    .min(1)
    .max(2 ** 30 - 1)
    .describe('I_c in units of 2⁻³⁰'),
  maxValidators: z.number().int().min(1).max(16).describe('Of one operator'),
  doubleVote: z.enum(['remove', 'note']).describe('What happens to a validator that votes twice'),
  arithmetic: z
    .literal('sites')
    .exactOptional()
    .describe('Signal sites share their operator’s weight; without this key, the nodes that report do'),
  rhythm: z
    .number()
    .positive()
    .max(1e15)
    .nullable()
    .exactOptional()
    .describe('The ω whose reports count, in rad/s; null or absent for the ω with the most weight'),
  summaries: z.literal(true).exactOptional().describe('Epochs carry one summary of each cell instead of every report'),
  reference: z
    .enum(['oscillator', 'mesh', 'auto'])
    .exactOptional()
    .describe('What the sites compare their signals with; without this key, the oscillator'),
  events: z.literal(true).exactOptional().describe('Epochs sign events and splits'),
  clocks: z.literal(true).exactOptional().describe('Epochs sign the T_global of the machines’ clocks'),
  version: z.literal(9).exactOptional().describe('The chain follows the rules of this version'),
  frequencyBandPpm: z
    .number()
    .int()
    .min(1)
    .max(1e6)
    .exactOptional()
    .describe(
      'A frequency that is farther from the rhythm, in millionths, wakes the chain and raises an alert; by default 1000',
    ),
})

export const validatorsDocument = z
  .object({
    height: count,
    operators: z.array(
      z.object({
        name: z.string(),
        cell: z.string(),
        weight: z.number(),
        members: z.array(
          z.object({
            peerId: z.string(),
            name: z.string(),
            isValidator: z.boolean(),
            isSite: z.boolean().describe('Whether the cell attests it as a signal site'),
            power,
            isSelf: z.boolean(),
            isConnected: z.boolean(),
          }),
        ),
        attested: attested.nullable(),
      }),
    ),
    policy,
    reference: z
      .object({ policy: z.enum(['oscillator', 'mesh', 'auto']), inForce: verdict.shape.reference })
      .describe('What the policy asks for, and what the sites compare their signals with now'),
    resolutions: z
      .array(z.object({ name: z.string(), document: z.string(), height: count }))
      .exactOptional()
      .describe(
        'The documents that the operators have adopted, each with its CID and the first epoch in which it holds',
      ),
    total: power,
    toleratedFaults: count,
    next: z.object({ height: count, validators: z.array(z.object({ peerId: z.string(), power })) }),
    out: z.array(z.string()).describe('Peer ids that voted twice and are permanently excluded'),
    revoked: z.array(z.object({ peerId: z.string(), cell: z.string(), height: count })),
  })
  .meta({ id: 'ValidatorsDocument' })
export type ValidatorsDocument = z.output<typeof validatorsDocument>

const policyChange = z.strictObject({
  epochMs: policy.shape.epochMs.exactOptional(),
  idleEpochMs: policy.shape.idleEpochMs.exactOptional(),
  trustingMs: policy.shape.trustingMs.exactOptional(),
  collapseThreshold: policy.shape.collapseThreshold.exactOptional(),
  maxValidators: policy.shape.maxValidators.exactOptional(),
  doubleVote: policy.shape.doubleVote.exactOptional(),
  arithmetic: policy.shape.arithmetic,
  rhythm: policy.shape.rhythm,
  summaries: policy.shape.summaries,
  reference: policy.shape.reference,
  events: policy.shape.events,
  clocks: policy.shape.clocks,
  version: policy.shape.version,
  frequencyBandPpm: policy.shape.frequencyBandPpm,
})

/** The name of an operator's cell, in the form that certificates use. */
const cell = z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/, 'a-z, 0-9 and -; at most 32')
export const changeDocument = z
  .discriminatedUnion('type', [
    z.strictObject({
      type: z.literal('operator-set'),
      name: lineOfText(64).min(1).optional().describe('By default its present name, or else that of its cell'),
      cell,
      weight: z
        .number()
        .int()
        .min(0)
        .max(2 ** 33 - 1)
        .describe('An operator with the weight 0 has no vote, and the chain never waits for it'),
      members: z
        .array(peer)
        .max(64)
        .readonly()
        .describe('The first nodes of a new operator, as peer ids or known names'),
    }),
    z.strictObject({ type: z.literal('operator-remove'), cell }),
    z.strictObject({
      type: z.literal('cell-generation'),
      cell,
      generation: z.number().int().min(1).max(Number.MAX_SAFE_INTEGER),
      members: z.array(peer).min(1).max(32).readonly().describe('The members of the new generation'),
    }),
    z.strictObject({
      type: z.literal('cell-members'),
      cell,
      members: z.array(peer).min(1).max(32).readonly().describe('The members that replace the recorded ones'),
    }),
    z.strictObject({
      type: z.literal('resolution'),
      name: z.string().regex(RESOLUTION_NAME, 'must be at most 64 of a-z, 0-9, ".", "_" and "-"'),
      document: z
        .string()
        .regex(RESOLUTION_DOCUMENT, 'a CID of version 1 in base32')
        .nullable()
        .describe('The CID of the document; null repeals the resolution'),
    }),
    z.strictObject({
      type: z.literal('policy-set'),
      policy: policyChange.refine((given) => Object.keys(given).length > 0, 'give at least one setting to change'),
    }),
  ])
  .meta({ id: 'Change' })

export const motionDocument = z
  .object({
    id: z.string(),
    change: changeDocument,
    text: z.string().describe('The change in words'),
    by: z.string(),
    opened: count,
    expires: count.describe('The last epoch in which it can pass'),
    deadline: isoTime.nullable().describe('When it lapses; null if only `expires` ends it'),
    state: z.enum(['open', 'carried', 'defeated', 'withdrawn', 'lapsed']),
    holdsFrom: count.nullable().describe('Height at which the change takes effect if it passes'),
    yes: z.number().describe('Share of the voting power, 0 to 1'),
    no: z.number(),
    awaited: z.array(z.string()).describe('The names of the operators that have not voted on an open motion'),
    isAwaitedHere: z.boolean().describe('Whether the operator of this node is among them'),
    isOwn: z.boolean().describe('Whether the operator of this node has made the motion, and so can withdraw it'),
  })
  .meta({ id: 'MotionDocument' })

export const failedMotion = z
  .object({ id: z.string(), text: motionDocument.shape.text, state: z.enum(['defeated', 'withdrawn', 'lapsed']) })
  .meta({ id: 'FailedMotion' })
export type FailedMotion = z.output<typeof failedMotion>
