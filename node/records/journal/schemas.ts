import { z } from 'zod'
import { complex, count, isoTime } from '../../base/http/shapes.ts'
import { signedClocks } from '../../mesh/chain/index.ts'
import { syncValues, tSync } from '../../sensing/coherence/index.ts'

const callState = z.object({
  source: z.enum(['clocks', 'sensor']).describe('What T_sync was made from'),
  before: z.number().nullable().describe('T_sync when the call began; null if it was not known'),
  after: z.number().nullable().describe('T_sync when the call had ended'),
  epoch: count.describe('The latest epoch when the call began'),
})
export type CallState = z.output<typeof callState>

export const journalRow = z
  .object({
    index: count.describe('Place in the journal, from 0'),
    time: isoTime,
    kind: z.enum(['phase', 'event', 'call', 'seen']),
    type: z.string().describe('The name of an event or the path of a call; otherwise the same as the kind'),
    data: z.record(z.string(), z.unknown()).describe('What the entry says'),
    state: callState.exactOptional().describe('The state in which a call happened, and not its effect'),
    origin: z.string().exactOptional().describe('The journal of the entry, if the current one does not have it'),
  })
  .meta({ id: 'JournalRow' })
export type JournalRow = z.output<typeof journalRow>

export const journalHead = z
  .object({
    origin: z.string().describe('Name of the journal: its mesh and its node'),
    size: count.describe('Entries on the disk'),
    root: z.string().describe('Root hash of their tree (RFC 6962), base64'),
    waiting: count.describe('Entries that are not on the disk yet'),
    from: isoTime.nullable(),
    to: isoTime.nullable(),
    witnesses: z
      .array(z.object({ name: z.string(), size: count, time: isoTime }))
      .describe('The witnesses that have signed the journal, up to which entry, and when'),
    checkpoint: z.string().describe('The same, signed (C2SP tlog-checkpoint)'),
    key: z.string().describe('The key that verifies its signature (C2SP signed-note)'),
    isAlone: z.boolean().exactOptional().describe('This light node reaches no node that keeps its earlier journals'),
  })
  .meta({ id: 'JournalHead' })
export type JournalHead = z.output<typeof journalHead>

export const nodeSync = tSync.extend({
  peerId: z.string().max(128),
  name: z.string().max(128),
  ageMs: count.describe('How old the value was when the snapshot was taken'),
})
export type NodeSync = z.output<typeof nodeSync>

/** A node's state at a given time. */
export const memoryDocument = z
  .object({
    index: count,
    time: isoTime.describe('Refers to the last entry before the requested time'),
    tSync: syncValues.shape.tSync,
    tGlobal: syncValues.shape.tGlobal.exactOptional().describe('Absent for an old entry whose epoch is not at hand'),
    t: complex.nullable().describe('T of this node’s sensor; null without a signal, like the next two fields'),
    magnitudeSquared: z.number().nullable(),
    collapsed: z.boolean().nullable(),
    emissary: complex.nullable(),
    master: complex.nullable(),
    mesh: z
      .object({
        t: complex,
        magnitudeSquared: z.number(),
        collapsed: z.boolean(),
        isUnknown: z.literal(true).exactOptional().describe('The node was cut off, or no site reported'),
      })
      .nullable()
      .describe('The provisional value of the sensors; null if the node knew of none'),
    height: count.describe('Of the last epoch that was final here, which has the T of each peer'),
    clocks: signedClocks.exactOptional().describe('What that epoch says about the clocks, if this node still has it'),
    hasSensors: z.boolean().exactOptional().describe('With `clocks`: whether that epoch has any sensor'),
    reporting: count.describe('Nodes whose coherence was known then'),
    note: z.string().exactOptional().describe('The note of a snapshot'),
    record: z.record(z.string(), z.unknown()).exactOptional().describe('The record that was kept with a snapshot'),
    isTextMissing: z.literal(true).exactOptional().describe('No node that could be asked has the note and the record'),
    node: z.string().exactOptional().describe('In a list: the node that took the snapshot'),
    cursor: z.string().exactOptional().describe('In a list: `after` for the page that follows this memory'),
    nodes: z.array(nodeSync).exactOptional().describe('In a snapshot: the T_sync of every node that its author knew'),
    origin: z.string().exactOptional().describe('The journal of the entry, if the current one does not have it'),
    cid: z.string().exactOptional().describe('The block of a snapshot'),
    isPinned: z.boolean().exactOptional().describe('Whether a member of the cell holds a pinned copy of that block'),
    reason: z.string().exactOptional().describe('Why it is not pinned'),
  })
  .meta({ id: 'MemoryDocument' })
