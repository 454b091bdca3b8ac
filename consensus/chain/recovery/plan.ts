import { compareBytes, equalBytes } from '../../light/bytes.ts'
import { hex } from '../cid.ts'
import { Draft, problemOf } from '../draft.ts'
import type { Signatures } from '../signed-bytes.ts'
import type { MeshState, Operator } from '../types.ts'
import { includesKey, inOrder } from '../validators.ts'
import { CLOCK_SPREAD_MS, floorSpread, heightLimit, MIN_SKIP } from './heights.ts'
import { recoveredState } from './statement.ts'
import type { CellEntry, Obstacle, Pledge } from './types.ts'

/** Each `cell recover` or `restore` adds one generation, and the number must leave room for later ones. */
const MAX_NEW_GENERATIONS = 65_536

/** A pledge, and the node that the transport has proven it to come from. */
export interface Pledged {
  readonly key: Uint8Array
  readonly cell: string
  readonly pledge: Pledge
}

export interface PlanInit {
  /** After the last final epoch here. */
  readonly state: MeshState
  readonly own: Pledged
  readonly others: readonly Pledged[]
  readonly accept: readonly Uint8Array[]
  readonly isKey: Signatures['isKey']
  /** What this node's clock shows, Unix ms. The default is the time of its own pledge. */
  readonly now?: number
}

/**
 * Computes the statement from the pledges. Only pledges of the new validators enter it, so all nodes that have heard
 * those compute the same one.
 *
 * @returns the state of the statement, or what it is waiting for
 */
export function planRecovery(init: PlanInit): MeshState | Obstacle[] {
  const { state, own, others } = init
  const { without } = own.pledge
  const alike = [own, ...others].filter(({ pledge }) => pledge.without.join() === without.join())
  const remaining = state.operators.filter(({ cell }) => !without.includes(cell))
  const parts = remaining.map((operator) => partOf(operator, alike, init))
  const obstacles = parts.flatMap((part) => ('signers' in part ? [] : part))
  if (obstacles.length > 0) return obstacles
  const agreed = parts.filter((part) => 'signers' in part)
  const operators = agreed.map(({ operator }) => operator)
  const members = operators.flatMap((operator) => operator.members.map(hex))
  if (problemOf(operators, { last: 'last', full: 'full' }) !== undefined || new Set(members).size < members.length)
    return [{ kind: 'invalid', cell: own.cell }]
  const signers = agreed.flatMap((part) => part.signers)
  const unexplained = unexplainedFloors(signers, init)
  if (unexplained.length > 0) return unexplained
  const pledges = signers.map(({ pledge }) => pledge)
  const precommitted = new Map(pledges.flatMap((pledge) => pledge.precommitted.map((value) => [hex(value), value])))
  precommitted.delete(hex(state.head))
  return recoveredState(state, {
    operators,
    height: heightOf(state, pledges),
    after: state.height,
    time: timeOf(state, pledges),
    removed: state.operators.map(({ cell }) => cell).filter((cell) => without.includes(cell)),
    abandoned: inOrder([...precommitted.values()]),
  })
}

/** Signing moves a node's log above the highest floor for good, so nobody signs while one of the floors is too high. */
function unexplainedFloors(signers: readonly Pledged[], init: PlanInit): Obstacle[] {
  if (signers.length === 1 && signers[0] === init.own) return []
  const [byTime, spread] = [limitOf(init), floorSpread(init.state)]
  const lowest = Math.min(init.own.pledge.floor, ...signers.map(({ pledge }) => pledge.floor))
  // If every log is far ahead already, as after a wrong clock, then no signer can go back and none is harmed.
  const limit = lowest > byTime + spread ? lowest + spread : byTime
  return signers
    .filter(({ pledge }) => pledge.floor > limit)
    .map(({ cell, key, pledge: { floor } }) => ({ kind: 'floor', cell, key, floor, limit }))
}

function limitOf({ state, own, now = own.pledge.time }: PlanInit): number {
  return heightLimit(state, now, own.pledge.time)
}

function heightOf(state: MeshState, pledges: readonly Pledge[]): number {
  const height = Math.max(state.height + MIN_SKIP, ...pledges.map(({ floor }) => floor))
  // A node that gives up a statement signs next at least two heights above it. Two signers that are one height apart
  // would otherwise overtake each other for ever.
  return pledges.some(({ signed }) => signed?.height === height - 1) ? height + 1 : height
}

/** The earliest clock counts, because verifiers refuse an epoch from the future. Time goes back only if all signers ask. */
function timeOf(state: MeshState, pledges: readonly Pledge[]): number {
  const times = pledges.map(({ time }) => time)
  const isRewound = pledges.every(({ rewinds }) => rewinds)
  // One signer cannot take the time much further back than the others want.
  const lowest = isRewound ? Math.min(state.time, Math.max(...times) - CLOCK_SPREAD_MS) : state.time
  return Math.max(lowest, Math.min(...times))
}

