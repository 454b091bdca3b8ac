import { memberOf } from '../../../../consensus/cell-state/index.ts'
import { powersOf } from '../../../../consensus/light/powers.ts'
import { peerIdFromKey } from '../../../../protocols/admission/index.ts'
import { query } from '../../../../protocols/query/index.ts'
import { factsOf } from '../../../mesh/chain/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { peerIdOf } from '../../../mesh/network/index.ts'
import type { Chain, Source } from './source.ts'

const STATUS_TIMEOUT_MS = 5000

/** Reads from the running node itself. */
export function nodeSource(node: NodeContext, asker: Asker): Source {
  const { operations, membership, cellState } = node
  const { peerId: self, name, cell, role } = membership.self
  const all = cellState && ({ withMemory: true } as const)
  return {
    self: { peerId: self, name, cell, role },
    signal: asker.signal,
    now: node.clock.now,
    members: () => (node.cell ?? operations.cell).members({ stale: false }),
    validators: async () => ({ ...pendingOf(node), ...(await node.chain.validators()) }),
    peers: () => node.network.peers(),
    status: (peerId) =>
      peerId === self
        ? operations.status()
        : askPeer(node, peerId, { what: 'status', params: {} }, { signal: asker.signal }),
    pins: ({ allocatedTo, ...page }) =>
      operations.pins.list({ ...all, ...(allocatedTo && { allocatedTo }) }, page, asker),
    pinStatuses: ({ allocatedTo, ...page }) =>
      operations.pins.statuses({ ...all, ...(allocatedTo && { allocatedTo }) }, { ...page, local: false }, asker),
    label: (peerId, key, value) => operations.cell.label(peerId, key, value),
    async unlist(peerId, until) {
      if (cellState !== undefined && (memberOf(cellState.tree, peerId)?.leaving ?? 0) !== until)
        await cellState.submit({ type: 'member-leaving', peerId, until })
    },
  }
}

function pendingOf({ cellState, membership, chain: { state } }: NodeContext): Pick<Chain, 'pending'> {
  const own = state.operators.find(({ cell }) => cell === membership.self.cell)
  if (cellState === undefined || own === undefined) return {}
  const [attested, landed] = [cellState.newestAttested?.index ?? 0, own.attested?.index ?? 0]
  // While the newest attestation is being folded, the one before it can still reach the chain.
  const marks = new Set([cellState.attested, cellState.newestAttested])
  const trees = [...marks.values().flatMap((mark) => (mark && mark.index > landed ? [mark.tree] : [])), cellState.tree]
  const sets = trees
    .flatMap((tree) => factsOf(own.cell, tree, state) ?? [])
    .map(({ validators }) => powersOf(state.operators.map((one) => (one === own ? { ...one, validators } : one))))
    .map((set) => set.map(({ key, power }) => ({ peerId: peerIdFromKey(key), power })))
  return { pending: { sets, attested, landed } }
}

/** @returns the last row of the peer's answer */
export async function askPeer(
  { network }: NodeContext,
  peerId: string,
  request: Parameters<typeof query>[2],
  { signal, timeoutMs = STATUS_TIMEOUT_MS }: Parameters<typeof query>[3],
): Promise<unknown> {
  let last: unknown
  for await (const row of query(network.libp2p, peerIdOf(peerId), request, { signal, timeoutMs })) last = row
  return last
}
