// What a cell stores stays in that cell, unless its owner shares it (docs/features/sharing.md).
import type { Command } from '../../../protocols/shared/advice.ts'
import type { Opening, Origin, Tree } from '../../../consensus/cell-state/index.ts'
import type { Member } from '../../../protocols/admission/types.ts'

/** The cells that may read something besides the one that has it: their sorted names, or the one word `mesh`. */
export type Audience = readonly string[]

export const PRIVATE: Audience = []
export const MESH: Audience = ['mesh']

/** One thing that leaves the cell. */
export interface Shared {
  kind: string
  name: string
  /** Another name that people know it by, such as the name of a pin. */
  label?: string
  /** Besides cells, it may have the word `public`. */
  audience: Audience
  /** The command that ends the sharing, unless `kairos share rm` does. Null means that it is always shared. */
  end?: Command | null
  /** Ends what else these cells have by this share, once they have been taken out of its audience. */
  onNarrowed?(cells: readonly string[], signal: AbortSignal): Promise<void>
}

/** One thing that a cell shares, as its reader is told of it. */
export interface Offer extends Pick<Shared, 'kind' | 'name' | 'label'> {
  /** The reader's cell may change it too. */
  isWritable?: true
}

/** Lists what a feature's agreed state opens to others, whether confirmed or not. Every new generation holds all of it back. */
export type ListOpenings = (tree: Tree, origin: Origin) => Iterable<Shared & Opening>

export function includesCell(audience: Audience, cell: string): boolean {
  return audience.includes(cell) || audience.includes(MESH[0]!)
}

/** Witnesses and relays belong to a cell, but they read no data of any cell. */
export function mayRead(self: Pick<Member, 'cell'>, reader: Member | undefined, audience: Audience): boolean {
  if (reader?.role !== 'full' && reader?.role !== 'light') return false
  return reader.cell === self.cell || includesCell(audience, reader.cell)
}

export function joinAudiences(...all: Audience[]): Audience {
  const cells = [...new Set(all.flat())].sort()
  return cells.includes(MESH[0]!) ? MESH : cells
}
