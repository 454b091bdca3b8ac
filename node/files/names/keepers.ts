// The keepers of a name are the hosts of its content that may also read the name. They get each new version.
import { pinOf, type Tree } from '../../../consensus/cell-state/index.ts'
import { includesCell } from '../../base/host/audience.ts'
import { shareOf } from '../../mesh/shares/index.ts'
import { claimsOn, copies, isHeldBack, wantedCopies } from '../pins/index.ts'
import { agreedNames } from './commands.ts'
import { KIND } from './sharing.ts'

export function isSharedWith(tree: Tree, name: string, cell: string): boolean {
  return includesCell(shareOf(tree, KIND, name)?.audience ?? [], cell)
}

export function keepersOf(tree: Tree, name: string, cid: string | undefined): string[] {
  const hosts = cid === undefined ? [] : Array.from(wantedCopies(tree, cid), ({ host }) => host)
  return hosts.filter((host) => isSharedWith(tree, name, host) && !isHeldBack(tree, cid!, host))
}

/**
 * Whether a host of the earlier version is to have the present one, and does not have it yet. A host that has never
 * got the earlier version, and is not getting it, skips it, and so does one that has left the mesh.
 */
export function awaitsKeeper(
  tree: Tree,
  earlier: string,
  present: string,
  hasLeft: (cell: string) => boolean,
): boolean {
  return wantedCopies(tree, earlier).some(({ host, state, provenAt }) => {
    const next = copies.get(tree, `${present}/${host}`)
    const mayHave = provenAt !== null || state === 'held' || state === 'fetching'
    return mayHave && !hasLeft(host) && next?.isWanted === true && next.report.state !== 'held'
  })
}

/** Returns a name of this content that the cell may read, and when the name was moved to it. */
export function sharedNameOf(tree: Tree, cid: string, cell: string): { name: string; at: number } | undefined {
  const pin = pinOf(tree, cid)
  for (const { by } of pin === undefined ? [] : claimsOn(tree, pin)) {
    const name = by.startsWith('name:') ? by.slice('name:'.length) : undefined
    const version = name && isSharedWith(tree, name, cell) && agreedNames.get(tree, name)?.find(([one]) => one === cid)
    if (version) return { name, at: version[2] }
  }
  return undefined
}
