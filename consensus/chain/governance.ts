import { sha256 } from '../../protocols/shared/sha256.ts'
import { equalBytes } from '../light/bytes.ts'
import { openCommand } from './command-codec.ts'
import { Draft, problemOf, withOperator } from './draft.ts'
import {
  MAX_MOTIONS,
  MAX_MOTIONS_OF_CELL,
  MAX_MOTION_HEIGHTS,
  MAX_OPERATORS,
  MAX_TOTAL_WEIGHT,
  MOVE_WINDOW,
} from './limits.ts'
import { withResolution } from './resolutions.ts'
import { DOMAIN, TRUSTED, type Signatures } from './signed-bytes.ts'
import {
  CLOCKS_VERSION,
  countsSites,
  EVENTS_VERSION,
  hasSummaries,
  isVersion9,
  MEMBERS_VERSION,
  namesReference,
  OWNERS_VERSION,
  REFERENCE_VERSION,
  withWeight,
} from './sites.ts'
import type { Ballot, Change, MeshState, Motion, Move, Operator, Policy, Resolution, Withdrawal } from './types.ts'
import { inOrder, includesKey, isOneHonest, isQuorum, powerOf, totalPower } from './validators.ts'

/** One signed command of a validator that decides this epoch. @returns a code when it is not taken */
export function applyCommand(draft: Draft, bytes: Uint8Array, signatures: Signatures): string | undefined {
  const opened = openCommand(draft.before.mesh, bytes)
  if (typeof opened === 'string') return opened
  const { command, body, signature } = opened
  // Power before signature: otherwise anybody could make this node verify signatures of made-up keys.
  if (powerOf(draft.before.validators, command.by) === 0) return 'E_GOVERNANCE_STRANGER'
  if (!signatures.verify(command.by, DOMAIN.governance, body, signature)) return 'E_GOVERNANCE_SIGNATURE'
  if (command.kind === 'withdraw') return withdraw(draft, command)
  return command.kind === 'move' ? move(draft, command, sha256(body), signatures) : vote(draft, command)
}

function move(draft: Draft, command: Move, id: Uint8Array, signatures: Signatures): string | undefined {
  const { by, at, change, expires, effectiveAt, deadline } = command
  const { height, motions, before } = draft
  const isOfVersion9 = deadline !== undefined || (change.type === 'operator-set' && change.weight === 0)
  if (isOfVersion9 && !isVersion9(before.policy)) return 'E_GOVERNANCE_VERSION'
  if (at >= height || height > at + MOVE_WINDOW) return 'E_GOVERNANCE_WINDOW'
  if (motions.some((motion) => equalBytes(motion.id, id))) return 'E_GOVERNANCE_KNOWN'
  const last = height + MAX_MOTION_HEIGHTS
  const isInTime = deadline === undefined ? expires <= last : deadline > before.time
  if (expires <= height || !isInTime || effectiveAt > last) return 'E_GOVERNANCE_HEIGHT'
  const cell = draft.ownerOf(by)?.cell
  const ofCell = limitedMotions(motions).filter((motion) => draft.ownerOf(motion.by)?.cell === cell)
  if (motions.length >= MAX_MOTIONS || ofCell.length >= roomOfCell(before)) return 'E_GOVERNANCE_MOTIONS'
  const result = changed(draft, change, signatures)
  if (typeof result === 'string') return result
  const motion = { id, change, by, opened: height, expires, effectiveAt, yes: [by], no: [], carried: undefined }
  draft.motions = [...motions, { ...motion, ...(deadline !== undefined && { deadline }) }]
  if (change.type === 'resolution') draft.resolutions ??= []
  if (change.type === 'cell-members') draft.version ??= MEMBERS_VERSION
  if (change.type === 'policy-set' && namesReference(change.policy))
    draft.version = Math.max(draft.version ?? 0, REFERENCE_VERSION)
  if (change.type === 'policy-set' && change.policy.events) draft.version = Math.max(draft.version ?? 0, EVENTS_VERSION)
  if (change.type === 'policy-set' && change.policy.clocks) draft.version = Math.max(draft.version ?? 0, CLOCKS_VERSION)
  if (change.type === 'policy-set' && change.policy.version) draft.version = OWNERS_VERSION
  return undefined
}

