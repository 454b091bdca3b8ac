import { fileURLToPath } from 'node:url'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'

const GLYPHS = fileURLToPath(new URL('../glyphs', import.meta.url))

/**
 * Has a node's cell pin the bundled glyphs as examples. A cell that already has glyphs is left alone, because they may
 * have been edited.
 *
 * @returns the names of the cell's glyphs
 */
export async function pinGlyphs({ path }: PlacedNode, signal: AbortSignal): Promise<string[]> {
  const list = async (): Promise<string[]> => {
    const rows = (await kairos(path, ['glyph', 'ls', '--json'], signal)).split('\n').filter(Boolean)
    return rows.map((row) => (JSON.parse(row) as { name: string }).name)
  }
  const known = await list()
  if (known.length > 0) return known
  await kairos(path, ['glyph', 'add', GLYPHS], signal)
  return list()
}
