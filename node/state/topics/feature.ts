import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { Topics } from './types.ts'

/** The gossip topics that carry all subjects (protocols/topics/spec.md). */
export const shardTopics = (meshId: string): string[] =>
  Array.from({ length: 16 }, (_, shard) => `/kairos/topics/1/${meshId}/${shard}`)

/** Messages across the mesh, which are delivered at most once. */
export const topics = defineFeature<Topics>({
  name: 'topics',
  roles: ['full', 'light'],
  verbs: { topic: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  gossip: shardTopics,
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/topics'], hasDormantGossip: true },
})