/** How many motions of one operator the state keeps at once. Those that have ended stay for a while, and count too. */
export function roomOfCell({ policy, operators }: Pick<MeshState, 'policy' | 'operators'>): number {
  // One part stays free for an operator who joins.
  const share = Math.floor(MAX_MOTIONS / (withWeight(operators).length + 1))
  return isVersion9(policy) ? Math.max(MAX_MOTIONS_OF_CELL, share) : MAX_MOTIONS_OF_CELL
}

/** Validators pass the motion for the clocks by themselves, so that one does not use up the room of its mover. */
export function limitedMotions(motions: readonly Motion[]): readonly Motion[] {
  const free = motions.find(({ change, carried }) => change.type === 'policy-set' && change.policy.clocks && carried)
  return motions.filter((motion) => motion !== free)
}

function vote(draft: Draft, { by, motion: id, yes }: Ballot): string | undefined {
  const motion = draft.motions.find((each) => equalBytes(each.id, id))
  if (motion === undefined) return 'E_GOVERNANCE_MOTION'
  if (!isOpen(motion, draft.height)) return 'E_GOVERNANCE_CLOSED'
  if (includesKey(motion.yes, by) || includesKey(motion.no, by)) return 'E_GOVERNANCE_VOTED'
  const voted = yes ? { yes: inOrder([...motion.yes, by]) } : { no: inOrder([...motion.no, by]) }
  draft.motions = draft.motions.map((each) => (each === motion ? { ...motion, ...voted } : each))
  return undefined
}

function withdraw(draft: Draft, { by, motion: id }: Withdrawal): string | undefined {
  if (!isVersion9(draft.before.policy)) return 'E_GOVERNANCE_VERSION'
  const motion = draft.motions.find((each) => equalBytes(each.id, id))
  if (motion === undefined) return 'E_GOVERNANCE_MOTION'
  if (!isOpen(motion, draft.height)) return 'E_GOVERNANCE_CLOSED'
  if (draft.ownerOf(by)?.cell !== draft.ownerOf(motion.by)?.cell) return 'E_GOVERNANCE_MOVER'
  draft.motions = draft.motions.map((each) => (each === motion ? { ...motion, withdrawn: true } : each))
  return undefined
}

/** Whether votes on it are taken in a block of this height. */
export function isOpen({ carried, expires, withdrawn }: Motion, height: number): boolean {
  return carried === undefined && withdrawn === undefined && height <= expires
}

/** @returns height from which a carried motion holds; undefined while it is not carried */
export function holdsFrom({ carried, effectiveAt }: Motion): number | undefined {
  return carried === undefined ? undefined : Math.max(effectiveAt, carried + 2)
}

/** Counts the votes by the power that decides this epoch, and does what is due. */
export function tally(draft: Draft, signatures: Signatures): void {
  draft.motions = draft.motions.map((motion) => counted(motion, draft))
  for (const motion of draft.motions) if (dueAt(motion) === draft.height) carryOut(draft, motion, signatures)
  draft.motions = draft.motions.filter((motion) => isKept(motion, draft.height))
}

function counted(motion: Motion, draft: Draft): Motion {
  const [{ height }, { validators, policy, time }] = [draft, draft.before]
  if (!isOpen(motion, height)) return motion
  const current = (keys: readonly Uint8Array[]) => keys.filter((key) => powerOf(validators, key) > 0)
  const [yes, no] = [current(motion.yes), current(motion.no)]
  const power = (keys: readonly Uint8Array[]) => keys.reduce((sum, key) => sum + powerOf(validators, key), 0)
  const total = totalPower(validators)
  if (isQuorum(power(yes), total)) return { ...motion, yes, no, carried: height }
  const isOver = isVersion9(policy)
    ? isDefeated(no, validators) || (motion.deadline ?? Infinity) <= time || isOutdated(draft, motion.change)
    : isOneHonest(power(no), total)
  return { ...motion, yes, no, expires: isOver ? height : motion.expires }
}

/** Whether the validators that have not voted against a motion are too few to carry it. */
export function isDefeated(no: readonly Uint8Array[], validators: MeshState['validators']): boolean {
  const others = validators.filter(({ key }) => !includesKey(no, key))
  return !isQuorum(totalPower(others), totalPower(validators))
}

