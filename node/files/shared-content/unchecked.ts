import { execute, pinOf } from '../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { holds } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callCell } from '../../mesh/calls/index.ts'
import { isOrdinary, uncheckedMarks, uncheckedSet } from '../pins/index.ts'
import { noteUnchecked } from './peer-routes.ts'

/**
 * Has the cell agree that the coming pin of a root, or of `@` and a followed name, opens no data of a feature.
 * While a mesh rolls from 0.9.0 that is impossible, but a full node of that release gives every block to these readers anyway.
 */
export async function markUnchecked(node: NodeContext, key: string, signal: AbortSignal): Promise<void> {
  try {
    const { cellState, membership } = node
    if (cellState === undefined) {
      if (holds(membership.self.allow, ['pin.write'])) await callCell(node, noteUnchecked, { key }, { signal })
      return
    }
    await cellState.read()
    const pin = pinOf(cellState.tree, key)
    // A repeated request changes nothing about what a pin opens.
    const isDecided = isOrdinary(cellState.tree, pin) || uncheckedMarks.get(cellState.tree, key) !== undefined
    if (pin?.mode !== 'recursive' || !isDecided) await execute(cellState, uncheckedSet, { key })
  } catch (error) {
    if (codeOf(error) !== 'E_MEMBER_OUTDATED') throw error
  }
}
