import { defineFeature } from '../../../base/host/feature.ts'
import { READERS } from '../../../base/host/query-topic.ts'
import { ERRORS } from './errors.ts'

/** Programs that turn content into content, on the node that has it. */
export const jobs = defineFeature({
  name: 'jobs',
  rooms: ['programs'],
  needs: ['names', 'tokens'],
  roles: ['full'],
  helpTopic: 'Programs',
  verbs: { job: () => import('./cli.ts') },
  errors: ERRORS,
  config: () => import('./config.ts'),
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./commands.ts'),
  events: ['job'],
  eventRights: { job: { action: 'job.read', resource: 'id' } },
  queries: {
    jobs: {
      openTo: READERS,
      need: ['job.read'],
      columns: [
        ['SLOTS', 8, (row) => row.at('slots').text(), 'number'],
        ['RUNNING', 0, (row) => row.at('running').text(), 'number'],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/jobs/'], maps: ['jobs'] },
  limits: { actions: { 'job.read': { isAlsoLocal: true } } },
})