/** With these codes, the change has been made by other means, or its subject is gone. */
const OUTDATED = new Set([
  'E_GOVERNANCE_CELL',
  'E_GOVERNANCE_GENERATION',
  'E_GOVERNANCE_MEMBERS',
  'E_GOVERNANCE_RESOLUTION',
])

function isOutdated(draft: Draft, change: Change): boolean {
  const result = changed(draft, change, TRUSTED)
  return typeof result === 'string' && OUTDATED.has(result)
}

/** The motions that go on after a recovery, which skips `skipped` heights. One that was carried and not made yet is counted again. */
export function survivingMotions({ motions, height, policy }: MeshState, skipped: number): Motion[] {
  const isUnfinished = (motion: Motion): boolean =>
    (dueAt(motion) ?? (isOpen(motion, height + 1) ? Infinity : 0)) > height
  const kept = isVersion9(policy) ? motions.filter(isUnfinished) : []
  return kept.map((motion) => ({
    ...motion,
    carried: undefined,
    // A mover may have chosen the largest number that a state can hold.
    expires: Math.min(Math.max(motion.expires, height + 1) + skipped, Number.MAX_SAFE_INTEGER),
  }))
}

/** A set made in this epoch decides two later. A policy or a resolution holds in the next. */
function dueAt(motion: Motion): number | undefined {
  const from = holdsFrom(motion)
  const { type } = motion.change
  return from && from - (type === 'policy-set' || type === 'resolution' ? 1 : 2)
}

/** A change that was possible when it was moved may have become impossible: then nothing changes. */
function carryOut(draft: Draft, { change }: Motion, signatures: Signatures): void {
  const result = changed(draft, change, signatures)
  if (typeof result === 'string') return
  draft.operators = result.operators
  draft.policy = result.policy
  draft.resolutions = result.resolutions ?? draft.resolutions
}

/** Whether, after the epoch of this height, it is still voted on, or carried and not in effect yet. */
export function isPending(motion: Motion, height: number): boolean {
  return motion.carried === undefined ? isOpen(motion, height + 1) : holdsFrom(motion)! > height
}

/** A motion is kept as long as the command that moved it could be brought in again. */
function isKept(motion: Motion, height: number): boolean {
  return isPending(motion, height) || height < motion.opened + MOVE_WINDOW
}

/** With fewer operators it is impossible that each has less than a third of the weight. */
const OPERATORS_TO_TOLERATE_ONE = 4
const SET_CODES = { last: 'E_GOVERNANCE_LAST', full: 'E_GOVERNANCE_FULL' }

interface Changed {
  readonly operators: readonly Operator[]
  readonly policy: Policy
  readonly resolutions?: readonly Resolution[]
}

/** @returns what a change makes of the set and the policy, or the code of why it cannot */
function changed(draft: Draft, change: Change, signatures: Signatures): Changed | string {
  if (change.type === 'policy-set') return changedPolicy(draft, change.policy)
  if (change.type === 'resolution') {
    const resolutions = withResolution(draft.resolutions ?? [], change, draft.height + 1)
    return typeof resolutions === 'string'
      ? resolutions
      : { operators: draft.operators, policy: draft.policy, resolutions }
  }
  if (change.type === 'cell-generation') return changedGeneration(draft, change, signatures)
  if (change.type === 'cell-members') return changedMembers(draft, change, signatures)
  const operators =
    change.type === 'operator-set' ? setOperator(draft, change, signatures) : removeOperator(draft, change.cell)
  if (typeof operators === 'string') return operators
  return problemOfWeights(operators) ?? problemOf(operators, SET_CODES) ?? { operators, policy: draft.policy }
}

function changedPolicy({ operators, policy }: Draft, some: Partial<Policy>): Changed | string {
  const next = { ...policy, ...some }
  if (next.idleEpochMs < next.epochMs) return 'E_GOVERNANCE_POLICY'
  const needsSites = next.rhythm !== undefined || hasSummaries(next) || namesReference(next) || next.events
  if (needsSites && !countsSites(next)) return 'E_GOVERNANCE_POLICY'
  if ((next.clocks && !hasSummaries(next)) || (isVersion9(next) && !next.clocks)) return 'E_GOVERNANCE_POLICY'
  const fit = (operator: Operator): Operator =>
    operator.validators.length <= next.maxValidators
      ? operator
      : { ...operator, validators: operator.validators.slice(0, next.maxValidators) }
  return { operators: operators.map(fit), policy: next }
}