export type MemoryDocument = z.output<typeof memoryDocument>

export const historyRow = z
  .object({
    from: isoTime,
    to: isoTime,
    source: z.enum(['clocks', 'sensors']).describe('An interval with values of a sensor leaves out those of the clock'),
    count: count.describe('Number of values in this interval'),
    t: complex.describe('Their mean'),
    mean: z.number().describe('Mean |T|²'),
    min: z.number().describe('Least |T|²'),
    max: z.number().describe('Greatest |T|²'),
    collapsed: z.number().describe('Share of them that were phase-locked, 0 to 1'),
    nEff: z
      .number()
      .nullable()
      .describe('Mean effective samples; null for a clock, and where an older release summed them up'),
    falseAlarm: z
      .number()
      .nullable()
      .describe('Chance that noise alone reaches such a |T|, the geometric mean; null likewise'),
  })
  .meta({ id: 'HistoryRow' })
export type HistoryRow = z.output<typeof historyRow>

export const witnessRow = z
  .object({
    origin: z.string().describe('Name of the journal'),
    peerId: z.string(),
    name: z.string(),
    size: count.describe('Entries that were checked and are kept here'),
    root: z.string().describe('Root hash of their tree, base64'),
    checked: isoTime.describe('When the journal was last verified'),
    state: z
      .enum(['whole', 'left', 'rewritten'])
      .describe('left: the node was restored from an older copy and continues with a new journal'),
    conflict: z
      .string()
      .nullable()
      .describe('A head that the node signed and that is inconsistent with the previous one'),
    contradicted: isoTime
      .exactOptional()
      .describe('When this node found that head, or learned from the next journal that this one had lost entries'),
    isRevoked: z.literal(true).exactOptional().describe('The node was removed from the mesh'),
  })
  .meta({ id: 'WitnessRow' })
export type WitnessRow = z.output<typeof witnessRow>

export const orderDocument = z
  .object({
    first: z.string().describe('NODE#INDEX'),
    second: z.string(),
    order: z
      .enum(['before', 'after', 'same', 'concurrent'])
      .describe('The order of the first entry relative to the second; concurrent: neither provably came first'),
    steps: z
      .array(
        z.object({
          peerId: z.string().describe('Whose journal had noted it'),
          name: z.string(),
          index: count.describe('Of the entry that says so'),
          time: isoTime,
          seenPeerId: z.string().describe('Whose journal it had seen'),
          seenName: z.string(),
          size: count.describe('Entries that this one had then'),
        }),
      )
      .describe('The heads that prove it, the oldest first'),
    epoch: z
      .object({
        height: count.describe('Of the first epoch that fixes the earlier entry'),
        size: count.describe('Entries that the journal of the earlier one had by then'),
        index: count.describe('Of the entry, not after the later one, whose node had that epoch'),
        time: isoTime,
      })
      .nullable()
      .describe('Where no head proves it, the epoch between the two'),
  })
  .meta({ id: 'OrderDocument' })
export type OrderDocument = z.output<typeof orderDocument>

export const fixedDocument = z
  .object({
    index: count,
    size: count.nullable().describe('Of the head that has the entry and that a report in the epoch names'),
    height: count.nullable().describe('Height of the anchoring epoch; null if this node stores none'),
  })
  .meta({ id: 'FixedDocument' })
export type FixedDocument = z.output<typeof fixedDocument>

export const witnessStatus = z
  .object({
    since: isoTime.nullable().describe('The first entry that the observations cover'),
    upSeconds: z.number().describe('How long the journal shows the node running since then'),
    spanSeconds: z.number().describe('The whole time since then'),
    size: count.describe('The entries under the head that was checked just now'),
    layers: z.array(
      z.object({
        layer: z.enum(['micro', 'meso', 'macro', 'meta']),
        isOn: z.boolean(),
        entries: count,
        last: isoTime.nullable(),
      }),
    ),
    observation: z.object({ index: count, time: isoTime }).nullable().describe('The last recorded observation'),
    witnesses: count.describe('The witnesses that have signed the journal'),
    problems: z.array(z.object({ kind: z.enum(['damaged', 'rewritten', 'stalled', 'gap']), text: z.string() })),
    earlierFault: z.string().nullable().describe('What was wrong with a journal that the node has left within a day'),
  })
  .meta({ id: 'WitnessStatus' })
export type WitnessStatus = z.output<typeof witnessStatus>
