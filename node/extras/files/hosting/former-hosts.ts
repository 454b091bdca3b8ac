import { requestOf } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isFolder, wantedCopies } from '../../../files/pins/index.ts'
import { copySet } from './commands.ts'

/** Ends the copies of this cell's pins at a cell that has gone. What this cell keeps for that cell stays. */
export async function endCopiesAt({ cellState }: NodeContext, cell: string, signal: AbortSignal): Promise<void> {
  if (cellState === undefined) return
  await cellState.read()
  for (const { subject, host } of wantedCopies(cellState.tree)) {
    signal.throwIfAborted()
    // A folder ends its own copies.
    if (host === cell && !isFolder(subject))
      await cellState.submit(requestOf(copySet, { key: `${subject}/${host}`, change: 'end' }))
  }
}
