import { requestOf } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { shareNarrow, shares } from './commands.ts'

/** Takes a cell out of every audience that names it, so that a later cell of that name inherits nothing. */
export async function endSharesWith({ cellState }: NodeContext, cell: string, signal: AbortSignal): Promise<void> {
  await cellState!.read()
  for (const [key, { audience }] of shares.entries(cellState!.tree)) {
    signal.throwIfAborted()
    if (audience.includes(cell)) await cellState!.submit(requestOf(shareNarrow, { key, without: [cell] }))
  }
}
