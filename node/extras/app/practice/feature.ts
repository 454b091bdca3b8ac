// Practice has four parts. Each is declared by itself, because they run on different roles and load at different times.
import { refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import { READERS } from '../../../base/host/query-topic.ts'
import { NOBODY } from '../../../base/host/member-limit.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { QUERIES } from './company/queries.ts'

/** People who practise at the same time, and want others of the mesh to see how it goes. */
export const practice = defineFeature({
  name: 'practice',
  rooms: ['practice'],
  routes: () => import('./company/routes.ts'),
  queries: QUERIES,
  service: () => import('./company/service.ts'),
  onDemand: { paths: ['/api/v1/practice/'] },
})

/** Suggests glyphs for what a person writes, and gives its reasons (docs/extras/practice.md). */
export const suggestions = defineFeature({
  name: 'suggestions',
  roles: ['full', 'light'],
  subcommands: { glyph: () => import('./suggestions/cli.ts') },
  routes: () => import('./suggestions/routes.ts'),
  service: () => import('./suggestions/service.ts'),
  onDemand: { paths: ['/api/v1/suggestions'] },
})

/** Reminds a person to practise, at a time of day in their own time zone (docs/extras/practice.md). */
export const reminders = defineFeature({
  name: 'reminders',
  needs: ['channels'],
  roles: ['full', 'light'],
  helpTopic: 'Coherence',
  verbs: { practice: () => import('./reminders/cli.ts') },
  errors: { E_NO_REMINDER: refused('There is no reminder with this id.', 404) },
  events: ['reminder'],
  eventRights: { reminder: { action: 'practice.read' } },
  routes: () => import('./reminders/routes.ts'),
  service: () => import('./reminders/service.ts'),
  onDemand: { paths: ['/api/v1/reminders'], isNeeded: (node) => hasStoredState(node, 'reminders') },
})

/** Times at which the people of a mesh practise a glyph together (docs/extras/practice.md). */
export const gatherings = defineFeature({
  name: 'gatherings',
  roles: ['full', 'light'],
  subcommands: { practice: () => import('./gatherings/cli.ts') },
  routes: () => import('./gatherings/routes.ts'),
  queries: {
    gatherings: {
      openTo: READERS,
      need: NOBODY,
      inLargeMesh: 'connected',
      columns: [['GATHERINGS', 0, (row) => String(row.at('gatherings').list().length), 'number']],
    },
  },
  service: () => import('./gatherings/service.ts'),
  onDemand: { paths: ['/api/v1/gatherings'] },
})
