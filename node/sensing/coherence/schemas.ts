import { z } from 'zod'
import { roleSchema } from '../../../protocols/admission/names.ts'
import { complex, count, errorDocument } from '../../base/http/shapes.ts'
import { tGlobal } from '../../mesh/chain/index.ts'

const magnitudeSquared = z.number().describe('|T|², 0 to 1')
const share = z.number().describe('0 to 1')
const falseAlarm = z.number().describe('Chance that noise alone reaches this |T| with as many effective samples')

const isUnknown = z
  .literal(true)
  .exactOptional()
  .describe('This node is cut off from the mesh, so the other values do not describe the mesh at this time')

export const coherenceValue = z
  .object({
    t: complex,
    magnitudeSquared,
    collapsed: z.boolean(),
    nEff: z.number().describe('Effective samples'),
    falseAlarm,
  })
  .meta({ id: 'CoherenceValue' })
/** A T value as it is shown to users, always with its false-alarm rate. */
export type CoherenceValue = z.output<typeof coherenceValue>

export const tSync = z
  .object({
    ...tGlobal.pick({ source: true, signal: true }).shape,
    value: z.number().describe('|T_sync|, 0 to 1'),
    isInStep: z.boolean(),
  })
  .meta({ id: 'TSync' })
/** A node's T_sync is that of its signal while one feeds the chain, and otherwise that of its clock. */
export type TSync = z.output<typeof tSync>

export const syncValues = z.object({
  tSync: tSync.nullable().describe('Of this node; null if it has nothing to compare, or its sensor is silent'),
  tGlobal: tGlobal.nullable().describe('The signed headline of the mesh; null if no epoch describes the present'),
})
export type SyncValues = z.output<typeof syncValues>

const leftS = z.number().nullable().describe('While warming up: the least time until the phase lock, in seconds')

export const standing = z
  .object({
    state: z
      .enum(['collapsed', 'warming', 'off-rhythm', 'unsteady'])
      .describe('`off-rhythm`: the signal is regular, but not at the frequency of the reference'),
    leftS,
    frequencyHz: z.number().nullable().describe('The measured frequency'),
  })
  .meta({ id: 'Standing' })
/** Whether a site's signal is phase-locked, and if not, why. */
export type LockStatus = z.output<typeof standing>

const outlook = z
  .object({
    state: z
      .enum(['collapsed', 'warming', 'off-rhythm', 'apart', 'too-few', 'unknown'])
      .describe(
        '`off-rhythm`: the sites are together at another frequency. `too-few`: under 2/3 of the weight reports',
      ),
    leftS,
    frequencyHz: z.number().nullable().describe('Off the rhythm: the measured frequency'),
  })
  .meta({ id: 'Outlook' })
/** Whether the mesh is phase-locked, and if not, why. */
export type Outlook = z.output<typeof outlook>

export const globalCoherence = z
  .object({
    t: complex,
    magnitudeSquared,
    median: complex,
    collapsed: z.boolean(),
    weightReporting: share.describe('Share of the weight of all operators whose reports are fresh'),
    weightAgreeing: share.describe('Share of that weight that is phase-locked in a common direction'),
    falseAlarm,
    dissenters: z.array(z.string()).describe('Names of the nodes whose reports count and disagree with the mesh'),
    rhythm: z.number().exactOptional().describe('The ω whose reports count, in rad/s'),
    otherRhythm: z.array(z.string()).exactOptional().describe('Names of the nodes that count as zero for their ω'),
    asOf: z
      .object({ epoch: count, time: z.string() })
      .exactOptional()
      .describe('The epoch that these values come from, on a node that does not hear the summaries as they are sent'),
    isUnknown,
    isFalseAlarmUnknown: z
      .literal(true)
      .exactOptional()
      .describe('The epoch came without its summaries, so `falseAlarm` is only the upper bound 1'),
  })
  .meta({ id: 'GlobalCoherence' })
export type GlobalCoherence = z.output<typeof globalCoherence>

const signalDocument = z
  .object({
    state: z.enum(['none', 'running', 'ended', 'failed']),
    samples: count,
    badSamples: count,
    passes: count.describe('Number of times the recording has started; 0 for other sources'),
    error: errorDocument.exactOptional(),
  })
  .meta({ id: 'SignalDocument' })
/** The state of this node's own signal. */
export type SignalDocument = z.output<typeof signalDocument>

const reportRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    role: roleSchema,
    cell: z.string(),
    weight: z.number(),
    t: complex,
    magnitudeSquared,
    collapsed: z.boolean(),
    falseAlarm,
    ageSeconds: z.number(),
    state: z.enum(['fresh', 'stale']),
    dissents: z.boolean(),
    omega: z.number().exactOptional().describe('The ω of the report, in rad/s'),
    standing: standing.exactOptional().describe('What the site says about its signal. It is not part of the report'),
  })
  .meta({ id: 'ReportRow' })
export type ReportRow = z.output<typeof reportRow>

const cellRow = z
  .object({
    cell: z.string(),
    sites: count.describe('Number of the cell’s signal sites, including the silent ones'),
    reports: count,
    dissenting: count,
    t: complex.describe('Mean over all sites'),
    magnitudeSquared,
    ageSeconds: z.number(),
  })
  .meta({ id: 'CellSummaryRow' })
export type CellRow = z.output<typeof cellRow>

export const coherenceDocument = z
  .object({
    time: z.number().describe('Unix milliseconds'),
    ...syncValues.shape,
    signal: signalDocument,
    emissary: coherenceValue.nullable().describe('null where the role runs none'),
    master: coherenceValue.nullable(),
    sync: coherenceValue
      .extend({ deltaMagnitude: z.number(), deltaArgument: z.number(), realignments: count })
      .nullable(),
    standing: standing.nullable().exactOptional().describe('That of this node’s signal'),
    global: globalCoherence.nullable().describe('The provisional value of the sensors; null if the mesh has none'),
    reference: z.enum(['oscillator', 'mesh']).exactOptional().describe('What the sites compare their signals with'),
    outlook: outlook.exactOptional(),
    signalName: z.string().exactOptional().describe('The signal that feeds the chain here, or else at most sites'),
    together: z.number().nullable().exactOptional().describe('The median of |T|² over the pairs of its sites'),
    togetherText: z.string().exactOptional().describe('The same in words, with the number of sites'),
    reports: z.array(reportRow),
    cells: z.array(cellRow).describe('The fresh summaries'),
  })
  .meta({ id: 'CoherenceDocument' })
export type CoherenceDocument = z.output<typeof coherenceDocument>

/** The same without the headline, and with a value of the sensors even if there are none. It is never shown. */
export type SensorsDocument = Omit<CoherenceDocument, keyof SyncValues | 'global'> & { global: GlobalCoherence }

export const coherencePoint = z
  .object({
    time: z.number().describe('Unix milliseconds'),
    ...syncValues.shape,
    t: complex.nullable().describe('This and the following fields are those of the sensors'),
    magnitudeSquared: magnitudeSquared.nullable(),
    collapsed: z.boolean().nullable(),
    global: z.object({ t: complex, magnitudeSquared, collapsed: z.boolean(), isUnknown }).nullable(),
  })
  .meta({ id: 'CoherencePoint' })
export type CoherencePoint = z.output<typeof coherencePoint>

declare module '../../base/host/node-context.ts' {
  interface Operations {
    coherence(): CoherenceDocument
    /** The past of this node's own coherence and of T_global, oldest first. */
    coherenceHistory(options: { since?: number; limit: number }): CoherencePoint[]
  }
}
