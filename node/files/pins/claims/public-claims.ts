import { requestOf, type Claim, type Tree } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { PRIVATE } from '../../../base/host/audience.ts'
import { setShare, shares } from '../../../mesh/shares/index.ts'
import { byName, claimOf, OWNER } from './claims.ts'
import type { ClaimChange } from './owners.ts'
import {
  current,
  publicMarks,
  publicSet,
  publicTerms,
  publicTermsSet,
  type PublicTerms,
} from '../marks/mark-commands.ts'
import type { PinCell } from '../ports.ts'

/** How far a change may extend a public claim. Only a publishing command, which checks the content, may widen one. */
export interface PublicLeave {
  mayProlong?: boolean
  mayWiden?: boolean
  /** The key of the public mark that the command sets after this change. */
  markKey?: string | undefined
}

const UNLIMITED: PublicTerms = { isDirect: false, expires: null }

/** Returns the key of the mark that makes a claim public, if claims of its kind can be. */
export function markKeyOf(cid: string, { by }: Claim): string | undefined {
  if (by === OWNER) return cid
  return by.startsWith(byName('')) ? `@${by.slice(byName('').length)}` : undefined
}

function isMarked(tree: Tree, key: string | undefined): boolean {
  return key !== undefined && current(tree, key, publicMarks.get(tree, key)) !== undefined
}

/**
 * Keeps the public marks true to their claims. Call it before the change is proposed, so that a crash between the two
 * leaves content private.
 *
 * @throws {CodedError} E_FORBIDDEN or E_INVALID_INPUT if the change would publish more, or for longer
 */
export async function guardPublicClaims(
  { cell, ...leave }: { cell: Pick<PinCell, 'tree' | 'submit'> } & PublicLeave,
  changes: readonly ClaimChange[],
): Promise<void> {
  const { tree } = cell
  for (const [cid, before, after] of changes)
    for (const was of before?.claims ?? [])
      if (isMarked(tree, markKeyOf(cid, was))) refuseExtension(cid, was, claimOf(after, was.by) ?? was, leave)
  // The mark ends with the owner's claim. One that was left behind must not apply to a new claim.
  for (const [cid, before, after] of changes)
    if (after !== undefined && isMarked(tree, cid) && !(claimOf(before, OWNER) && claimOf(after, OWNER)))
      await cell.submit(requestOf(publicSet, { key: cid, mark: null }))
  // So does its share.
  for (const [cid, before, after] of changes)
    if (shares.get(tree, `pin/${cid}`) !== undefined && !(claimOf(before, OWNER) && claimOf(after, OWNER)))
      await setShare(cell, { kind: 'pin', name: cid, audience: PRIVATE })
  if (leave.mayProlong !== true) return
  for (const [key, terms] of termsAfter(tree, changes, leave.markKey)) await recordTerms(cell, key, terms)
}

/** Returns the claim as far as it is public. */
export function withinTerms(tree: Tree, key: string, claim: Claim): Claim {
  const { isDirect, expires } = publicTerms.get(tree, key) ?? UNLIMITED
  return {
    ...claim,
    ...(isDirect && { mode: 'direct' }),
    ...(expires !== null && { expires: Math.min(expires, claim.expires ?? Infinity) }),
  }
}

/** A command that does not publish changes only the terms that it changes in the claim. */
function termsAfter(
  tree: Tree,
  changes: readonly ClaimChange[],
  markKey: string | undefined,
): Map<string, PublicTerms> {
  const all = new Map<string, PublicTerms>()
  for (const [cid, before, after] of changes)
    for (const is of after?.claims ?? []) {
      const key = markKeyOf(cid, is)
      if (key === undefined || (key !== markKey && !isMarked(tree, key))) continue
      const was = key === markKey ? undefined : claimOf(before, is.by)
      const old = publicTerms.get(tree, key) ?? UNLIMITED
      const isDirect = was?.mode === is.mode ? old.isDirect : is.mode === 'direct'
      const expires = was !== undefined && was.expires === is.expires ? old.expires : (is.expires ?? null)
      // A followed name claims two versions while it moves, and the terms must cover both.
      const other = all.get(key) ?? { isDirect, expires }
      const last = expires === null || other.expires === null ? null : Math.max(expires, other.expires)
      all.set(key, { isDirect: isDirect && other.isDirect, expires: last })
    }
  return all
}

async function recordTerms(cell: Pick<PinCell, 'tree' | 'submit'>, key: string, terms: PublicTerms): Promise<void> {
  const old = publicTerms.get(cell.tree, key)
  const isUnlimited = !terms.isDirect && terms.expires === null
  const isSame = old?.isDirect === terms.isDirect && old.expires === terms.expires
  if (old === undefined ? isUnlimited : isSame && isMarked(cell.tree, key)) return
  await cell.submit(requestOf(publicTermsSet, { key, terms: isUnlimited ? null : terms }))
}

function refuseExtension(cid: string, was: Claim, is: Claim, { mayProlong, mayWiden }: PublicLeave): void {
  const isWider = was.mode === 'direct' && is.mode === 'recursive'
  if (mayProlong === false && (isWider || (is.expires ?? Infinity) > (was.expires ?? Infinity)))
    throw new CodedError(
      'E_FORBIDDEN',
      `${cid} is public, and this request would publish more of it or keep it public for longer`,
      {
        hint: 'ask a full node, with a token that also allows pin.public',
      },
    )
  if (isWider && mayWiden !== true)
    throw new CodedError(
      'E_INVALID_INPUT',
      `only the root block of ${cid} is public, and this would publish all of it`,
      {
        hint: `first run ${kairos(`pin add ${cid} --mode recursive`)} with --public or --no-public`,
      },
    )
}
