// The keepers of a name are the hosts of its content that may also read the name. They get each new version, and
// release the one before once they have it.
import { pinOf, type Tree } from '../../../consensus/cell-state/index.ts'
import { includesCell } from '../../base/host/audience.ts'
import { shareOf } from '../../mesh/shares/index.ts'
import { agreedNames, claimsOn, copies, isHeldBack, namesOn, newestOfSet, wantedCopies } from '../pins/index.ts'
import { isSetName, nameIn } from './model.ts'
import { KIND } from './sharing.ts'

type HasLeft = (cell: string) => boolean

export function isSharedWith(tree: Tree, name: string, cell: string): boolean {
  return includesCell(shareOf(tree, KIND, name)?.audience ?? [], cell)
}

export function keepersOf(tree: Tree, name: string, cid: string | undefined): string[] {
  const hosts = cid === undefined ? [] : Array.from(wantedCopies(tree, cid), ({ host }) => host)
  return hosts.filter((host) => isSharedWith(tree, name, host) && !isHeldBack(tree, cid!, host))
}

/**
 * Whether a host of an earlier version is to have the newest, and does not have it yet. A host that has never got the
 * earlier version, and is not getting it, skips it, and so does one that has left the mesh.
 */
export function isAwaited(tree: Tree, name: string, earlier: string, hasLeft: HasLeft, only?: string): boolean {
  if (!isSetName(tree, name)) return false
  const [present, unrecorded = []] = [newestOfSet(tree, name), nameIn(tree, name)?.keepers]
  return wantedCopies(tree, earlier).some(({ host, state, provenAt }) => {
    const next = copies.get(tree, `${present}/${host}`)
    const mayHave = provenAt !== null || state === 'held' || state === 'fetching'
    const lacks = unrecorded.includes(host) || (next?.isWanted === true && next.report.state !== 'held')
    return host === (only ?? host) && mayHave && !hasLeft(host) && lacks
  })
}

/** Whether a name still wants its host to keep this content. The cell itself keeps the earlier versions. */
export function isKeptForName(tree: Tree, cid: string, host: string, hasLeft: HasLeft): boolean {
  return namesOn(tree, cid, 'set').some(
    ({ name }) => newestOfSet(tree, name) === cid || isAwaited(tree, name, cid, hasLeft, host),
  )
}

/** Whether a key of the agreed state is the row of a set name. */
export function isOfSetName(tree: Tree, key: string): boolean {
  return key.startsWith('history/') && isSetName(tree, key.slice('history/'.length))
}

/** Returns a name of this content that the cell may read, and when the name was moved to it. */
export function sharedNameOf(tree: Tree, cid: string, cell: string): { name: string; at: number } | undefined {
  const pin = pinOf(tree, cid)
  const followed = (pin === undefined ? [] : claimsOn(tree, pin)).flatMap(({ by }) => /^name:(.+)/.exec(by)?.[1] ?? [])
  for (const name of [...namesOn(tree, cid, 'set').map((claim) => claim.name), ...followed]) {
    const value = isSharedWith(tree, name, cell) && agreedNames.get(tree, name)?.find(([one]) => one === cid)
    if (value) return { name, at: value[2] }
  }
  return undefined
}
