import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Programs that turn content into content, on the node that has it. */
export const jobs = defineFeature({
  name: 'jobs',
  roles: ['full'],
  verbs: { job: () => import('./cli.ts') },
  errors: ERRORS,
  config: () => import('./config.ts'),
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  events: ['job'],
  eventRights: { job: { action: 'job.read', resource: 'id' } },
  queries: {
    jobs: {
      columns: [
        ['SLOTS', 8, (row) => row.at('slots').text()],
        ['RUNNING', 0, (row) => row.at('running').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/jobs/'], maps: ['jobs'] },
})
