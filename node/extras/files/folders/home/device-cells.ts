// An access list has no cells, the chain lists no light nodes, and a node forgets the certificates of other cells when it stops.
import type { NodeContext } from '../../../../base/host/node-context.ts'

const storeOf = (node: NodeContext) => node.store('folder-device-cells')

/** A node may be the home of some folders and a device of others. Each of the two keeps the rows of its own lists. */
type Keeper = 'home' | 'device'

function readCell(node: NodeContext, keeper: Keeper, peerId: string): string | undefined {
  const stored = storeOf(node).getSync(`${keeper}/${peerId}`)
  return stored && Buffer.from(stored).toString()
}

/** Stores the cells of those devices that have shown their certificates. */
export async function noteCells(node: NodeContext, keeper: Keeper, devices: readonly string[]): Promise<void> {
  for (const peerId of devices) {
    const cell = peerId === node.membership.self.peerId ? undefined : node.membership.member(peerId)?.cell
    if (cell !== undefined && cell !== readCell(node, keeper, peerId))
      await storeOf(node).put(`${keeper}/${peerId}`, Buffer.from(cell))
  }
}

/** Deletes the rows of the devices that no folder lists any more. A device that this node still knows may be about to be listed. */
export async function pruneCells(node: NodeContext, keeper: Keeper, listed: readonly string[]): Promise<void> {
  const kept = new Set(listed)
  for await (const key of storeOf(node).keys({ gt: `${keeper}/`, lt: `${keeper}0` })) {
    const peerId = Buffer.from(key.subarray(keeper.length + 1)).toString()
    if (!kept.has(peerId) && node.membership.member(peerId) === undefined) await storeOf(node).del(key)
  }
}

/** @returns undefined for a light node that this node has never met, and for a recovery key */
export function cellOfDevice(node: NodeContext, peerId: string): string | undefined {
  const { membership } = node
  return (
    membership.recall(peerId)?.cell ??
    readCell(node, 'home', peerId) ??
    readCell(node, 'device', peerId) ??
    membership.verifier.findCell(peerId) ??
    membership.former.cellOf(peerId)
  )
}
