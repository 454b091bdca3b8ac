import { z } from 'zod'
import { stale, cidPath as path } from '../../base/http/shapes.ts'
import { defineRoute } from '../../base/http/route.ts'
import { glyph, glyphDraft } from './schema.ts'

const search = z.string().max(255).exactOptional()

export const AUDIENCES = ['mesh', 'none'] as const
export type GlyphAudience = (typeof AUDIENCES)[number]
const share = z
  .enum(AUDIENCES)
  .exactOptional()
  .describe('Who outside the cell may read it. A new glyph is private, and a pinned one keeps its audience')

const glyphRow = z
  .object({
    cid: z.string(),
    name: z.string(),
    symbol: z.string(),
    harmony: z.string(),
    breath: z.string().describe('Such as 4-7-8'),
    version: z.string(),
    isShared: z.boolean().describe('Whether it is shared with the mesh'),
    unread: z.string().exactOptional().describe('Why its text could not be searched; the glyph may still match'),
  })
  .meta({ id: 'GlyphRow' })
export type GlyphRow = z.output<typeof glyphRow>

export const glyphDocument = z
  .object({
    cid: z.string(),
    authorName: z.string().nullable().describe('Null for a node that is not known here'),
    unknown: z.array(z.string()).describe('Fields of a newer schema'),
    glyph,
  })
  .meta({ id: 'GlyphDocument' })
export type GlyphDocument = z.output<typeof glyphDocument>

export const listGlyphs = defineRoute({
  method: 'GET',
  path: '/api/v1/glyphs',
  policy: 'read',
  action: 'glyph.read',
  summary: 'Lists the pinned glyphs, or those that match a case-insensitive search.',
  params: z.strictObject({
    text: search.describe('Words that must all occur in the glyph, including its guidance'),
    name: search.describe('Part of its name'),
    harmony: search.describe('Its whole harmony'),
    stale,
  }),
  answers: { rows: glyphRow },
})

export const getGlyph = defineRoute({
  method: 'GET',
  path: '/api/v1/glyphs/get',
  policy: 'read',
  action: 'glyph.read',
  summary: 'One glyph, its signature checked.',
  params: z.strictObject({ path }),
  answers: { document: glyphDocument },
})

export const addGlyph = defineRoute({
  method: 'POST',
  path: '/api/v1/glyphs/add',
  policy: 'admin',
  action: 'glyph.write',
  summary:
    'Signs a glyph, unless it comes signed, and pins it with its media, which were added before. With `replaces` it is ' +
    'the next version of that one, is pinned in its place, and has its audience.',
  params: z.strictObject({ glyph: glyphDraft, replaces: path.exactOptional(), share }),
  answers: { document: glyphDocument },
})

export const addIncludedGlyphs = defineRoute({
  method: 'POST',
  path: '/api/v1/glyphs/add-included',
  policy: 'admin',
  action: 'glyph.write',
  subject: [],
  summary: 'Signs and pins the glyphs that come with Kairos, except where a glyph of the same name is pinned.',
  params: z.strictObject({ share }),
  answers: { document: z.object({ added: z.array(glyphDocument) }) },
})
