// Which right it takes to read what a feature has pinned (docs/extras/access.md, "The data of features").
import { storedClaims, type AgreedPin, type Tree } from '../../../../consensus/cell-state/index.ts'
import { holds, type Limit } from '../../../base/host/member-limit.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess, type Resource } from '../../../base/http/rights.ts'
import { uncheckedMarks } from '../marks/mark-commands.ts'
import { KEPT_FOR } from '../marks/marks.ts'
import { claimsOn } from './claims-on.ts'
import { ADDING, claimantOf, OWNER, type ClaimedPin } from './claims.ts'

/** By kind of claim, the actions of which a reader needs one. Folders and sealed memory are encrypted instead. */
const READ_WITH: Readonly<Record<string, readonly string[]>> = {
  readings: ['readings.read'],
  job: ['job.read'],
  model: ['model.read', 'model.write'],
  practice: ['practice.read'],
}
/** Nobody has checked the links of these claims against the rights of whoever made them, so they open nothing. */
const UNCHECKED = ['light', 'token', 'folder', ADDING]

const GUARDED_KINDS = Object.keys(READ_WITH)

type Claimed = Pick<ClaimedPin, 'metadata'> & { claims: readonly { by: string }[] }

export function claimedIn(tree: Tree, pin: AgreedPin): Claimed {
  const stored = storedClaims(tree, pin)
  return { metadata: pin.metadata, claims: stored.length > 0 ? stored : claimsOn(tree, pin) }
}

/** A guard is the claim of a feature whose data has a right of its own, such as `job` or `model:NAME`. */
function guardOf({ metadata }: Claimed, by: string): string | undefined {
  const { kind, id } = claimantOf(by)
  if (kind === 'name' && metadata['type'] === 'model') return `model:${id}`
  if (by === OWNER && KEPT_FOR in metadata) return `model:${metadata[KEPT_FOR]}`
  if (by === OWNER && metadata['type'] === 'practice') return 'practice'
  return Object.hasOwn(READ_WITH, kind) ? by : undefined
}

export const guardsOf = (pin: Claimed): string[] => pin.claims.flatMap(({ by }) => guardOf(pin, by) ?? [])

/** Whether a pin makes its blocks ordinary content, also those that a feature keeps too. */
export function isOrdinary(tree: Tree, pin: AgreedPin | undefined): boolean {
  if (pin === undefined || uncheckedMarks.get(tree, pin.cid) !== undefined) return false
  const claimed = claimedIn(tree, pin)
  return claimed.claims.some(({ by }) => {
    const { kind, id } = claimantOf(by)
    if (kind === 'name' && uncheckedMarks.get(tree, `@${id}`) !== undefined) return false
    return guardOf(claimed, by) === undefined && !UNCHECKED.includes(kind)
  })
}

/** Returns the kinds of guards of a pin that has no other claims. Lists show such a pin only to a reader of one of them. */
export function reservedFor(pin: Claimed): string[] {
  const guards = guardsOf(pin)
  return guards.length < pin.claims.length ? [] : [...new Set(guards.map((guard) => claimantOf(guard).kind))]
}

export function isHiddenBy(closedKinds: readonly string[], reserved: readonly string[]): boolean {
  return reserved.length > 0 && reserved.every((kind) => closedKinds.includes(kind))
}

/** Returns the kinds of which a caller may not read everything. */
export function kindsClosedTo(caller: Caller): string[] {
  if (caller.may === undefined) return []
  return GUARDED_KINDS.filter((kind) => !READ_WITH[kind]!.some((action) => caller.may!(action, ALL_RESOURCES)))
}

/** Whether a node with this limit may read some data of a feature that a caller may not. */
export function hasMoreRights(limit: Limit, caller: Caller): boolean {
  return kindsClosedTo(caller).some((kind) => holds(limit, READ_WITH[kind]!))
}

/** Returns the actions of which one is needed to hear of a pin. An ordinary pin needs none. */
export const actionsFor = (pin: Claimed): string[] => reservedFor(pin).flatMap((kind) => READ_WITH[kind]!)

/** Adds the kinds that a caller may not read to those that a filter leaves out. */
export function forReader<Filter extends { closed?: readonly string[] }>(filter: Filter, caller: Caller): Filter {
  const closed = kindsClosedTo(caller)
  return closed.length === 0 ? filter : { ...filter, closed: [...new Set([...closed, ...(filter.closed ?? [])])] }
}

export function rightToRead(guard: string): { actions: readonly string[]; resource: Resource } {
  const { kind, id } = claimantOf(guard)
  return { actions: READ_WITH[kind] ?? [], resource: id?.split('/')[0] ?? ALL_RESOURCES }
}

/** A site needs its own readings in order to add to them. @param peerId - of the caller, if that is a node */
export function mayPass(caller: Caller, guard: string, peerId?: string): boolean {
  const { actions, resource } = rightToRead(guard)
  return (
    (peerId !== undefined && guard.endsWith(`/${peerId}`)) || actions.some((one) => mayAccess(caller, one, resource))
  )
}
