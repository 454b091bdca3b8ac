import { requestOf, type Claim, type Tree } from '../../consensus/cell-state/index.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { byName, claimOf, OWNER, type ClaimedPin } from './claims.ts'
import { current, publicMarks, publicSet } from './mark-commands.ts'
import type { PinCell } from './ports.ts'

/** How far a change may extend a public claim. Only a publishing command, which checks the content, may widen one. */
export interface PublicLeave {
  mayProlong?: boolean
  mayWiden?: boolean
}

type Change = readonly [cid: string, before: ClaimedPin | undefined, after: ClaimedPin | undefined]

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
  changes: readonly Change[],
): Promise<void> {
  const { tree } = cell
  for (const [cid, before, after] of changes)
    for (const was of before?.claims ?? [])
      if (isMarked(tree, markKeyOf(cid, was))) refuseExtension(cid, was, claimOf(after, was.by) ?? was, leave)
  // The mark ends with the owner's claim. One that an earlier release left behind must not apply to a new claim.
  for (const [cid, before, after] of changes)
    if (after !== undefined && isMarked(tree, cid) && !(claimOf(before, OWNER) && claimOf(after, OWNER)))
      await cell.submit(requestOf(publicSet, { key: cid, mark: null }))
}

function refuseExtension(cid: string, was: Claim, is: Claim, { mayProlong, mayWiden }: PublicLeave): void {
  const isWider = was.mode === 'direct' && is.mode === 'recursive'
  if (mayProlong === false && (isWider || (is.expires ?? Infinity) > (was.expires ?? Infinity)))
    throw new CodedError('E_FORBIDDEN', `${cid} is public, and this would publish more of it or keep it for longer`, {
      hint: 'use a token that also allows pin.public',
    })
  if (isWider && mayWiden !== true)
    throw new CodedError(
      'E_INVALID_INPUT',
      `only the root block of ${cid} is public, and this would publish all of it`,
      {
        hint: `first run \`kairos pin add ${cid} --mode recursive\` with --public or --no-public`,
      },
    )
}
