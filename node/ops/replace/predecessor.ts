// The old member's side of a replacement.
import { MAX_NOTE_CHARS, requestOf, successorUpdate, type Replacement } from '../../../consensus/cell-state/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { folders } from '../../files/folders/index.ts'
import { readings } from '../../sensing/readings/index.ts'

/** Serves the successor's latest request. Call it again and again, because readings arrive until the revocation. */
export async function handOver(node: NodeContext, record: Replacement, signal: AbortSignal): Promise<void> {
  const { successor, nonce, asked, served } = record
  if (successor === undefined) return
  const update = (change: { served?: number; obstacle: string }) =>
    node.cellState!.submit(requestOf(successorUpdate, { old: node.membership.self.peerId, nonce, change }))
  try {
    if (served < asked) await (await node.load(folders)).handOver(successor, signal)
    // The first request comes long before the revocation, and each hand-in costs a pin.
    if (asked > 1) await node.ifRunning(readings)?.handInAll(signal)
  } catch (error) {
    const obstacle = messageOf(error).slice(0, MAX_NOTE_CHARS).toWellFormed()
    if (!signal.aborted && obstacle !== record.obstacle) await update({ obstacle })
    throw error
  }
  if (served < asked) await update({ served: asked, obstacle: '' })
}
