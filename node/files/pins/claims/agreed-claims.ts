import { MAX_PINS_AT_ONCE, pinOf, withExpiredClaims, type Claim } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { ClaimEdit } from './claim-edit.ts'
import { editClaims, isPlain, type Proposer } from './claim-writer.ts'
import {
  byName,
  claimantFor,
  claimOf,
  isImplied,
  refuseWeakening,
  withClaim,
  withMovedClaim,
  withoutClaims,
  withoutExpired,
  type PinRequest,
} from './claims.ts'
import { isNodePin, KEPT_FOR, withoutKey } from '../marks/marks.ts'
import { guardPublicClaims } from './public-claims.ts'
import type { PinRemoval, PinUpdate } from '../schemas.ts'

// What `pin add`, `pin rm`, `pin update` and expiry propose to a cell. A pin with one ordinary claim gets the commands of
// version 1, which cost less.

/** @param follows - the name that claims the CID, and that is followed from now on */
export async function addClaim(proposer: Proposer, cid: string, request: PinRequest, follows?: string): Promise<void> {
  const { cell, self } = proposer
  if (follows !== undefined) return editClaims(proposer, (edit) => follow(edit, follows, cid, request))
  const by = claimantFor(cid, request)
  const known = () => new ClaimEdit(cell.tree).get(cid)
  // A request that can shorten a pin must not be planned on a state that lacks somebody's claim.
  const mayShorten = typeof request.expires === 'number' || request.mode === 'direct' || known() !== undefined
  if (mayShorten) await cell.read()
  // A person who pins an earlier version of a model takes the pin over from the registry.
  const { metadata = {} } = known() ?? {}
  if (request.metadata === undefined && KEPT_FOR in metadata)
    request = { ...request, metadata: withoutKey(metadata, KEPT_FOR) }
  const wanted = withClaim(known(), by, request)
  if (!proposer.keepRecursive && isPlain(cell.tree, cid) && isImplied(cid, wanted)) {
    // A person who pins the node's epochs takes the pin over, and the metadata must say so.
    const takenOver = isNodePin(known()) && { metadata: wanted.metadata }
    await proposer.vet?.([[cid, known(), wanted]])
    await guardPublicClaims(proposer, [[cid, known(), wanted]])
    const pin = { cid, owner: self, ...request, ...takenOver }
    if (mayShorten || proposer.batches === undefined) await cell.submit({ type: 'pin-set', pins: [pin] })
    else await proposer.batches.submit(pin)
    // Another claim may have been agreed on just before this one.
    if (isPlain(cell.tree, cid) && claimOf(known(), by) !== undefined) return
  }
  await editClaims(proposer, (edit) => {
    if (proposer.keepRecursive) refuseWeakening(cid, edit.get(cid), request)
    edit.put(cid, withClaim(edit.get(cid), by, request))
  })
}

function follow(edit: ClaimEdit, name: string, cid: string, request: PinRequest): void {
  const by = byName(name)
  const held = edit.follow(name)?.held
  if (held === undefined || edit.get(held) === undefined) edit.startFollowing(name, cid)
  else {
    edit.aimAt(name, cid)
    // The name is followed until its claim on the version that it holds expires.
    if (request.expires !== undefined) edit.put(held, withClaim(edit.get(held), by, { expires: request.expires }))
  }
  edit.put(cid, withClaim(edit.get(cid), by, request))
}

/** The caller has read the state. @returns the claims that remain */
export function endClaims(proposer: Proposer, cid: string, which: PinRemoval): Promise<readonly Claim[]> {
  // Only a compare-and-swap spares a version that gets the same content at this moment.
  return editClaims(proposer, (edit) => {
    const pin = edit.get(cid)
    if (pin === undefined) throw notPinned(cid)
    const left = withoutClaims(pin, which)
    if (left !== pin) edit.put(cid, left)
    return edit.get(cid)?.claims ?? []
  })
}

export async function moveClaim(
  proposer: Proposer,
  from: string,
  to: string,
  { keep, ...which }: PinUpdate,
): Promise<void> {
  const { cell, self } = proposer
  await cell.read()
  const { tree } = cell
  if (pinOf(tree, from) === undefined) throw notPinned(from)
  if (from === to) return
  if (isPlain(tree, from) && isPlain(tree, to) && pinOf(tree, to) === undefined && !isNodePin(pinOf(tree, from))) {
    const source = new ClaimEdit(tree).get(from)
    await proposer.vet?.([[to, undefined, source], ...(keep ? [] : [[from, source, undefined] as const])])
    await cell.submit({ type: 'pin-replace', from, to, keep, owner: self })
    return
  }
  await editClaims(proposer, (edit) => {
    const source = edit.source(from)
    if (source === undefined) throw notPinned(from)
    edit.put(to, withMovedClaim(source, to, edit.get(to), which))
    if (!keep) edit.put(from, withoutClaims(edit.get(from)!, which))
  })
}

/** Ends some of the stored claims that have expired. @returns how many pins it changed */
export async function expireClaims(proposer: Proposer, now: number): Promise<number> {
  const cids = withExpiredClaims(proposer.cell.tree, now).take(MAX_PINS_AT_ONCE).toArray()
  try {
    for (const cid of cids)
      await editClaims(proposer, (edit) => {
        const pin = edit.get(cid)
        edit.put(cid, pin && withoutExpired(pin, now))
      })
  } catch (error) {
    // Whole pins must still expire.
    if (codeOf(error) === 'E_STATE_FULL') return 0
    throw error
  }
  return cids.length
}

export function notPinned(cid: string): CodedError {
  return new CodedError('E_PIN_UNKNOWN', `${cid} is not pinned`, { hint: `${kairos('pin ls')} lists the pins` })
}
