// What waits for the owner after a restore (docs/operate/backup.md, "Confirm who has access").
import {
  isUnconfirmed,
  keyOfOpening,
  requestOf,
  type Opening,
  type Origin,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import type { Shared } from '../../base/host/audience.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { CellState } from '../cell/index.ts'
import { CONFIRMED_AT_ONCE, shareConfirm } from './commands.ts'

export async function listAllOpenings(tree: () => Tree, origin: Origin): Promise<(Shared & Opening)[]> {
  const declared = await Promise.all(allFeatures().flatMap(({ commands }) => commands?.() ?? []))
  return declared.flatMap(({ listOpenings }) => [...(listOpenings?.(tree(), origin) ?? [])])
}

export async function confirmOpenings(cell: Pick<CellState, 'tree' | 'submit'>, openings: Opening[]): Promise<void> {
  const keys = openings.filter((one) => isUnconfirmed(cell.tree, one)).map(keyOfOpening)
  while (keys.length > 0) await cell.submit(requestOf(shareConfirm, { keys: keys.splice(0, CONFIRMED_AT_ONCE) }))
}
