// A light node with the right `pin.own` has a claim of its own on what it pins, so it cannot end or weaken another's.
import { pinOf, storedClaims, type Claim } from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { ClaimEdit } from './claim-edit.ts'
import { claimsOn } from './claims-on.ts'
import { namesOn } from './version-claims.ts'
import { editClaims, type Proposer } from './claim-writer.ts'
import {
  claimOf,
  described,
  inherited,
  OWNER,
  refuseWeakening,
  termsOf,
  withAtLeast,
  withClaim,
  without,
  withOwnersJoined,
  type ClaimedPin,
  type PinRequest,
} from './claims.ts'

/** A caller that may change only the claims that are made under `claimant`. */
export interface LightCaller extends Caller {
  claimant?: string
  peerId?: string
}

/** Makes a claim that stands in for the owner's, and leaves the others of that kind apart. */
export async function claimAs(proposer: Proposer, by: string, cid: string, request: PinRequest): Promise<void> {
  await editClaims(proposer, (edit) => {
    const pin = asStored(edit, cid)
    if (proposer.keepRecursive) refuseWeakening(cid, pin, request, by)
    const { claims } = withClaim(pin, by, request)
    edit.put(cid, { ...described(pin, isAlone(pin, by) ? request : {}, OWNER), claims })
  })
}

/** The caller has read the state. @returns the claims that remain */
export function endLightClaim(proposer: Proposer, by: string, cid: string): Promise<readonly Claim[]> {
  return editClaims(proposer, (edit) => {
    const left = without(requireClaimed(edit, cid, by), (claim) => claim.by === by)
    edit.put(cid, left)
    return withOwnersJoined(left?.claims ?? [])
  })
}

/** Claims `to` as `from` is claimed. Both stay pinned, as in the first step of `pin update`. */
export async function copyLightClaim(proposer: Proposer, by: string, from: string, to: string): Promise<void> {
  await proposer.cell.read()
  await editClaims(proposer, (edit) => {
    const added = namesOn(edit.tree, from).find(({ claimant }) => claimant === by)
    const [terms, target] = [added?.terms ?? termsOf(claimOf(requireClaimed(edit, from, by), by)!), asStored(edit, to)]
    const description = isAlone(target, by) ? inherited(edit.source(from)!) : {}
    edit.put(to, withAtLeast(described(target, description, OWNER), by, terms))
  })
}

export function asStored(edit: ClaimEdit, cid: string): ClaimedPin | undefined {
  const pin = pinOf(edit.tree, cid)
  if (pin === undefined) return undefined
  const stored = storedClaims(edit.tree, pin)
  return { ...edit.before(cid)!, claims: stored.length > 0 ? stored : claimsOn(edit.tree, pin) }
}

/** All claims share the name, the metadata and the holders of a pin, so only its sole claimant may set them. */
function isAlone(pin: ClaimedPin | undefined, by: string): boolean {
  return pin === undefined || pin.claims.every((claim) => claim.by === by)
}

function requireClaimed(edit: ClaimEdit, cid: string, by: string): ClaimedPin {
  const pin = asStored(edit, cid)
  if (pin !== undefined && claimOf(pin, by) !== undefined) return pin
  throw new CodedError(
    'E_FORBIDDEN',
    `this node may remove or update only its own pins, and ${cid} is not one of them`,
    {
      hint: 'run the command on a full node, or on a node with the right pin.write',
      details: { kind: 'limited-node' },
    },
  )
}
