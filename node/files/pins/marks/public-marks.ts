import {
  featureMapKeys,
  isUnconfirmed,
  pinOf,
  requestOf,
  type Claim,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { PRIVATE } from '../../../base/host/audience.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { confirmOpenings, setShare } from '../../../mesh/shares/index.ts'
import { claimsOn } from '../claims/claims-on.ts'
import { OWNER } from '../claims/claims.ts'
import { follows } from '../follow-commands.ts'
import {
  current,
  openingOfMark,
  outsideMarks,
  outsideSet,
  publicMarks,
  publicSet,
  type OutsideMark,
} from './mark-commands.ts'
import { markKeyOf, withinTerms } from '../claims/public-claims.ts'
import type { MarkOptions, PinMode } from '../schemas.ts'

const DEFAULT_MAX_BYTES = 1_073_741_824
const MARK_KEYS = ['pin-public', 'pin-public-terms', 'pin-outside', 'name-pins', 'unconfirmed'].map(featureMapKeys)
const PIN_KEY = /^pin(?:-claim)?\/([^/]+)/

/** What the public claims on one pin let anybody read. */
export interface PublicRoot {
  cid: string
  name: string
  mode: PinMode
  /** Links that are not public, and are not followed. Null means that no block is public yet. */
  withheld: readonly string[] | null
  /** When the first of these claims expires, in Unix milliseconds. */
  changesAtMs?: number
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

type PublicClaim = Claim & { isLimited: boolean }

/** Returns the claims on a pin that are public. A limited one publishes only blocks that came from outside. */
function publicClaimsOn(tree: Tree, cid: string): PublicClaim[] {
  const pin = publicMarks.use(tree).keys === 0 ? undefined : pinOf(tree, cid)
  return (pin === undefined ? [] : claimsOn(tree, pin)).flatMap((claim) => {
    const key = markKeyOf(cid, claim)
    const mark = key === undefined ? undefined : current(tree, key, publicMarks.get(tree, key))
    if (key === undefined || mark === undefined || isUnconfirmed(tree, openingOfMark(key))) return []
    const isLimited = mark.isForeign || [key, cid].some((one) => outsideMarkOf(tree, one) !== undefined)
    return { ...withinTerms(tree, key, claim), isLimited }
  })
}

export function isPublicPin(tree: Tree, cid: string): boolean {
  return publicClaimsOn(tree, cid).length > 0
}

/** Whether the cell has published all of this content as its own. */
export function isWhollyPublic(tree: Tree, cid: string): boolean {
  return publicClaimsOn(tree, cid).some(({ isLimited, mode }) => !isLimited && mode === 'recursive')
}

/** @param nowMs - claims that have expired by then are left out, although the cell has not removed them yet */
export function publicRootOf(tree: Tree, cid: string, nowMs = 0): PublicRoot | undefined {
  const all = publicClaimsOn(tree, cid).filter(({ expires = Infinity }) => expires > nowMs)
  if (all.length === 0) return undefined
  const own = all.filter(({ isLimited }) => !isLimited)
  const report = outsideMarkOf(tree, cid)?.report
  // A fetch of the root alone says nothing about the origin of the blocks below it.
  const isDeep = report?.isDirect !== true && (own.length > 0 ? own : all).some(({ mode }) => mode === 'recursive')
  return {
    cid,
    name: pinOf(tree, cid)!.name,
    mode: isDeep ? 'recursive' : 'direct',
    withheld: own.length > 0 ? [] : (report?.withheld ?? null),
    changesAtMs: Math.min(...all.map(({ expires = Infinity }) => expires)),
  }
}

export function* publicRoots(tree: Tree, nowMs?: number): Generator<PublicRoot> {
  for (const cid of new Set(publicMarks.keys(tree).flatMap((key) => cidsOfMark(tree, key)))) {
    const root = publicRootOf(tree, cid, nowMs)
    if (root !== undefined) yield root
  }
}

/** Returns the pins that still have a public mark although the owner's claim has ended. */
export function unclaimedMarks(tree: Tree): string[] {
  return [...publicMarks.entries(tree)].flatMap(([key, mark]) => {
    if (key.startsWith('@') || current(tree, key, mark) === undefined) return []
    return claimsOn(tree, pinOf(tree, key)!).some(({ by }) => by === OWNER) ? [] : [key]
  })
}

/** Tells whether a change of these keys of the agreed state concerns a marked pin. */
export function changesMarks(tree: Tree, keys: readonly string[]): boolean {
  const isMarked = (cid: string): boolean =>
    [publicMarks, outsideMarks].some(
      (marks) => marks.get(tree, cid) !== undefined || !marks.keys(tree, '@').next().done,
    )
  return keys.some((key) => {
    const cid = PIN_KEY.exec(key)?.[1]
    return cid === undefined ? MARK_KEYS.some((start) => key.startsWith(start)) : isMarked(cid)
  })
}

/** Call this before the pin is added, or a refused mark leaves it behind. @throws {CodedError} E_NOT_IN_ROLE */
export function cellForMarks(cell: CellState | undefined): CellState {
  if (cell === undefined)
    throw new CodedError('E_NOT_IN_ROLE', 'only a full node can make a pin public or fetch it from outside', {
      hint: 'ask a full node of the cell: kairos --path DIR, or --api URL',
    })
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
  if (isPublic === true) await confirmOpenings(cell, [openingOfMark(key)])
}

/** Makes the owner's claim public, for content that may be published whole. That lifts the limit of an outside pin. */
export async function publishWhole(proposer: { cell: CellState; self: string }, cid: string): Promise<void> {
  await setMarks(proposer, cid, { public: true })
  await liftLimit(proposer.cell, cid)
}

/** A fetch that is running, or that has supplied everything, keeps its mark. */
export async function liftLimit(cell: CellState, cid: string): Promise<void> {
  const report = outsideMarkOf(cell.tree, cid)?.report
  if (report && report.state !== 'fetching' && (report.withheld?.length !== 0 || report.isDirect))
    await cell.submit(requestOf(outsideSet, { key: cid, mark: null }))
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

/** A name of the cell is about to follow somebody else's name, so its pin must stop publishing and sharing all that it points to. */
export async function markAsForeign(cell: CellState, key: string): Promise<void> {
  await setShare(cell, { kind: 'name', name: key.slice(1), audience: PRIVATE })
  if (current(cell.tree, key, publicMarks.get(cell.tree, key))?.isForeign === false)
    await cell.submit(requestOf(publicSet, { key, mark: { isForeign: true } }))
}
