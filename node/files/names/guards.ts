// Decides what an `add`, a revert or an import may do to a name (docs/features/names.md, "Guards"). These functions only read the state.
import { askedOf, pinOf, strongestTerms, type Terms, type Tree } from '../../../consensus/cell-state/index.ts'
import { command, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { includesCell } from '../../base/host/audience.ts'
import { audienceOf } from '../../mesh/shares/index.ts'
import { grantsOn, isWhollyPublic, namesOn, newestOfSet, publishesAll, termsOf } from '../pins/index.ts'
import { isSetName, nameIn, namesIn, type Keep, type Name, type Version } from './model.ts'
import { withoutStep } from './spelling.ts'

/** Returns the set name that a plain `add` of this name would seem to move. `--with` shares `Survey` as `survey`. */
export function setNameMeant(tree: Tree, name: string): string | undefined {
  return [name, name.toLowerCase()].find((one) => isSetName(tree, one))
}

/** A limited member writes only names that it alone has written, and none that would hide a path or a version of another. */
export function isOthers(tree: Tree, name: string, claimant: string | undefined): boolean {
  if (claimant === undefined) return false
  const isTaken = (one: string): boolean =>
    isSetName(tree, one) || (nameIn(tree, one) ?? { claimant }).claimant !== claimant
  if (nameIn(tree, name) !== undefined) return isTaken(name)
  const below = namesIn(tree, `${name}/`)
    .take(16)
    .map((row) => row.name)
  return [name, name.replace(/^@/, ''), withoutStep(name).name, ...below].some(isTaken)
}

/** @returns where the earlier version came from, if that is another path or node */
export function otherSource(row: Name | undefined, source: Name['source']): Name['source'] {
  const before = source && row?.source
  return before?.node === source?.node && before?.path === source?.path ? undefined : before
}

interface Next {
  isNameGiven?: boolean | undefined
  allowEmpty?: boolean | undefined
  files?: number | undefined
  /** Null keeps all versions, and undefined leaves the rule as it is. */
  keep: Keep | null | undefined
  name: string
  cid: string
  /** In words, if the earlier version came from elsewhere. */
  cameFrom: string | undefined
  /** The same command shares the name. */
  shares: boolean
}

/** @throws {CodedError} E_NAME_GUARDED if the next version would most likely replace the newest by mistake */
export function refuseMistake(tree: Tree, newest: Pick<Version, 'cid' | 'files'> | undefined, next: Next): void {
  const { name, cameFrom } = next
  if (newest === undefined || newest.cid === next.cid) return
  if (next.files === 0 && newest.files !== 0 && !next.allowEmpty)
    throw new CodedError('E_NAME_GUARDED', `${name} was not changed, because the new version has no files`, {
      hint: 'check that the disk is mounted; if the directory is meant to be empty, add --allow-empty',
    })
  if (cameFrom === undefined || next.isNameGiven) return
  const isShared = next.shares || (isSetName(tree, name) && audienceOf(tree, 'name', name).length > 0)
  const drops = (next.keep === undefined ? nameIn(tree, name)?.keep : next.keep) ?? undefined
  if (!isShared && drops === undefined) return
  const why = isShared ? 'is shared' : 'drops old versions'
  throw new CodedError('E_NAME_GUARDED', `${name} was not changed, because it ${why} and has come from ${cameFrom}`, {
    hint: `give another --name to keep the two apart, or --name with this name to make the next version of it`,
  })
}

/**
 * Going back must not hand a name's readers an earlier version that has been kept from them.
 *
 * @param chosen - the number of that version, which has no row yet if the migration has still to convert it
 * @throws {CodedError} E_NAME_GUARDED
 */
export function refuseUnread(tree: Tree, name: string, cid: string, chosen?: number): void {
  const listed = Array.from(
    namesOn(tree, cid).filter((claim) => claim.name === name),
    ({ number }) => number,
  )
  if (chosen !== undefined) listed.push(chosen)
  if (listed.length === 0 || !isSetName(tree, name) || newestOfSet(tree, name) === cid) return
  const number = Math.max(...listed)
  const wasPublic = number >= (nameIn(tree, name)?.publicSince ?? Infinity)
  const publishes = publishesAll(tree, `@${name}`) && !wasPublic && !isWhollyPublic(tree, cid)
  const readers = grantsOn(tree, pinOf(tree, cid)).flatMap(({ audience, isDirect }) => (isDirect ? [] : audience))
  const others = wasPublic ? [] : audienceOf(tree, 'name', name).filter((cell) => !includesCell(readers, cell))
  if (!publishes && others.length === 0) return
  const since = publishes ? 'became public' : `was shared with ${others.join(', ')}`
  throw new CodedError(
    'E_NAME_GUARDED',
    `${name} was not changed, because version ${number} is from before it ${since}`,
    {
      hint: suggest`if its readers may have that version, run ${command('name set', [name, cid], { if: 'chosen' })}`,
    },
  )
}

/** The same bytes under the same name never expire sooner. Only their own source can lower their copies. */
export function termsAgain(before: Terms, asked: Terms, isSameSource: boolean): Terms {
  const strongest = strongestTerms([before, asked])
  const hasCopies = (asked.min ?? asked.max) !== undefined
  if (hasCopies && !isSameSource) return strongest
  return termsOf({ ...strongest, ...askedOf(asked, before) })
}
