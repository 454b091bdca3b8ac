import { defineFeature } from '../../base/host/feature.ts'

/** The verbs that read content. They accept a CID, a name or the name of a pin, and so stand above those three features. */
export const read = defineFeature({
  name: 'read',
  helpTopic: 'Content',
  verbs: {
    cat: () => import('./cli-cat.ts'),
    diff: () => import('./cli-diff.ts'),
    get: () => import('./cli-get.ts'),
    ls: () => import('./cli-ls.ts'),
    stat: () => import('./cli-stat.ts'),
  },
})
