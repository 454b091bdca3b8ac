import { defineFeature } from '../../base/host/feature.ts'

/** Suggests glyphs for what a person writes, and gives its reasons (docs/practice.md). */
export const suggestions = defineFeature({
  name: 'suggestions',
  roles: ['full', 'light'],
  subcommands: { glyph: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/suggestions'] },
})
