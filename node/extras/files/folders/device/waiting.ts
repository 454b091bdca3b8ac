/** A home cell that is merely off is no fault, and the device names the nodes that it waits for. One that has left needs a person. */
import { command, kairos, suggest, type Advice } from '../../../../../protocols/shared/advice.ts'
import { peerIdOf } from '../../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isOutOfMesh } from '../../../../mesh/cell/index.ts'
import { fullNodesOf, hasLeftMesh } from '../../../../mesh/membership/index.ts'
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

export function adviceOnNewFolder(id: string): Advice {
  const remove = command('folder rm', [id.slice(0, 12)], { if: 'chosen' })
  return suggest`run ${remove} and then ${kairos('folder add DIRECTORY')}, which makes a new folder of the files on this device`
}

export function adviceOnLeftHome(id: string): Advice {
  const move = command('folder move', [id.slice(0, 12)], { on: 'nodes' })
  return suggest`run ${move} on a device that owns the folder, and the other devices follow. If no owner is left, ${adviceOnNewFolder(id)}`
}

/** What `waitingOf` needs of a folder. */
interface Homed {
  record: { id: string; cell: string }
  rivalHomes: ReadonlySet<string>
}

/** Says why a folder needs a person to settle its home. */
export function homeTroubleOf(node: NodeContext, { record: { id, cell }, rivalHomes }: Homed) {
  const [rival] = rivalHomes
  if (rival !== undefined)
    return {
      message: `an owner has moved it to the cell ${rival}, but without a change of access that this device has seen`,
      remedy: suggest`if you trust that move, have an owner there repeat any unshare; then run ${command('folder rm', [id.slice(0, 12)], { if: 'chosen' })} and ${kairos(`folder join ${id.slice(0, 12)} DIRECTORY --cell ${rival}`)} here, which keeps your files`,
    }
  const own = node.membership.self.cell
  if (cell !== own && isOutOfMesh(node))
    return {
      message: `this cell, ${own}, has left the mesh, so the folder no longer syncs with its home cell ${cell}`,
      remedy: adviceOnNewFolder(id),
    }
  if (hasLeftMesh(node, cell))
    return { message: `its home cell ${cell} has left the mesh`, remedy: adviceOnLeftHome(id) }
  return undefined
}

/** Says for which nodes a folder waits, if its home cell does not answer. */
export function waitingOf(
  node: NodeContext,
  folder: Homed,
  { state, code = '' }: SyncStatus,
  neighbours: string[] = [],
): Pick<FolderRow, 'reason' | 'waitingFor'> | undefined {
  if (state !== 'failed' || !UNANSWERED.test(code)) return undefined
  const [{ cell }, trouble] = [folder.record, homeTroubleOf(node, folder)]
  if (trouble !== undefined) return { reason: `${trouble.message}; ${trouble.remedy.text}` }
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
