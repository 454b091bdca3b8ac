import { fileURLToPath } from 'node:url'
import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './watch.ts'

const GLYPHS = fileURLToPath(new URL('../glyphs', import.meta.url))

/**
 * Has a node's cell pin the bundled glyphs as examples. A cell that already has glyphs is left alone, because they may
 * have been edited. It never rejects, because the mesh works without them.
 */
export async function pinGlyphs({ path }: PlacedNode, signal: AbortSignal): Promise<void> {
  try {
    const known = await kairos(path, ['glyph', 'ls', '-q'], signal)
    if (known === '') await kairos(path, ['glyph', 'add', GLYPHS], signal)
  } catch (error) {
    if (!signal.aborted) say(`the glyphs are not pinned: ${messageOf(error)}`)
  }
}
