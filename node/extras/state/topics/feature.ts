import { MESH } from '../../../base/host/audience.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import type { NameReader } from '../../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import type { Topics } from './types.ts'

const SHARDS = Array.from({ length: 16 }, (_, shard) => shard)

/** The gossip topics that carry the subjects under `shared/`, and those that carry the others (protocols/topics/spec.md). */
export const shardTopics = (meshId: string, cell: string): Record<'mesh' | 'cell', string[]> => ({
  mesh: SHARDS.map((shard) => `/kairos/topics/1/${meshId}/${shard}`),
  cell: SHARDS.map((shard) => `/kairos/cell-topics/1/${meshId}/${shard}/${cell}`),
})

const RULE = { hear: ['topic.sub'], publish: ['topic.pub'], namesIn: subjectsIn }

/** Messages across the cell or the mesh, which are delivered at most once. */
export const topics = defineFeature<Topics>({
  name: 'topics',
  needs: ['schemas'],
  roles: ['full', 'light'],
  helpTopic: 'State',
  verbs: { topic: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  gossip: (meshId, cell) => Object.values(shardTopics(meshId, cell)).flat(),
  shared: async () => [{ kind: 'topics', name: 'shared/*', audience: MESH, end: null }],
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/topics'], hasDormantGossip: true },
  limits: {
    actions: { 'topic.pub': { takesPrefix: true }, 'topic.sub': {} },
    gossip: {
      '/kairos/topics/1/': { ...RULE, readers: 'mesh' },
      '/kairos/cell-topics/1/': { ...RULE, readers: 'cell' },
    },
  },
})

async function subjectsIn(): Promise<NameReader> {
  const { frameCodec } = await import('../../../../protocols/topics/index.ts')
  return (data) => frameCodec.decode(data).map(([subject]) => subject)
}
