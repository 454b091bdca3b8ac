import { pinOf, requestOf, type Draft, type Tree } from '../../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../../mesh/cell/index.ts'
import { ClaimEdit, pinChangesOf, withClaim, without } from '../../../../files/pins/index.ts'
import {
  folderChange,
  folderRetention,
  folderRoles,
  folderRoots,
  folders,
  type Folder,
  type Retention,
  type Roles,
  type Root,
} from './commands.ts'

export const DAY_MS = 86_400_000
export const RETENTION_MS = 30 * DAY_MS
/** One of several concurrent changes of a folder wins each round. */
export const MAX_ROUNDS = 64

export interface NumberedRoot extends Root {
  number: number
}

export const subjectOf = (id: string): string => `folder:${id}`

export const retentionOf = (tree: Tree, id: string): Retention =>
  folderRetention.get(tree, id) ?? { keepMs: RETENTION_MS, thinAfterMs: RETENTION_MS }

/** Returns the roots of a folder, oldest first. */
export function rootsOf(tree: Tree, id: string): NumberedRoot[] {
  return folderRoots
    .entries(tree, undefined, `${id}/`)
    .map(([key, root]) => ({ ...root, number: Number(key.slice(id.length + 1)) }))
    .toArray()
}

/** Returns the checkpoints and the newest delta of each chain, which together reach every block that is kept. */
export function tipsOf(roots: readonly NumberedRoot[]): NumberedRoot[] {
  return roots.filter(({ chain }, at) => chain === null || roots[at + 1]?.chain !== chain)
}

/** Tells whether a tip is a checkpoint that no longer has the delta of its own version before it. */
export function standsAlone(tips: readonly NumberedRoot[], index: number): boolean {
  const { chain, number } = tips[index]!
  return chain === null && (index === 0 || tips[index - 1]!.number !== number - 1)
}

/** Returns the roots that the head needs: the newest checkpoint and the chains after it. */
export function rootsOfHead(roots: readonly NumberedRoot[]): NumberedRoot[] {
  const checkpoint = roots.findLastIndex(({ chain }) => chain === null)
  return tipsOf(roots.slice(Math.max(0, checkpoint)))
}

export function roleOf(tree: Tree, id: string, peerId: string): keyof Roles | undefined {
  const roles = folderRoles.get(tree, id)
  return (['owner', 'writer', 'reader'] as const).find((role) => roles?.[role].includes(peerId))
}

/** Returns the folders that list a node. */
export function foldersOf(tree: Tree, peerId: string): { id: string; version: string }[] {
  return folders
    .entries(tree)
    .filter(([id, { isRemoved }]) => !isRemoved && roleOf(tree, id, peerId) !== undefined)
    .map(([id, { version }]) => ({ id, version }))
    .toArray()
}

/** Returns the owners of each folder that lists a node. */
export function ownersOfFolders(tree: Tree, peerId: string): { id: string; owners: string[] }[] {
  return foldersOf(tree, peerId).map(({ id }) => ({ id, owners: folderRoles.get(tree, id)!.owner }))
}

export function listFolderOwners(tree: Tree): { id: string; owners: string[] }[] {
  const present = folderRoles.entries(tree).filter(([id]) => folders.get(tree, id)?.isRemoved === false)
  return present.map(([id, { owner }]) => ({ id, owners: owner })).toArray()
}

/** Lets an owner's new key commit the access lists that its former key signs. @returns whether it owns any folder */
export function exchangeOwner(draft: Draft, former: string, peerId: string): boolean {
  const owned = listFolderOwners(draft.tree).filter(({ owners }) => owners.includes(former))
  for (const { id, owners } of owned)
    folderRoles.set(draft, id, {
      ...folderRoles.get(draft.tree, id)!,
      owner: owners.map((one) => (one === former ? peerId : one)),
    })
  return owned.length > 0
}

export interface Change {
  folder: Folder | null
  roles?: Roles
  claim?: readonly NumberedRoot[]
  release?: readonly NumberedRoot[]
  /** The released roots stay pinned until this time. */
  keepUntil?: number
}

export interface Proposer {
  cell: Pick<CellState, 'tree' | 'read' | 'submit'>
  self: string
}

/**
 * Plans a change on the applied state and has the cell agree on it. It plans again if the folder changed meanwhile.
 *
 * @returns false if the plan found nothing to change
 */
export async function changeFolder(
  { cell, self }: Proposer,
  id: string,
  plan: (folder: Folder | undefined, tree: Tree) => Change | undefined | Promise<Change | undefined>,
): Promise<boolean> {
  for (let round = 1; ; round++) {
    const { revision: was = null, ...rest } = folders.get(cell.tree, id) ?? {}
    const change = await plan(was === null ? undefined : (rest as Folder), cell.tree)
    if (change === undefined) return false
    const { folder, roles = null, claim = [], release = [] } = change
    const roots = [
      ...claim.map(({ number, ...root }): [number, Root | null] => [number, root]),
      ...release.map(({ number }): [number, Root | null] => [number, null]),
    ]
    const pins = pinChangesOf(claimEditOf(cell.tree, id, change, self), self)
    try {
      await cell.submit(requestOf(folderChange, { folderId: id, was, folder, roles, roots, pins }))
      return true
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_CHANGED' || round === MAX_ROUNDS) throw error
    }
    await cell.read()
  }
}

/** Records the newest version that a host has whole. The cell has its files, and so may replace it there. */
export async function noteHostVersion(proposer: Proposer, id: string, host: string, version: string): Promise<void> {
  await changeFolder(proposer, id, (now) => {
    return now && { folder: { ...now, hosts: now.hosts.map((one) => (one.host === host ? { host, version } : one)) } }
  })
}

function claimEditOf(tree: Tree, id: string, { claim = [], release = [], keepUntil }: Change, self: string): ClaimEdit {
  const [edit, by] = [new ClaimEdit(tree), subjectOf(id)]
  const previous = folders.get(tree, id)?.chain?.tip
  // This node has the new blocks, and the holders of the delta before have most of the others.
  const allocations = [...new Set([self, ...((previous && pinOf(tree, previous)?.allocations) || [])])]
  for (const { cid } of claim) {
    const known = edit.get(cid)
    edit.put(cid, withClaim(known, by, { expires: null, ...(known === undefined && { allocations }) }))
  }
  for (const { cid } of release) {
    const pin = edit.get(cid)
    if (pin === undefined) continue
    edit.put(
      cid,
      keepUntil === undefined ? without(pin, (one) => one.by === by) : withClaim(pin, by, { expires: keepUntil }),
    )
  }
  return edit
}