interface Part {
  readonly operator: Operator
  readonly signers: readonly Pledged[]
}

function partOf(operator: Operator, alike: readonly Pledged[], init: PlanInit): Part | Obstacle[] {
  // An operator without weight has no validator that could sign, and keeps its place.
  if (operator.weight === 0) return { operator, signers: [] }
  const { cell } = operator
  const { state } = init
  const ofCell = alike.filter((one) => one.cell === cell)
  const groups = groupsOf(ofCell)
  const entry = entryOf(operator, ofCell, init)
  if (entry === undefined) {
    const claimant = groups.find((group) => isMajority(group, group[0]!.pledge.entry.members))?.[0]
    return [claimant === undefined ? { kind: 'operator', cell } : { kind: 'unaccepted', cell, key: claimant.key }]
  }
  if (!isValid(entry, operator, init)) return [{ kind: 'invalid', cell }]
  const group = groups.find(([first]) => nameOf(first!.pledge.entry) === nameOf(entry)) ?? []
  const needed = isMajority(group, entry.members) ? entry.validators : entry.members
  const absent = needed.filter((key) => !group.some((one) => equalBytes(one.key, key)))
  const signers = group.filter(({ key }) => includesKey(entry.validators, key))
  // A member that does not sign may be behind, but no epoch that it has may be lost.
  const isAhead = ({ height }: Pledge): boolean => height > state.height && height <= limitOf(init)
  const elsewhere = group.filter((one) =>
    signers.includes(one) ? !equalBytes(one.pledge.head, state.head) : isAhead(one.pledge),
  )
  const obstacles = [
    ...absent.map((key): Obstacle => ({ kind: 'absent', cell, key })),
    ...elsewhere.map(({ key }): Obstacle => ({ kind: 'elsewhere', cell, key })),
  ]
  return obstacles.length > 0 ? obstacles : { operator: withEntry(operator, entry), signers }
}

/** Another cell speaks through a majority of the members that the chain has, or through a node that the operator accepts. */
function entryOf(operator: Operator, ofCell: readonly Pledged[], { own, accept }: PlanInit): CellEntry | undefined {
  if (operator.cell === own.cell) return own.pledge.entry
  // A member that is about to leave names the others without itself, and its word counts as in an attestation.
  const isKnown = ([first]: readonly Pledged[]): boolean => {
    const { entry } = first!.pledge
    const agreeing = ofCell.filter(({ pledge }) => nameOf(pledge.entry) === nameOf(entry))
    return entry.generation === (operator.generation ?? 0) && isMajority(agreeing, operator.members)
  }
  const groups = groupsOf(ofCell)
  const accepted = groups.find((group) => group.some(({ key }) => includesKey(accept, key)))
  return (accepted ?? groups.find(isKnown))?.[0]!.pledge.entry
}

/** Members of one cell, grouped by what they say that the cell is. */
function groupsOf(pledges: readonly Pledged[]): Pledged[][] {
  const members = pledges.filter(({ key, pledge }) => includesKey(pledge.entry.members, key))
  return [...Map.groupBy(members, ({ pledge }) => nameOf(pledge.entry)).values()]
}

function nameOf({ generation, members, validators }: CellEntry): string {
  return `${generation} ${members.map(hex).join()} ${validators.map(hex).join()}`
}

function isMajority(group: readonly Pledged[], members: readonly Uint8Array[]): boolean {
  return group.filter(({ key }) => includesKey(members, key)).length * 2 > members.length
}

function isValid(
  { generation, members, validators }: CellEntry,
  operator: Operator,
  { state, isKey }: PlanInit,
): boolean {
  const draft = new Draft(state)
  const added = generation - (operator.generation ?? 0)
  return (
    added >= 0 &&
    added <= MAX_NEW_GENERATIONS &&
    validators.length > 0 &&
    validators.length <= state.policy.maxValidators &&
    [members, validators].every((keys) => keys.every((key, at) => at === 0 || compareBytes(keys[at - 1]!, key) < 0)) &&
    validators.every((key) => includesKey(members, key)) &&
    members.every((key) => draft.mayBeMember(key, operator.cell) && isKey(key))
  )
}

function withEntry(operator: Operator, { generation, members, validators }: CellEntry): Operator {
  if (generation === (operator.generation ?? 0)) return { ...operator, members, validators }
  // The state of a new generation may have gone back, so the old attestation no longer describes it.
  return { ...operator, members, validators, generation, attested: undefined }
}
