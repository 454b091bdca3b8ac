import { fileURLToPath } from 'node:url'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { glyphFiles, readGlyph } from './glyph-files.ts'
import type { GlyphAudience, GlyphDocument } from './routes.ts'
import type { Glyphs } from './service.ts'
import { folded } from '../../base/text/words.ts'

/** In the package, the code is in `dist`, and the glyphs are beside that folder. */
const FOLDER = new URL('bootstrap/glyphs', new URL('../../..', import.meta.url).href.replace(/dist\/$/, ''))

/** Adds the glyphs that come with the program. Names that are taken are left out, because verbs find a glyph by its name. */
export async function addIncluded(
  node: NodeContext,
  glyphs: Glyphs,
  share: GlyphAudience | undefined,
  asker: Asker,
): Promise<GlyphDocument[]> {
  const taken = new Set<string>()
  for await (const { name } of glyphs.find({}, asker)) taken.add(folded(name))
  const addFile = async (path: string, content: AsyncIterable<Uint8Array>): Promise<string> => {
    async function* entries() {
      yield { path, content }
    }
    let cid = ''
    for await (const row of node.content.add(entries(), { wrapWithDirectory: false }, asker))
      if ('cid' in row) cid = row.cid
    return cid
  }
  const add = async (file: string): Promise<GlyphDocument[]> => {
    const draft = await readGlyph(file, addFile)
    return taken.has(folded(draft.name)) ? [] : [await glyphs.add(draft, share, asker)]
  }
  return (await Promise.all((await glyphFiles(fileURLToPath(FOLDER))).map(add))).flat()
}
