import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { hasLeftMesh, knownCells } from '../../../mesh/membership/index.ts'
import { nodesOf } from './calls.ts'
import { findByKey, type KeptHead } from './peer-routes.ts'
import type { FoundHeads } from './types.ts'

const CELLS_AT_ONCE = 16
/** One node of a cell may lag behind, so several are asked. */
const NODES_OF_CELL = 3

/** @param own - the heads that this node keeps itself; undefined on a light node */
export async function findHeads(
  node: NodeContext,
  key: Uint8Array,
  own: KeptHead[] | undefined,
  signal: AbortSignal,
): Promise<FoundHeads> {
  const { self } = node.membership
  const found = new Map<string, FoundHeads['heads'][number]>()
  const answered = new Set<string>()
  const note = (host: string, peerId: string, heads: KeptHead[]): void => {
    answered.add(host)
    for (const head of heads) found.set(`${host}/${head.cell}/${head.version}`, { ...head, host, peerId })
  }
  if (own !== undefined) note(self.cell, self.peerId, own)
  const turns = new Semaphore(CELLS_AT_ONCE)
  const ask = (cell: string) =>
    Promise.allSettled(
      nodesOf(node, cell)
        .slice(0, NODES_OF_CELL)
        .map(async (peer) => note(cell, peer.toString(), await callNode(node, peer, findByKey, { key }, { signal }))),
    )
  const cells = knownCells(node)
  await Promise.all(cells.map((cell) => turns.run(() => ask(cell))))
  signal.throwIfAborted()
  return {
    heads: [...found.values()].sort((a, b) => b.list - a.list || b.sequence - a.sequence || b.at - a.at),
    silent: cells.filter((cell) => !answered.has(cell) && !hasLeftMesh(node, cell)),
  }
}
