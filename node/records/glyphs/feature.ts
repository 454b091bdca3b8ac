import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Small described pieces of content that people practise with, such as a breathing rhythm with a picture. */
export const glyphs = defineFeature({
  name: 'glyphs',
  rooms: ['palace'],
  helpTopic: 'Coherence',
  verbs: { glyph: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  offered: async (node) => (await import('./offered.ts')).listOffered(node),
  onDemand: { paths: ['/api/v1/glyphs'] },
})
