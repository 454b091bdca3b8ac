import type { PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'
import { askRecord } from '../peer-routes.ts'

const ASK_MS = 3_000
/** A second node of a cell is asked in case the first lags or fails. */
const ASKED_OF_CELL = 2

/** Asks the cells for a record that is not in the DHT, because only some of them may read its name. */
export async function askCellsForRecord(
  node: NodeContext,
  address: string,
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  const { cellState, chain, membership } = node
  const cells = new Set([membership.self.cell, ...chain.state.operators.map(({ cell }) => cell)])
  if (cellState !== undefined) cells.delete(membership.self.cell)
  const until = anySignal([signal, AbortSignal.timeout(ASK_MS)])
  const ask = (peer: PeerId) => callNode(node, peer, askRecord, { address }, { signal: until }).catch(() => null)
  const answers = await Promise.all(
    [...cells].flatMap((cell) => fullNodesOf(node, cell).slice(0, ASKED_OF_CELL).map(ask)),
  )
  return answers.filter((record) => record !== null)
}
