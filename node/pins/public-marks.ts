import { featureMapKeys, pinOf, requestOf, type Tree } from '../../consensus/cell-state/index.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { CellState } from '../cell/index.ts'
import { follows } from './follow-commands.ts'
import { current, outsideMarks, outsideSet, publicMarks, publicSet, type OutsideMark } from './mark-commands.ts'
import type { MarkOptions, PinMode } from './schemas.ts'

const DEFAULT_MAX_BYTES = 1_073_741_824
const MARK_KEYS = ['pin-public', 'pin-outside', 'name-pins'].map(featureMapKeys)
const PIN_KEY = 'pin/'

/** A pin whose blocks anybody may read. */
export interface PublicRoot {
  cid: string
  name: string
  mode: PinMode
  /** Links that are not public, and are not followed. Null means that no block is public yet. */
  withheld: readonly string[] | null
}

export function outsideMarkOf(tree: Tree, key: string): OutsideMark | undefined {
  return current(tree, key, outsideMarks.get(tree, key))
}

/** Returns the CIDs that a mark's key stands for. A followed name may have a version that it holds, and the next one. */
export function cidsOfMark(tree: Tree, key: string): string[] {
  if (!key.startsWith('@')) return [key]
  const follow = follows.get(tree, key.slice(1))
  return [follow?.held, follow?.next].filter((cid) => typeof cid === 'string')
}

/** Maps each public CID to whether all of its marks belong to foreign names. */
function publicCids(
  tree: Tree,
  marks: Iterable<readonly [string, { created: number; isForeign: boolean } | undefined]>,
) {
  const cids = new Map<string, boolean>()
  for (const [key, given] of marks) {
    const mark = current(tree, key, given)
    if (mark === undefined) continue
    const isForeign = mark.isForeign || outsideMarkOf(tree, key) !== undefined
    for (const cid of cidsOfMark(tree, key)) cids.set(cid, isForeign && (cids.get(cid) ?? true))
  }
  return cids
}

/** @returns undefined if the pin is private, and otherwise whether it publishes only blocks from outside */
function restrictionOf(tree: Tree, cid: string): boolean | undefined {
  const marks = [[cid, publicMarks.get(tree, cid)] as const, ...publicMarks.entries(tree, undefined, '@')]
  const isForeign = publicCids(tree, marks).get(cid)
  return isForeign === undefined ? undefined : isForeign || outsideMarkOf(tree, cid) !== undefined
}

export function isPublicPin(tree: Tree, cid: string): boolean {
  return restrictionOf(tree, cid) !== undefined
}

/** Whether the cell has published all of this content as its own. */
export function isWhollyPublic(tree: Tree, cid: string): boolean {
  return restrictionOf(tree, cid) === false
}

export function* publicRoots(tree: Tree): Generator<PublicRoot> {
  for (const [cid, isForeign] of publicCids(tree, publicMarks.entries(tree))) {
    const pin = pinOf(tree, cid)
    if (pin === undefined) continue
    const outside = outsideMarkOf(tree, cid)
    // A fetch of the root alone says nothing about the origin of the blocks below it.
    const mode = outside?.report?.isDirect === true ? 'direct' : pin.mode
    const withheld = isForeign || outside !== undefined ? (outside?.report?.withheld ?? null) : []
    yield { cid, name: pin.name, mode, withheld }
  }
}

/** Tells whether a change of these keys of the agreed state concerns a marked pin. */
export function changesMarks(tree: Tree, keys: readonly string[]): boolean {
  const isMarked = (cid: string): boolean =>
    [publicMarks, outsideMarks].some(
      (marks) => marks.get(tree, cid) !== undefined || !marks.keys(tree, '@').next().done,
    )
  return keys.some((key) =>
    key.startsWith(PIN_KEY) ? isMarked(key.slice(PIN_KEY.length)) : MARK_KEYS.some((start) => key.startsWith(start)),
  )
}

/** Call this before the pin is added, or a refused mark leaves it behind. @throws {CodedError} E_NOT_IN_ROLE, E_MEMBER_OUTDATED */
export async function cellForMarks(cell: CellState | undefined): Promise<CellState> {
  if (cell === undefined)
    throw new CodedError('E_NOT_IN_ROLE', 'only a full node can make a pin public or fetch it from outside', {
      hint: 'ask a full node of the cell: kairos --path DIR, or --api URL',
    })
  await cell.requireKnown(publicSet.type)
  return cell
}

/**
 * Marks a pin that the cell has agreed on. The outside mark comes first, because it limits what the public mark publishes.
 *
 * @param key - a CID, or `@` and a followed name
 */
export async function setMarks(
  { cell, self }: { cell: CellState; self: string },
  key: string,
  { public: isPublic, outside, maxBytes = DEFAULT_MAX_BYTES, isForeign = false }: MarkOptions & { isForeign?: boolean },
): Promise<void> {
  if (outside === true) await cell.submit(requestOf(outsideSet, { key, mark: { by: self, maxBytes } }))
  if (isPublic !== undefined) await cell.submit(requestOf(publicSet, { key, mark: isPublic ? { isForeign } : null }))
}

/** Drops the marks of a name that is not followed, so that they do not apply when it is followed again. */
export async function dropEndedMarks(cell: CellState, key: string): Promise<void> {
  if (cidsOfMark(cell.tree, key).length > 0) return
  if (publicMarks.get(cell.tree, key) !== undefined) await cell.submit(requestOf(publicSet, { key, mark: null }))
  if (outsideMarks.get(cell.tree, key) !== undefined) await cell.submit(requestOf(outsideSet, { key, mark: null }))
}

/** Whether each version of a followed name becomes public with all that it links to. */
export function publishesAll(tree: Tree, key: string): boolean {
  return current(tree, key, publicMarks.get(tree, key))?.isForeign === false && outsideMarkOf(tree, key) === undefined
}

/** A name of the cell is about to follow somebody else's name, so its pin must stop publishing all that it points to. */
export async function markAsForeign(cell: CellState, key: string): Promise<void> {
  if (current(cell.tree, key, publicMarks.get(cell.tree, key))?.isForeign === false)
    await cell.submit(requestOf(publicSet, { key, mark: { isForeign: true } }))
}
