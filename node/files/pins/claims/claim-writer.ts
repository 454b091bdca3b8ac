import { isDeepStrictEqual } from 'node:util'
import {
  hasClaimRecords,
  MAX_CLAIMS,
  pinOf,
  requestOf,
  storedClaims,
  strongestTerms,
  versionOfPin,
  type PinChange,
  type PinSpec,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { assertInvariant } from '../../../../protocols/shared/invariant.ts'
import { nameFollow, nameUnfollow } from '../follow-commands.ts'
import { ClaimEdit } from './claim-edit.ts'
import { followersOf } from './claims-on.ts'
import { claimOf, glyphClaimOf, isImplied, OWNER, type ClaimedPin } from './claims.ts'
import { claimsReduce, claimsSet } from '../commands.ts'
import { hasOwnerMark, withOwnerMark } from '../marks/marks.ts'
import type { PinCell } from '../ports.ts'
import type { ChangeValidator } from './owners.ts'
import type { PinBatches } from './pin-batches.ts'
import { guardPublicClaims, type PublicLeave } from './public-claims.ts'

/** One of several concurrent changes of a pin wins each round. */
const MAX_ROUNDS = 64

export interface Proposer extends PublicLeave {
  cell: Pick<PinCell, 'tree' | 'read' | 'submit'>
  /** The peer id of this node. */
  self: string
  /** Absent where a feature changes its own claims. */
  vet?: ChangeValidator
  batches?: PinBatches
  /** A recursive claim must stay so, even one that is made at the same time. Only a compare-and-swap ensures that. */
  keepRecursive?: boolean
}

/**
 * Plans a change on the state as this node has applied it, and has the cell agree on it. The plan is made again if
 * somebody else changed one of its pins first.
 *
 * @returns what the last plan returned
 */
export async function editClaims<T>(proposer: Proposer, plan: (edit: ClaimEdit) => T): Promise<T> {
  for (let round = 1; ; round++) {
    const edit = new ClaimEdit(proposer.cell.tree)
    const planned = plan(edit)
    try {
      await propose(proposer, edit)
      return planned
    } catch (error) {
      if (!/^E_(PIN|NAME)_CHANGED$/.test(codeOf(error)) || round === MAX_ROUNDS) throw error
    }
    await proposer.cell.read()
  }
}

/** Tells whether a CID has at most the one claim that its pin implies, so that the commands of version 1 can change it. */
export function isPlain(tree: Tree, cid: string): boolean {
  const pin = pinOf(tree, cid)
  return !hasClaimRecords(tree, cid) && followersOf(tree, cid).length === 0 && !(pin !== undefined && hasOwnerMark(pin))
}

/**
 * Tells whether `pin-set` makes this change exactly, and cannot shorten a claim that somebody makes at the same time.
 * Most changes are of this kind. It costs less than `pin-claims-set`.
 */
function suitsPinSet(edit: ClaimEdit, cid: string, pin: ClaimedPin | undefined): boolean {
  if (pin === undefined || !isImplied(cid, pin) || !isPlain(edit.tree, cid)) return false
  const [was, is] = [edit.before(cid)?.claims[0], pin.claims[0]!]
  if (was === undefined || isDeepStrictEqual(was, is)) return true
  // `pin-set` cannot put a number of copies back to the default.
  const losesBound = (['min', 'max'] as const).some((bound) => was[bound] !== undefined && is[bound] === undefined)
  return is.expires === undefined && is.mode === 'recursive' && !losesBound
}

async function propose(proposer: Proposer, edit: ClaimEdit): Promise<void> {
  const { tree } = edit
  const changed = [...edit.pins]
  const { changes } = edit
  await proposer.vet?.(changes)
  await guardPublicClaims(proposer, changes)
  const follows = edit.followChanges()
  if (!proposer.keepRecursive && follows.length === 0 && changed.every(([cid, pin]) => suitsPinSet(edit, cid, pin)))
    return proposePlainly(proposer, edit)
  const hasStored = changed.some(([cid]) => {
    const pin = pinOf(tree, cid)
    return pin !== undefined && storedClaims(tree, pin).length > 0
  })
  const crowded = changed.find(([, pin]) => pin !== undefined && pin.claims.length > MAX_CLAIMS)
  if (crowded !== undefined) {
    // A pinset from before claims were stored may have any number of names that follow to one CID.
    if (!hasStored) return proposePlainly(proposer, edit)
    throw new CodedError('E_FEATURE_FULL', `${crowded[0]} already has ${MAX_CLAIMS} claims, which is the limit`, {
      hint: `${kairos('pin ls CID')} lists them`,
    })
  }
  const pins = pinChangesOf(edit, proposer.self)
  try {
    await proposer.cell.submit(requestOf(claimsSet, { pins, follows }))
  } catch (error) {
    if (codeOf(error) !== 'E_STATE_FULL' || !hasStored) throw error
    await proposer.cell.submit(requestOf(claimsReduce, { pins, follows }))
  }
}

/** Returns the planned pins in the form that `preparePinChanges` takes. */
export function pinChangesOf({ tree, pins }: ClaimEdit, self: string): PinChange[] {
  return [...pins].map(([cid, pin]) => ({
    cid,
    was: versionOfPin(tree, cid),
    pin: pin === undefined ? null : specOf(cid, pin, self),
    claims: pin === undefined || isImplied(cid, pin) ? [] : [...pin.claims],
  }))
}

function specOf(cid: string, { claims, origins, allocations, ...pin }: ClaimedPin, owner: string): PinSpec {
  assertInvariant(claims.length > 0, 'it would keep a pin whose last claim has ended')
  const preferred = allocations && { allocations: [...allocations] }
  return { cid, owner, ...pin, origins: [...origins], ...preferred, expires: null, ...strongestTerms(claims) }
}

function plainSpecOf(cid: string, pin: ClaimedPin, owner: string): PinSpec {
  const isShared = glyphClaimOf(pin) !== undefined && claimOf(pin, OWNER) !== undefined
  return specOf(cid, isShared ? { ...pin, metadata: withOwnerMark(cid, pin.metadata) } : pin, owner)
}

/**
 * Makes the same change with the commands that store no claims. They keep one set of terms for each pin, so all
 * claims get the strongest. Pins are set before any is removed, so a crash between two commands loses nothing.
 */
async function proposePlainly({ cell, self }: Proposer, edit: ClaimEdit): Promise<void> {
  const specs = [...edit.pins].flatMap(([cid, pin]) => (pin === undefined ? [] : [plainSpecOf(cid, pin, self)]))
  const set = async (pins: PinSpec[]) => pins.length > 0 && cell.submit({ type: 'pin-set', pins })
  const isChanged = (spec: PinSpec): boolean => {
    const before = edit.before(spec.cid)
    return before === undefined || !isDeepStrictEqual(plainSpecOf(spec.cid, before, self), spec)
  }
  await set(specs.filter(isChanged))
  const follows = edit.followChanges({ isPlain: true })
  for (const { name, was, is } of follows) {
    await cell.submit(
      is === null ? requestOf(nameUnfollow, { name }) : requestOf(nameFollow, { name, was: was?.held ?? null, ...is }),
    )
  }
  // These commands unpin a version that a name was moving to, even if somebody else claims it now.
  if (follows.length > 0) await set(specs.filter(({ cid }) => pinOf(cell.tree, cid) === undefined))
  for (const [cid, pin] of edit.pins)
    if (pin === undefined && pinOf(cell.tree, cid) !== undefined) await cell.submit({ type: 'pin-unset', cid })
}