/** The weights stay as they are. The cell's last attestation is dropped, because its state may have gone back. */
function changedGeneration(
  draft: Draft,
  { cell, generation, members }: Extract<Change, { type: 'cell-generation' }>,
  signatures: Signatures,
): Changed | string {
  const known = draft.operator(cell)
  if (known === undefined) return 'E_GOVERNANCE_CELL'
  if (generation <= (known.generation ?? 0)) return 'E_GOVERNANCE_GENERATION'
  return withMembers(draft, { ...known, generation, members, attested: undefined }, signatures)
}

/** The cell's state goes on, so its generation and its last attestation stay. */
function changedMembers(
  draft: Draft,
  { cell, members }: Extract<Change, { type: 'cell-members' }>,
  signatures: Signatures,
): Changed | string {
  const known = draft.operator(cell)
  if (known === undefined) return 'E_GOVERNANCE_CELL'
  const { sites: former = [], ...kept } = known
  const sites = former.filter((key) => includesKey(members, key))
  return withMembers(draft, { ...kept, members, ...(sites.length > 0 && { sites }) }, signatures)
}

function withMembers(draft: Draft, operator: Operator, { isKey }: Signatures): Changed | string {
  const { cell, members } = operator
  if (members.length === 0) return 'E_GOVERNANCE_MEMBERS'
  if (!members.every((key) => draft.mayBeMember(key, cell) && isKey(key))) return 'E_GOVERNANCE_KEY'
  const operators = withOperator(draft.operators, { ...operator, validators: firstValidators(draft, operator) })
  return problemOf(operators, SET_CODES) ?? { operators, policy: draft.policy }
}

/** The validators of an operator until its cell attests others. */
function firstValidators({ policy }: Draft, { weight, members }: Pick<Operator, 'weight' | 'members'>): Uint8Array[] {
  return members.slice(0, weight === 0 ? 0 : policy.maxValidators)
}

function setOperator(
  draft: Draft,
  { name, cell, weight, members }: Extract<Change, { type: 'operator-set' }>,
  { isKey }: Signatures,
): readonly Operator[] | string {
  const known = draft.operator(cell)
  if (draft.operators.some((other) => other.name === name && other.cell !== cell)) return 'E_GOVERNANCE_NAME'
  if (known !== undefined) {
    // An existing cell declares its own members, in attestations.
    if (members.length > 0) return 'E_GOVERNANCE_MEMBERS'
    const validators = weight > 0 && known.weight > 0 ? known.validators : firstValidators(draft, { ...known, weight })
    return withOperator(draft.operators, { ...known, name, weight, validators })
  }
  if (members.length === 0) return 'E_GOVERNANCE_MEMBERS'
  if (draft.operators.length >= MAX_OPERATORS) return 'E_GOVERNANCE_FULL'
  const isFree = (key: Uint8Array): boolean => draft.ownerOf(key) === undefined && !draft.isOut(key) && isKey(key)
  if (!members.every((key) => isFree(key) && !draft.isRevoked(key, cell))) return 'E_GOVERNANCE_KEY'
  const validators = firstValidators(draft, { weight, members })
  return withOperator(draft.operators, { name, cell, weight, members, validators, attested: undefined })
}

function removeOperator(draft: Draft, cell: string): readonly Operator[] | string {
  if (draft.operator(cell) === undefined) return 'E_GOVERNANCE_CELL'
  return draft.operators.filter((operator) => operator.cell !== cell)
}

export function problemOfWeights(operators: readonly Pick<Operator, 'weight'>[]): string | undefined {
  const total = operators.reduce((sum, { weight }) => sum + weight, 0)
  if (total >= MAX_TOTAL_WEIGHT) return 'E_GOVERNANCE_WEIGHT'
  if (withWeight(operators).length < OPERATORS_TO_TOLERATE_ONE) return undefined
  return operators.some(({ weight }) => weight * 3 >= total) ? 'E_GOVERNANCE_THIRD' : undefined
}
