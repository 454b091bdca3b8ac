import { storedClaims, type AgreedPin, type Claim, type Tree } from '../../../../consensus/cell-state/index.ts'
import { follows, type Follow } from '../follow-commands.ts'
import { hasOwnerMark } from '../marks/marks.ts'
import { byName, impliedClaim, OWNER, termsOf, withOwnersJoined } from './claims.ts'

type Followers = ReadonlyMap<string, readonly (readonly [name: string, follow: Follow])[]>
const followersByTree = new WeakMap<Tree, Followers>()

/** Returns the followed names that hold this CID or are moving to it. */
export function followersOf(tree: Tree, cid: string): readonly (readonly [name: string, follow: Follow])[] {
  if (follows.use(tree).keys === 0) return []
  if (!followersByTree.has(tree)) {
    const byCid = new Map<string, (readonly [string, Follow])[]>()
    for (const entry of follows.entries(tree))
      for (const one of new Set([entry[1].held, entry[1].next ?? entry[1].held]))
        byCid.set(one, [...(byCid.get(one) ?? []), entry])
    followersByTree.set(tree, byCid)
  }
  return followersByTree.get(tree)!.get(cid) ?? []
}

/** Returns the claims on a pin. If none are stored, they are read from the pin and the names that follow it. */
export function claimsOn(tree: Tree, pin: AgreedPin): Claim[] {
  const stored = storedClaims(tree, pin)
  if (stored.length > 0) return withOwnersJoined(stored)
  const terms = termsOf({ mode: pin.mode, ...pin.asked, expires: pin.expires })
  const followers = followersOf(tree, pin.cid)
  const names = followers.map(([name]) => ({ ...terms, by: byName(name) }))
  const isForNames = followers.some(([, { isOurs, next }]) => isOurs || next === pin.cid)
  if (isForNames) return names
  const implied = impliedClaim(pin.cid, pin.metadata, terms)
  return [...names, implied, ...(implied.by !== OWNER && hasOwnerMark(pin) ? [{ ...terms, by: OWNER }] : [])]
}
