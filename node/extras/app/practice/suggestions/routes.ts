import { z } from 'zod'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { ALL_RESOURCES } from '../../../../base/http/rights.ts'
import { defineRoute } from '../../../../base/http/route.ts'
import { queryText } from '../../../compute/search/index.ts'

export const NO_GLYPHS = `there are no glyphs yet; ${kairos('glyph add --included')} adds twelve`

const suggestion = z
  .object({
    cid: z.string(),
    name: z.string(),
    symbol: z.string(),
    breath: z.string(),
    reasons: z.array(z.string()).describe('Why the glyph is suggested, the weightiest reason first'),
  })
  .meta({ id: 'GlyphSuggestion' })
export type Suggestion = z.output<typeof suggestion>

export const suggestGlyphs = defineRoute({
  method: 'GET',
  path: '/api/v1/suggestions',
  policy: 'read',
  action: 'glyph.read',
  takesNoPrefix: true,
  resources: () => [ALL_RESOURCES, { action: 'search.read', resource: ALL_RESOURCES }],
  summary: 'Suggests glyphs for a wish in plain words, and by the sessions that were kept on this node.',
  params: z.strictObject({
    text: queryText.describe('What the person wants, in plain words'),
    limit: z.int().min(1).max(100).default(3).describe('The maximum number of suggestions'),
  }),
  answers: {
    document: z.object({
      suggestions: z.array(suggestion),
      notice: z.string().nullable().describe('What limits the search, such as a missing embedding model'),
    }),
  },
})
