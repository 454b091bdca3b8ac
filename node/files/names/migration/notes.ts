// Release 0.9.0 noted the names of added files in the metadata of their pins. This file finds such notes, and says which
// version each of them becomes. Reads use the same answer until the cell has converted the notes.
import { isDeepStrictEqual } from 'node:util'
import {
  pinOf,
  storedClaims,
  strongestTerms,
  type Claim,
  type Terms,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { shares } from '../../../mesh/shares/index.ts'
import {
  asStored,
  SET_APART,
  claimOf,
  copiesOf,
  featureClaims,
  hasNotes,
  namesOn,
  outsideMarks,
  publicMarks,
  termsOfVersions,
  withoutNotes,
  type ClaimEdit,
  claimsOn,
  filtersForNote,
  isOfLightNode,
  notesIn,
  OWNER,
  pinName,
  splitFileName,
  termsOf,
  timeOf,
  type PinDocument,
  type PinFilter,
  type PinReads,
} from '../../pins/index.ts'
import { isOthers } from '../guards.ts'
import { isSetName, nameIn, versionsOf } from '../model.ts'
import { usualName } from '../spelling.ts'
import { unnumberedValues } from './values.ts'

export interface Note {
  name: string
  cid: string
  by: string
  time: number
  /** Undefined if nobody who has added the content claims it any more. */
  terms?: Terms | undefined
  claimant?: string | undefined
}

type Reads = Pick<PinReads, 'list'>

export async function* pinsMatching(reads: Reads, filters: PinFilter[], asker: Asker): AsyncGenerator<PinDocument> {
  for (const filter of filters)
    for (let after: string | null | undefined; after !== null;) {
      const page = await reads.list(filter, { limit: 1000, ...(after && { after }) }, asker)
      yield* page.pins
      after = page.next
    }
}

/** @param tree - the state of a full node, which tells notes from the names that a document shows */
export function notesOn(pin: Pick<PinDocument, 'cid'> | PinDocument, tree?: Tree): Note[] {
  const agreed = tree && pinOf(tree, pin.cid)
  if (tree !== undefined && !hasNotes(agreed?.metadata ?? {})) return []
  const shown = agreed
    ? { ...splitFileName(agreed.metadata), created: timeOf(agreed.created), owner: agreed.owner }
    : (pin as PinDocument)
  const stored = agreed ? storedClaims(tree, agreed) : []
  const claims = agreed && stored.length === 0 ? claimsOn(tree, agreed) : stored
  const claim = claims.find(({ by }) => by === OWNER) ?? claims.find(({ by }) => isOfLightNode(by))
  const about = {
    cid: pin.cid,
    by: shown.owner,
    terms: claim && termsOf(claim),
    claimant: claim?.by === OWNER ? undefined : claim?.by,
  }
  // A host notes when its tenant has moved a name, which is no name of this cell.
  const isHosted = (name: string): boolean => name.startsWith('@') && claims.some(({ by }) => by.startsWith('host:'))
  return notesIn(shown).flatMap(([name, time]) => (isHosted(name) ? [] : [{ ...about, name: usualName(name), time }]))
}

/** Returns the notes of one name, the oldest first. */
export async function notesOf(reads: Reads, name: string, asker: Asker, tree?: () => Tree): Promise<Note[]> {
  const filters = [...new Set([name, name.normalize('NFD')])].flatMap(filtersForNote)
  const found = new Map<string, Note>()
  for await (const pin of pinsMatching(reads, filters, asker))
    for (const note of notesOn(pin, tree?.())) if (note.name === name) found.set(`${note.cid} ${note.time}`, note)
  return inOrder([...found.values()])
}

export const inOrder = (notes: Note[]): Note[] => notes.sort((a, b) => a.time - b.time)

/**
 * Returns the notes of one name that are no versions yet, each with the name whose next version it becomes. No note
 * moves a set name, and none moves a name back behind a version that is newer.
 */
export function planNotes(tree: Tree, name: string, notes: readonly Note[]): Note[] {
  if (notes.length === 0) return []
  const [own, apart] = [[...versionsOf(tree, name)], [...versionsOf(tree, SET_APART + name)]]
  const isSet = isSetName(tree, name)
  const known = new Set([...own, ...apart].map(({ cid, time }) => `${cid} ${time}`))
  const ofSet = new Set(
    isSet ? [...own.map(({ cid }) => cid), ...unnumberedValues(tree, name).map(([cid]) => cid)] : [],
  )
  const open = notes.filter(
    ({ cid, time, terms }) => terms !== undefined && !ofSet.has(cid) && !known.has(`${cid} ${time}`),
  )
  let writer = nameIn(tree, name) === undefined ? open[0]?.claimant : nameIn(tree, name)!.claimant
  return open.flatMap((note) => {
    const isLate = isSet || note.time < (own[0]?.time ?? 0)
    if (note.claimant !== undefined && (isLate || note.claimant !== writer || isOthers(tree, name, note.claimant)))
      return []
    if (isLate) return note.cid === own[0]?.cid ? [] : [{ ...note, name: SET_APART + name }]
    writer = note.claimant
    return [note]
  })
}

/**
 * Takes converted notes out of a pin. With the last of them, the versions take over the claim that `add` had made,
 * unless something else rests on that claim: a share, a public mark, a copy at a host or a feature.
 */
export function removeNotes(edit: ClaimEdit, cid: string, done: readonly Note[]): void {
  const [{ tree }, pin] = [edit, asStored(edit, cid)]
  if (pin === undefined) return
  const isDone = (name: string, time: number): boolean =>
    done.some((note) => note.name === usualName(name) && note.time === time)
  const metadata = withoutNotes(pin.metadata, pin.created!, isDone)
  if (isDeepStrictEqual(metadata, pin.metadata)) return
  const marks = [
    shares.get(tree, `pin/${cid}`),
    publicMarks.get(tree, cid),
    outsideMarks.get(tree, cid),
    copiesOf(tree, cid)[0],
  ]
  const isNeeded =
    marks.some(Boolean) ||
    hasNotes(metadata) ||
    featureClaims(pin)
      .keys()
      .some((by) => claimOf(pin, by) === undefined)
  const terms = termsOfVersions(tree, cid)
  const isTakenOver = (claim: Claim): boolean =>
    namesOn(tree, cid).some(({ claimant = OWNER }) => claimant === claim.by) &&
    isDeepStrictEqual(strongestTerms([terms!, claim]), strongestTerms([terms!]))
  // What a limited member has added under somebody else's name is no version, and must still be found.
  const label = namesOn(tree, cid).next().done ? done.find(({ claimant }) => claimant)?.name : undefined
  const name = pin.name || (pinName.safeParse(label).data ?? '')
  edit.put(cid, { ...pin, name, metadata, claims: pin.claims.filter((claim) => isNeeded || !isTakenOver(claim)) })
}
