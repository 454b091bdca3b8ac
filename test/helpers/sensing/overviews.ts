import type { SyncOverview, SyncRow } from '../../../node/sensing/coherence/overview/schema.ts'

/** A voter whose clock is in step, unless the fields say otherwise. */
export function syncRow(name: string, fields: Partial<SyncRow> = {}): SyncRow {
  const who = { peerId: `peer-${name}`, name, cell: 'home', role: 'full', isSelf: false, counts: true } as const
  const noSensor = { lag: null, frequencyHz: null, leftS: null, falseAlarm: null }
  return { ...who, tSync: 1, state: 'in-step', reason: null, offsetMs: 0, ...noSensor, ...fields }
}

/** Three machines without a sensor, one of which has a wrong clock. */
export function overviewOfClocks(fields: Partial<SyncOverview> = {}): SyncOverview {
  const self = syncRow('desk', { isSelf: true })
  const attic = syncRow('attic', { tSync: 0, state: 'out-of-step', reason: 'clock', offsetMs: 4200 })
  const count = { unit: 'voters', inStep: 2, of: 3 } as const
  const time = '2023-11-14T22:13:20.000Z'
  return {
    time: Date.parse(time),
    source: 'clocks',
    headline: 'clocks',
    sensors: null,
    hasSensors: false,
    feedsChain: false,
    reference: 'median',
    signal: null,
    rhythmHz: null,
    lagBehind: null,
    lockedFrom: Math.sqrt(0.95),
    self,
    signed: { tGlobal: 2 / 3, isLocked: true, weightInStep: 2 / 3, count, frequencyHz: null, epoch: 214, time },
    unsigned: null,
    nodes: [attic, self, syncRow('nas', { offsetMs: -12 })],
    moreNodes: 0,
    ...fields,
  }
}
