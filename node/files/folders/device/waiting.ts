/** A home cell that is merely off is no fault. The device names the nodes that it waits for, and suggests no remedy. */
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'
import { UNANSWERED } from '../sync/causes.ts'
import type { DirectStatus, SyncStatus } from '../sync/ports.ts'
import type { FolderRow } from './routes.ts'

export function summariseDirect(direct: DirectStatus | undefined): Pick<FolderRow, 'levelWith' | 'waitingChanges'> {
  if (direct === undefined || direct.devices.length === 0) return {}
  const level = direct.devices.filter(({ state }) => state === 'level')
  const waitingChanges = level.reduce((sum, { waiting = 0 }) => sum + waiting, direct.waiting.length)
  return { levelWith: level.map(({ name }) => name).sort(), waitingChanges }
}

/** Names the writers that exchange files with this device now. */
export const neighboursOf = (direct: DirectStatus | undefined): string[] =>
  (direct?.devices ?? []).flatMap(({ name, state }) => (state === 'absent' ? [] : name)).sort()

/** Says for which nodes a folder waits, if its home cell does not answer. */
export function waitingOf(
  node: NodeContext,
  cell: string,
  { state, code = '' }: SyncStatus,
  neighbours: string[] = [],
): Pick<FolderRow, 'reason' | 'waitingFor'> | undefined {
  if (state !== 'failed' || !UNANSWERED.test(code)) return undefined
  const { chain, membership, network } = node
  const others = fullNodesOf(node, cell)
    .map(String)
    .filter((peerId) => peerId !== membership.self.peerId)
  if (others.length === 0 && membership.self.role === 'full' && membership.self.cell === cell) return undefined
  // The chain lists no member that sleeps, and no cell waits for one.
  const listed = chain.state.operators.find((operator) => operator.cell === cell)?.members.map(peerIdOf) ?? []
  const alwaysOn = others.filter((peerId) => listed.includes(peerId))
  // A connection outlives a machine that was switched off.
  const away = alwaysOn.filter((peerId) => network.status(peerId) === undefined)
  const names = (away.length > 0 ? away : alwaysOn).flatMap((peerId) => membership.member(peerId)?.name ?? []).sort()
  const waitingFor = names.length > 0 ? names : [cell]
  const outlook =
    neighbours.length === 0
      ? 'syncing continues when'
      : `this device syncs directly with ${neighbours.join(', ')} until`
  return { reason: `waiting for ${waitingFor.join(', ')}; ${outlook} the home cell ${cell} can be reached`, waitingFor }
}
