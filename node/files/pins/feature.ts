import { defineFeature } from '../../base/host/feature.ts'
import { both, NOBODY, PIN_WRITERS, served } from '../../base/host/member-limit.ts'
import { QUERIES } from './queries.ts'

/** What a cell keeps: the agreed pinset, and the copies that are observed. */
export const pins = defineFeature({
  name: 'pins',
  helpTopic: 'Content',
  verbs: { add: () => import('./add/cli-add.ts'), pin: () => import('./cli/cli.ts') },
  otherNames: {
    status: 'pin status CID',
    recover: 'pin recover',
    unpin: 'pin rm CID',
    pinset: 'pin ls',
    allocations: 'pin ls',
  },
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/add$', '/api/v1/pins', '/api/v1/state/'],
  commands: () => import('./commands.ts'),
  actions: ['pin.outside', 'pin.own'],
  events: ['pin'],
  eventRights: { pin: { action: 'pin.read', oneOf: 'needs' } },
  queries: QUERIES,
  departure: {
    mayHold: { what: 'content that the cell lacks', roles: ['full', 'light', 'witness'], need: PIN_WRITERS },
    handIn: async (...asked) => (await import('./copies/own-content.ts')).handInContent(...asked),
    takeOver: async (...asked) => (await import('./copies/only-copies.ts')).moveOnlyCopies(...asked),
  },
  service: () => import('./handlers.ts'),
  limits: {
    actions: { 'pin.read': {}, 'pin.own': {}, 'pin.write': { allowedBy: PIN_WRITERS } },
    streams: {
      '/kairos/pins/1.0.0': served(['pin.read', ...PIN_WRITERS], 'cell'),
      '/kairos/copies/1.0.0': served(['content.read', 'folder.sync', ...PIN_WRITERS, 'signal.keep']),
      '/kairos/audit/1.0.0': both(NOBODY, 'every node of the cell'),
    },
  },
})
