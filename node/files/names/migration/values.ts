// `name-set` of earlier releases keeps up to ten values of a name, without numbers. A cell goes on writing them until all
// its members know versions, and for good for the names of models and for imported names.
import { CID } from 'multiformats/cid'
import { entries, pinOf, requestOf, strongestTerms, type Tree } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { includesCell, PRIVATE, type Audience } from '../../../base/host/audience.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { setShare, shareOf } from '../../../mesh/shares/index.ts'
import { isInline } from '../../content/index.ts'
import {
  ADDING,
  agreedNames,
  byName,
  claimsOn,
  copies,
  editClaims,
  follows,
  uncheckedMarks,
  without,
  type ClaimEdit,
  type NameValue,
} from '../../pins/index.ts'
import { nameRemove, nameSet } from '../commands.ts'
import { imports } from '../ipns/commands.ts'
import { keepersOf } from '../keepers.ts'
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
  for (const [cid] of before) await keepUnlisted(proposer, name, cid)
}

/** The owner takes over the claim of a name on a value that the name no longer lists. */
async function keepUnlisted(proposer: Proposer, name: string, cid: string): Promise<void> {
  if (agreedNames.get(proposer.cell.tree, name)?.some(([listed]) => listed === cid)) return
  await editClaims(proposer, (edit) => {
    if (edit.follow(name) === undefined) edit.keepForOwner(name, cid)
    release(edit, name, [cid])
  })
}

/** Release 0.9.0 knows of no claims on earlier values, so it leaves them behind when it moves or removes a name. */
export async function keepAllUnlisted(proposer: Proposer): Promise<void> {
  for (const [key] of entries(proposer.cell.tree, { prefix: 'pin-claim/' })) {
    const [, cid, name] = /^pin-claim\/([^/]+)\/name:(.+)/.exec(key) ?? []
    if (!name || follows.get(proposer.cell.tree, name) !== undefined) continue
    await keepUnlisted(proposer, name, cid!).catch((error: unknown) => {
      // The owner's own claim may refuse to be widened. The name's claim then stays, and must not hold up the migration.
      if (codeOf(error) !== 'E_INVALID_INPUT') throw error
    })
  }
}

/** Returns the earlier values that only their name claims, each with those of its keepers that hold the newest value. */
export function surplusCopies(tree: Tree, name: string): [cid: string, keepers: string[]][] {
  const [newest, ...earlier] = new Set(agreedNames.get(tree, name)?.map(([cid]) => cid))
  return earlier.flatMap((cid) => {
    const pin = pinOf(tree, cid)
    const end = keepersOf(tree, name, cid).filter(
      (one) => copies.get(tree, `${newest}/${one}`)?.report.state === 'held',
    )
    return end.length > 0 && pin && claimsOn(tree, pin).every(({ by }) => by === byName(name)) ? [[cid, end]] : []
  })
}

export async function removeValues(proposer: Proposer, name: string, was: string): Promise<void> {
  const { cell } = proposer
  const values = agreedNames.get(cell.tree, name) ?? []
  await setShare(cell, { kind: KIND, name, audience: PRIVATE })
  await cell.submit(requestOf(nameRemove, { name, was }))
  await editClaims(proposer, (edit) =>
    release(
      edit,
      name,
      values.map(([cid]) => cid),
    ),
  )
}

function release(edit: ClaimEdit, name: string, cids: readonly string[]): void {
  const { held, next } = edit.follow(name) ?? {}
  for (const cid of cids) {
    const pin = cid === held || cid === next ? undefined : edit.get(cid)
    const left = pin && without(pin, ({ by }) => by === byName(name))
    if (left !== pin) edit.put(cid, left)
  }
}
