// `name-set` of earlier releases keeps up to ten values of a name, without numbers. A cell goes on writing them until all
// its members know versions, and for good for the names of models and for imported names.
import { CID } from 'multiformats/cid'
import { pinOf, requestOf, strongestTerms, type Tree } from '../../../../consensus/cell-state/index.ts'
import { includesCell, PRIVATE, type Audience } from '../../../base/host/audience.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { setShare, shareOf } from '../../../mesh/shares/index.ts'
import { isInline } from '../../content/index.ts'
import {
  ADDING,
  agreedNames,
  byName,
  claimsOn,
  editClaims,
  follows,
  uncheckedMarks,
  without,
  type ClaimEdit,
  type NameValue,
} from '../../pins/index.ts'
import { nameRemove, nameSet } from '../commands.ts'
import { imports } from '../ipns/commands.ts'
import { isModel } from '../model-names.ts'
import { isSetName, nameIn, newestOf } from '../model.ts'
import { KIND } from '../sharing.ts'
import { nameAdopt } from '../version-commands.ts'
import { defined } from '../versions.ts'

/**
 * Whether a name has a rule of its own for old versions, so that its values never get numbers.
 * Unchecked values get none after their import either, because a version makes its content ordinary.
 */
export const hasOwnRule = (tree: Tree, name: string): boolean =>
  imports.get(tree, name) !== undefined || isModel(tree, name) || uncheckedMarks.get(tree, `@${name}`) !== undefined

export const isKept = (tree: Tree, cid: string): boolean => pinOf(tree, cid) !== undefined || isInline(CID.parse(cid))

/** Returns the values of a name that are newer than its newest version, the newest first. */
export function unnumberedValues(tree: Tree, name: string): NameValue[] {
  const values = isSetName(tree, name) ? agreedNames.get(tree, name)! : []
  const newest = values.length === 0 ? undefined : newestOf(tree, name)
  const at = values.findIndex(([cid, , time]) => newest?.isSet && cid === newest.cid && time === newest.time)
  const newer = at < 0 ? values : values.slice(0, at)
  if (newer.length <= 1 || hasOwnRule(tree, name)) return newer
  return newer.filter(([cid], index) => index === 0 || (isKept(tree, cid) && cid !== follows.get(tree, name)?.held))
}

/** Returns the command that numbers those values whose content is pinned, if there are any. */
export function adoptionOf(tree: Tree, name: string) {
  const values = unnumberedValues(tree, name).filter(([cid]) => isKept(tree, cid))
  if (values.length === 0) return undefined
  const [was] = agreedNames.get(tree, name) as [NameValue]
  const { held, next } = follows.get(tree, name) ?? {}
  const versions = values.toReversed().map(([cid, by, time]) => {
    const pin = pinOf(tree, cid)
    // An earlier value keeps no more than its pin does now.
    const terms = pin && {
      ...strongestTerms(claimsOn(tree, pin)),
      ...(cid === was[0] && { mode: 'recursive', expires: undefined }),
    }
    return { cid, by, time, terms, ends: cid === held || cid === next ? [ADDING] : [ADDING, byName(name)] }
  })
  return requestOf(nameAdopt, defined({ name, seen: nameIn(tree, name)?.revision ?? 0, was, versions }))
}

interface Proposer {
  cell: CellState
  self: string
}

/** The content has the name's claim already. */
export async function setValue(
  proposer: Proposer,
  change: { name: string; cid: string; by: string; was: string | null },
  audience: Audience | undefined,
): Promise<void> {
  const [{ cell }, { name }] = [proposer, change]
  const before = agreedNames.get(cell.tree, name) ?? []
  // The cells that lose access must not see the new value, and a refused change must not widen the audience.
  const kept = (shareOf(cell.tree, KIND, name)?.audience ?? []).filter((one) => includesCell(audience ?? [one], one))
  if (audience !== undefined || before.length === 0)
    await setShare(cell, { kind: KIND, name, audience: before.length === 0 ? PRIVATE : kept })
  await cell.submit(requestOf(nameSet, change))
  if (audience !== undefined) await setShare(cell, { kind: KIND, name, audience })
  const listed = new Set(agreedNames.get(cell.tree, name)?.map(([cid]) => cid))
  const forgotten = before.filter(([cid]) => !listed.has(cid))
  await editClaims(proposer, (edit) => {
    for (const [cid] of edit.follow(name) === undefined ? forgotten : []) edit.keepForOwner(name, cid)
    release(edit, name, forgotten)
  })
}

export async function removeValues(proposer: Proposer, name: string, was: string): Promise<void> {
  const { cell } = proposer
  const values = agreedNames.get(cell.tree, name) ?? []
  await setShare(cell, { kind: KIND, name, audience: PRIVATE })
  await cell.submit(requestOf(nameRemove, { name, was }))
  await editClaims(proposer, (edit) => release(edit, name, values))
}

function release(edit: ClaimEdit, name: string, values: readonly NameValue[]): void {
  const { held, next } = edit.follow(name) ?? {}
  for (const [cid] of values) {
    const pin = cid === held || cid === next ? undefined : edit.get(cid)
    const left = pin && without(pin, ({ by }) => by === byName(name))
    if (left !== pin) edit.put(cid, left)
  }
}
