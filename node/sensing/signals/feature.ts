import { cellSignalsTopic } from '../../../protocols/signals/topics.ts'
import { defineFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ERRORS } from './errors.ts'
import type { Signals } from './types.ts'

export const signalsTopic = (meshId: string): string => `/kairos/signals/1/${meshId}`
export const oscillatorsTopic = (meshId: string): string => `/kairos/oscillators/1/${meshId}`

/** Named signals, which the sites of a mesh compare on shared slots of time. */
export const signals = defineFeature<Signals>({
  name: 'signals',
  secretStores: ['signals'],
  roles: ['full', 'light'],
  verbs: { signal: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  errors: ERRORS,
  events: ['lock', 'beat'],
  eventRights: {
    lock: { action: 'signal.read', resource: 'signal' },
    beat: { action: 'signal.read', resource: 'signal' },
  },
  gossip: (meshId) => [signalsTopic(meshId), oscillatorsTopic(meshId)],
  manualGossip: (meshId, cell) => [cellSignalsTopic(meshId, cell)],
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/signals', '/api/v2/write', '/write'], openPaths: ['/api/v2/write', '/write'], isNeeded },
})

async function isNeeded(node: NodeContext): Promise<boolean> {
  if (node.config.signal.source !== 'none') return true
  for await (const _ of node.store('signals').keys({ limit: 1 })) return true
  return false
}
