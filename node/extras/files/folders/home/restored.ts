/** What a restore of the cell can leave behind: folders that are behind their hosts, and folders without an owner. */
import { generationOf, isLeftBehind, rosterEntry, type Tree } from '../../../../../consensus/cell-state/index.ts'
import {
  command,
  elsewhere,
  joinAdvice,
  kairos,
  phrase,
  quoted,
  suggest,
  type Advice,
} from '../../../../../protocols/shared/advice.ts'
import { reportsStaleHead } from '../../../../../protocols/shared/released-texts.ts'
import type { Loss } from '../../../../base/host/departure.ts'
import { advice, warning, type Finding } from '../../../../base/host/findings.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { namesOf, originOf } from '../../../../mesh/cell/index.ts'
import { copiesOf } from '../../../../files/pins/index.ts'
import { folderRoles, folders } from './commands.ts'
import { listFolderOwners, subjectOf } from './records.ts'

export const isBehindHost = (tree: Tree, id: string): boolean => copiesOf(tree, subjectOf(id)).some(reportsStaleHead)

export function adviceWhenBehind(node: NodeContext, id: string): string {
  const isOrphan = orphansOf(node).some((orphan) => orphan.id === id)
  return isOrphan ? `no owner is left to merge the host's version; ${adviceOnOrphan(id).text}` : adviceWhileMerging(id)
}

const adviceWhileMerging = (id: string): string =>
  `this cell was restored from an older state, and a device that owns and syncs the folder now merges the host's version. If this lasts, access was also changed after the restore, or a device was replaced. In that case, get the host's files with ${kairos('folder recover', '"')}, and copy the missing ones into the folder. If the host still refuses, run ${kairos(`folder rm ${id.slice(0, 12)} --everywhere`, '"')}, add the directory again with ${kairos('folder add DIRECTORY --with HOST', '"')}, and share it again`

/** @param tree - undefined on a light node, which knows only of revocations */
export function isGone({ membership }: NodeContext, tree: Tree | undefined, peerId: string): boolean {
  if (tree === undefined) return membership.isRevoked(peerId, undefined)
  return (
    peerId !== membership.self.peerId &&
    (membership.isRevoked(peerId, undefined) ||
      rosterEntry(tree, originOf(membership), peerId)?.status === 'left' ||
      (generationOf(tree) !== undefined && (membership.member(peerId) === undefined || isLeftBehind(tree, peerId))))
  )
}

/**
 * Returns the folders whose owners have all left, are revoked, or are gone since a restore.
 *
 * @param leaver - an owner that counts as gone, so that the result has the folders that would lose their last owner
 */
export function orphansOf(node: NodeContext, leaver?: string): { id: string; version: string; at: number }[] {
  if (node.cellState === undefined) return []
  const { tree } = node.cellState
  const isOrphan = (owners?: readonly string[]): boolean =>
    (leaver === undefined || owners?.includes(leaver) === true) &&
    owners?.every((peerId) => peerId === leaver || isGone(node, tree, peerId)) === true
  return folders
    .entries(tree)
    .filter(([id, { isRemoved }]) => !isRemoved && isOrphan(folderRoles.get(tree, id)?.owner))
    .map(([id, { version, at }]) => ({ id, version, at }))
    .toArray()
}

/** A device that owns the folder warns of this too, but the node that has removed the member may be the only one in use. */
export function checkRemovedMembers(node: NodeContext): Finding[] {
  const { membership } = node
  const { tree } = node.cellState!
  return listFolderOwners(tree).flatMap(({ id, owners }) => {
    if (owners.includes(membership.self.peerId) || owners.every((one) => isGone(node, tree, one))) return []
    const { writer, reader } = folderRoles.get(tree, id)!
    const short = id.slice(0, 12)
    return [...owners, ...writer, ...reader]
      .filter((peerId) => membership.isRevoked(peerId, undefined))
      .map((peerId) =>
        advice(
          'folder keys',
          `${namesOf(node)(peerId)} was removed from the mesh, but still has the key of folder ${short}`,
          suggest`run ${command('folder unshare', [short, peerId], { on: 'nodes', if: 'chosen' })} on a device that owns it`,
          'unshare a folder with a removed node',
        ),
      )
  })
}

/** Only a person can choose who gets a folder's key, so a node that goes does not pass it on by itself. */
export function findLastOwned(node: NodeContext, peerId: string): Loss[] {
  return lossOfOwner(namesOf(node)(peerId), orphansOf(node, peerId))
}

export function lossOfOwner(name: string, owned: readonly { id: string }[]): Loss[] {
  const ids = owned.map(({ id }) => id.slice(0, 12))
  if (ids.length === 0) return []
  return [
    {
      code: 'E_FOLDER_LAST_OWNER',
      message: `${name} is the last owner of these folders, so nobody could share them again: ${ids.join(', ')}`,
      remedy: suggest`on ${name}, make another device an owner with ${quoted(elsewhere('folder share', [ids[0]!, 'NODE', '--as', 'owner']), '"')}, or end the folder with ${quoted(elsewhere('folder rm', [ids[0]!, '--everywhere']), '"')}`,
    },
  ]
}

export const adviceOnOrphan = (id: string): Advice =>
  suggest`if an owner's machine still exists and was not revoked, run ${quoted(elsewhere('recover'), '"')} there. Otherwise, get the folder's files with ${kairos('folder recover DIRECTORY --key-file FILE', '"')} if you no longer have them. Then add the directory with ${kairos('folder add', '"')}, and remove the old folder with ${kairos(`folder rm ${id.slice(0, 12)} --everywhere`, '"')}`

/** Tells a full node who can remove a folder of its cell that it does not own. */
export function adviseOnOwners(node: NodeContext, isMeant: (id: string) => boolean): string | undefined {
  const tree = node.cellState?.tree
  const [id] = (tree && folders.entries(tree).find(([id, { isRemoved }]) => !isRemoved && isMeant(id))) ?? []
  const owners = tree && id !== undefined ? folderRoles.get(tree, id)?.owner : undefined
  if (owners === undefined || owners.includes(node.membership.self.peerId)) return undefined
  return (
    `run this on an owner of the folder (${owners.map(namesOf(node)).join(', ')}); ` +
    `if all owners are lost, remove them with ${kairos('member rm NAME --lost', '"')}, and repeat it here`
  )
}

export const checkOrphans = (node: NodeContext): Finding[] =>
  orphansOf(node).map(({ id }) =>
    warning(
      'folder owners',
      `no owner of folder ${id.slice(0, 12)} is a member any more`,
      joinAdvice(
        [adviceOnOrphan(id), phrase('', command('folder rm', [id.slice(0, 12), '--everywhere'], { if: 'lost' }))],
        '',
      ),
    ),
  )
