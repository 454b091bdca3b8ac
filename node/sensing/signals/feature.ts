import { cellSignalsTopic } from '../../../protocols/signals/topics.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { SIGNAL_WRITERS, type NameReader } from '../../base/host/member-limit.ts'
import { hasStoredState } from '../../base/host/stored-state.ts'
import { ERRORS } from './errors.ts'
import type { Signals, SignalTransfer } from './types.ts'

export const signalsTopic = (meshId: string): string => `/kairos/signals/1/${meshId}`
export const oscillatorsTopic = (meshId: string): string => `/kairos/oscillators/1/${meshId}`
export const cellOscillatorsTopic = (meshId: string, cell: string): string =>
  `/kairos/cell-oscillators/1/${meshId}/${cell}`

const OF_SIGNALS = { hear: ['signal.read'], publish: SIGNAL_WRITERS, namesIn: signalsIn }
const OF_OSCILLATORS = { ...OF_SIGNALS, namesIn: oscillatorsIn }

/** Named signals, which the sites of a mesh compare on shared slots of time. */
export const signals = defineFeature<Signals & SignalTransfer>({
  name: 'signals',
  wants: ['readings'],
  secretStores: ['signals'],
  roles: ['full', 'light'],
  helpTopic: 'Coherence',
  verbs: { signal: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  errors: ERRORS,
  events: ['lock', 'beat', 'disturbance', 'excursion'],
  eventRights: {
    lock: { action: 'signal.read', resource: 'signal' },
    beat: { action: 'signal.read', resource: 'signal' },
    disturbance: { action: 'signal.read', resource: 'signal' },
    excursion: { action: 'signal.read', resource: 'signal' },
  },
  gossip: (meshId, cell) =>
    [signalsTopic, cellSignalsTopic, oscillatorsTopic, cellOscillatorsTopic].map((topic) => topic(meshId, cell)),
  shared: async (node) => (await import('./audiences.ts')).listShared(node),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/signals', '/api/v2/write', '/write', '/ping$'],
    openPaths: ['/api/v2/write', '/write', '/ping$'],
    isNeeded: ({ config, store }) => config.signal.source !== 'none' || hasStoredState({ store }, 'signals'),
  },
  limits: {
    actions: {
      'signal.push': { takesPrefix: true, allowedBy: SIGNAL_WRITERS.toReversed() },
      'signal.read': { allowedBy: ['signal.read', ...SIGNAL_WRITERS] },
      'signal.write': { takesPrefix: true, allowedBy: SIGNAL_WRITERS },
    },
    gossip: {
      '/kairos/signals/1/': { ...OF_SIGNALS, readers: 'mesh' },
      '/kairos/cell-signals/1/': { ...OF_SIGNALS, readers: 'cell' },
      '/kairos/oscillators/1/': { ...OF_OSCILLATORS, readers: 'mesh' },
      '/kairos/cell-oscillators/1/': { ...OF_OSCILLATORS, readers: 'cell' },
    },
  },
})

/** The signal `default` comes from the configuration, so it needs no prefix. */
async function signalsIn(): Promise<NameReader> {
  const { signalsCodec } = await import('../../../protocols/signals/index.ts')
  return (data) => signalsCodec.decode(data).signals.flatMap(({ name }) => (name === 'default' ? [] : name))
}

async function oscillatorsIn(): Promise<NameReader> {
  const { oscillatorsCodec } = await import('../../../protocols/oscillators/index.ts')
  return (data) => oscillatorsCodec.decode(data).oscillators.map(({ name }) => name)
}
