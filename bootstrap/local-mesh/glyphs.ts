import { fileURLToPath } from 'node:url'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'

const GLYPHS = fileURLToPath(new URL('../glyphs', import.meta.url))

/**
 * Has a node's cell pin the bundled glyphs as examples. A cell that already has glyphs is left alone, because they may
 * have been edited.
 */
export async function pinGlyphs(node: PlacedNode, signal: AbortSignal): Promise<void> {
  if ((await listGlyphs(node, signal)).length === 0) await kairos(node.path, ['glyph', 'add', GLYPHS], signal)
}

/** @returns the names of the cell's glyphs */
export async function listGlyphs({ path }: PlacedNode, signal: AbortSignal): Promise<string[]> {
  const rows = (await kairos(path, ['glyph', 'ls', '--json'], signal)).split('\n').filter(Boolean)
  return rows.map((row) => (JSON.parse(row) as { name: string }).name)
}
