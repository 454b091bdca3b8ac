import { kairos } from '../../../protocols/shared/advice.ts'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import { askRole } from '../../base/cli/own-view.ts'
import { contentMeant } from '../../files/pins/index.ts'
import { listGlyphs, type GlyphDocument, type GlyphRow } from './routes.ts'
import { folded } from '../../base/text/words.ts'

const MAX_NAMED = 5

/** Accepts a glyph's name in any letter case, or any spelling of a CID. */
export async function glyphMeant(client: Client, text: string): Promise<string> {
  if (contentPath(text) !== undefined || isNamed(text)) return contentMeant(client, text)
  // A glyph can be read, spoken and set as a reminder while the cell has no quorum.
  const rows = await glyphsCalled(client, text, false).catch((error: unknown): GlyphRow[] | Promise<GlyphRow[]> => {
    if (codeOf(error) === 'E_NOT_IN_ROLE') return []
    return codeOf(error) === 'E_NO_QUORUM' ? glyphsCalled(client, text, true) : Promise.reject(error)
  })
  const [first, second] = rows
  if (second !== undefined)
    throw new CodedError('E_INVALID_INPUT', `${rows.length} glyphs are called ${text}`, {
      hint: `give the CID: ${rows.slice(0, MAX_NAMED).map(toldApart).join(' or ')}`,
    })
  if (first !== undefined) return first.cid
  const role = await askRole(client)
  if (role === 'witness' || role === 'relay')
    throw new CodedError('E_NOT_IN_ROLE', `a ${role} cannot know whether a glyph of its cell is called ${text}`, {
      hint: 'ask a full or light node',
    })
  throw new CodedError('E_INVALID_INPUT', `no glyph is called ${text}`, {
    hint: `${kairos('glyph ls')} lists them, and ${kairos('glyph add --included')} adds those that come with Kairos`,
  })
}

async function glyphsCalled(client: Client, text: string, stale: boolean): Promise<GlyphRow[]> {
  const rows = await Array.fromAsync(client.rows(listGlyphs, { name: text.slice(0, 255), ...(stale && { stale }) }))
  return rows.filter(({ name }) => folded(name) === folded(text))
}

function toldApart({ cid, symbol, harmony, breath, version, isShared }: GlyphRow): string {
  return `${cid} (${[symbol, harmony, breath, `version ${version}`, isShared ? 'shared' : 'private'].filter(Boolean).join(', ')})`
}

/** A name for a file or a folder that is made of a glyph. */
export function fileNameOf({ cid, glyph }: GlyphDocument): string {
  const words = folded(glyph.name).replace(/[^\p{L}\p{N}]+/gu, '-')
  return words.replace(/^-|-$/g, '') || cid
}
