// Which nodes see a folder, and from which version on (docs/internals/folder-home.md, "Guests").
import { isUnconfirmed } from '../../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import { hasDefaultRights, holds } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { readVersion } from '../format/index.ts'
import { openingOf } from './commands.ts'
import { deltasOf, type Get } from './deltas.ts'
import { foldersOf, roleOf, standsAlone, tipsOf, type NumberedRoot } from './records.ts'

/** The oldest version that a guest sees. `root` is the number of its checkpoint, or of the first root of its chain. */
export interface Start {
  version: string
  at: number
  root: number
}

export function isOfHome({ membership }: NodeContext, peerId: string): boolean {
  return peerId === membership.self.peerId || membership.member(peerId)?.cell === membership.self.cell
}

/** A backup may list a node of another cell that was taken off the folder later. */
export function awaitsConfirmation(node: NodeContext, id: string, peerId: string): boolean {
  return isUnconfirmed(node.cellState!.tree, openingOf(id)) && !isOfHome(node, peerId)
}

/** Returns the folders that a node may sync now. */
export function foldersOpenTo(node: NodeContext, peerId: string): { id: string; version: string }[] {
  const limit = node.membership.limitOf(peerId)
  return foldersOf(node.cellState!.tree, peerId).filter(
    ({ id }) => holds(limit, ['folder.sync'], id) && !awaitsConfirmation(node, id, peerId),
  )
}

/** The owner's own devices are the owners, and the everyday machines of the home cell that write. */
export function isGuest(node: NodeContext, id: string, peerId: string): boolean {
  const role = roleOf(node.cellState!.tree, id, peerId)
  const isEveryday = isOfHome(node, peerId) && hasDefaultRights(node.membership.limitOf(peerId))
  return role !== 'owner' && !(role === 'writer' && isEveryday)
}

/**
 * Finds the oldest kept version that has more than this many access lists. The head must have more.
 *
 * @returns undefined if every kept version has
 */
export async function findStart(roots: readonly NumberedRoot[], lists: number, get: Get): Promise<Start | undefined> {
  const [tips, kept] = [tipsOf(roots), [] as Start[]]
  for (const [index, { cid, chain, at, number }] of [...tips.entries()].reverse()) {
    if (standsAlone(tips, index)) kept.push({ version: cid, at, root: number })
    if (chain === null) continue
    for await (const delta of deltasOf(cid, get))
      if (delta.version !== null) kept.push({ version: delta.version, at: delta.at, root: chain })
  }
  const isSeen = ({ version }: Start): Promise<boolean> =>
    readVersion(get, version).then(
      ({ access }) => access.lists.length > lists,
      (error: unknown) => codeOf(error) !== 'E_CONTENT_NOT_FOUND' && Promise.reject(error),
    )
  let [seen, hidden] = [0, kept.length]
  while (hidden - seen > 1) {
    const middle = (seen + hidden) >> 1
    if (await isSeen(kept[middle]!)) seen = middle
    else hidden = middle
  }
  return hidden === kept.length ? undefined : kept[seen]
}

export const rootsFrom = (roots: readonly NumberedRoot[], start: Start | undefined): NumberedRoot[] =>
  roots.filter(({ number }) => number >= (start?.root ?? 0))
