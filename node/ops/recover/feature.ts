import { defineFeature, type Diagnosis } from '../../base/host/feature.ts'

/** Finds the way out of an accident of members or the chain (docs/operate/recovery.md). */
export const recover = defineFeature<Diagnosis>({
  name: 'recover',
  helpTopic: 'Node',
  verbs: { recover: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/recovery'],
    async isNeeded({ membership: { verifier }, paths, cell }) {
      await verifier.carried.load()
      if (verifier.carried.all.length > 0) return true
      return cell !== undefined && (await import('./exports/files.ts')).hasUnfinishedWork(paths)
    },
  },
})
