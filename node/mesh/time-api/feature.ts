import { defineFeature } from '../../base/host/feature.ts'

/** The verbs and routes of the clock, which an idle node does not load. */
export const timeApi = defineFeature({
  name: 'time-api',
  needs: ['time'],
  helpTopic: 'Node',
  verbs: { time: () => import('./cli.ts') },
  otherNames: { clock: 'time', date: 'time' },
  routes: () => import('./routes.ts'),
  service: () => import('./handlers.ts'),
  onDemand: { paths: ['/api/v1/time'] },
})
