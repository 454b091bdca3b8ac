import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import { askRole } from '../../base/cli/own-view.ts'
import { contentMeant } from '../../files/pins/index.ts'
import { listGlyphs, type GlyphDocument } from './routes.ts'
import { folded } from './words.ts'

/** Accepts a glyph's name in any letter case, or any spelling of a CID. */
export async function glyphMeant(client: Client, text: string): Promise<string> {
  if (contentPath(text) !== undefined || isNamed(text)) return contentMeant(client, text)
  // A glyph can be read, spoken and set as a reminder while the cell has no quorum.
  const cids = await glyphsCalled(client, text, false).catch((error: unknown): string[] | Promise<string[]> => {
    if (codeOf(error) === 'E_NOT_IN_ROLE') return []
    return codeOf(error) === 'E_NO_QUORUM' ? glyphsCalled(client, text, true) : Promise.reject(error)
  })
  const [first, second] = cids
  if (second !== undefined)
    throw new CodedError('E_INVALID_INPUT', `${cids.length} glyphs are called ${text}`, {
      hint: `give the CID: ${first} or ${second}`,
    })
  if (first !== undefined) return first
  const role = await askRole(client)
  if (role === 'witness' || role === 'relay')
    throw new CodedError('E_NOT_IN_ROLE', `a ${role} cannot know whether a glyph of its cell is called ${text}`, {
      hint: 'ask a full or light node',
    })
  throw new CodedError('E_INVALID_INPUT', `no glyph is called ${text}`, {
    hint: '`kairos glyph ls` lists them, and `kairos glyph add --included` adds those that come with Kairos',
  })
}

async function glyphsCalled(client: Client, text: string, stale: boolean): Promise<string[]> {
  const cids: string[] = []
  for await (const { name, cid } of client.rows(listGlyphs, { name: text.slice(0, 255), ...(stale && { stale }) }))
    if (folded(name) === folded(text)) cids.push(cid)
  return cids
}

/** A name for a file or a folder that is made of a glyph. */
export function fileNameOf({ cid, glyph }: GlyphDocument): string {
  const words = folded(glyph.name).replace(/[^\p{L}\p{N}]+/gu, '-')
  return words.replace(/^-|-$/g, '') || cid
}
