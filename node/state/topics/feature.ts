import { defineFeature } from '../../base/host/feature.ts'
import type { NameReader } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import type { Topics } from './types.ts'

/** The gossip topics that carry all subjects (protocols/topics/spec.md). */
export const shardTopics = (meshId: string): string[] =>
  Array.from({ length: 16 }, (_, shard) => `/kairos/topics/1/${meshId}/${shard}`)

/** Messages across the mesh, which are delivered at most once. */
export const topics = defineFeature<Topics>({
  name: 'topics',
  needs: ['schemas'],
  roles: ['full', 'light'],
  helpTopic: 'State',
  verbs: { topic: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  gossip: shardTopics,
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/topics'], hasDormantGossip: true },
  limits: {
    actions: { 'topic.pub': { takesPrefix: true }, 'topic.sub': {} },
    gossip: { '/kairos/topics/1/': { hear: ['topic.sub'], publish: ['topic.pub'], namesIn: subjectsIn } },
  },
})

async function subjectsIn(): Promise<NameReader> {
  const { frameCodec } = await import('../../../protocols/topics/index.ts')
  return (data) => frameCodec.decode(data).map(([subject]) => subject)
}
