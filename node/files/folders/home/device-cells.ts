// An access list has no cells, the chain lists no light nodes, and a node forgets the certificates of other cells when it stops.
import type { NodeContext } from '../../../base/host/node-context.ts'

const storeOf = (node: NodeContext) => node.store('folder-device-cells')

function readCell(node: NodeContext, peerId: string): string | undefined {
  const stored = storeOf(node).getSync(peerId)
  return stored && Buffer.from(stored).toString()
}

/** Stores the cells of those devices that have shown their certificates. */
export async function noteCells(node: NodeContext, devices: readonly string[]): Promise<void> {
  for (const peerId of devices) {
    const cell = peerId === node.membership.self.peerId ? undefined : node.membership.member(peerId)?.cell
    if (cell !== undefined && cell !== readCell(node, peerId)) await storeOf(node).put(peerId, Buffer.from(cell))
  }
}

/** @returns undefined for a light node that this node has never met, and for a recovery key */
export function cellOfDevice(node: NodeContext, peerId: string): string | undefined {
  const { membership } = node
  return (
    membership.recall(peerId)?.cell ??
    readCell(node, peerId) ??
    membership.verifier.findCell(peerId) ??
    membership.former.cellOf(peerId)
  )
}
