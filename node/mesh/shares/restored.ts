// What waits for the owner after a restore or a recovery (docs/operate/backup.md, "Confirm who has access").
import {
  isCellUnconfirmed,
  isUnconfirmed,
  keyOfOpening,
  OTHER_CELLS,
  requestOf,
  type Opening,
} from '../../../consensus/cell-state/index.ts'
import { cellSchema } from '../../../protocols/admission/names.ts'
import type { Audience } from '../../base/host/audience.ts'
import type { CellState } from '../cell/index.ts'
import { CONFIRMED_AT_ONCE, shareConfirm, shareSet } from './commands.ts'

type Proposer = Pick<CellState, 'tree' | 'submit'>

export async function confirmOpenings(cell: Proposer, openings: Opening[]): Promise<void> {
  const keys = openings.filter((one) => isUnconfirmed(cell.tree, one)).map(keyOfOpening)
  while (keys.length > 0) await cell.submit(requestOf(shareConfirm, { keys: keys.splice(0, CONFIRMED_AT_ONCE) }))
}

/** An owner who gives something to a cell by its name has confirmed that cell. `mesh` and `public` name none. */
export async function confirmCells(cell: Proposer, audience: Audience): Promise<void> {
  for (const name of audience) {
    if (['mesh', 'public'].includes(name) || !cellSchema.safeParse(name).success) continue
    const key = keyOfOpening({ ...OTHER_CELLS, name })
    if (isCellUnconfirmed(cell.tree, name)) await cell.submit(requestOf(shareSet, { key, share: { audience: [name] } }))
  }
}
