import {
  hex,
  MAX_MEMBERS,
  MAX_REVOKED,
  MAX_REVOKED_AT_ONCE,
  MAX_SILENCE,
  MAX_VALIDATORS,
  type ComplexQ30,
  type MeshState,
  type Operator,
  type Attestation,
  type OpenReport,
} from '../../../consensus/chain/index.ts'
import { countedReports } from '../../../consensus/chain/reports.ts'
import { countsSites, isVersion9, withWeight } from '../../../consensus/chain/sites.ts'
import { countSites } from '../../../consensus/chain/summaries/summary-count.ts'
import { equalBytes, compareBytes } from '../../../consensus/light/bytes.ts'
import {
  attestedOf,
  generationOf,
  memberOf,
  isBusy,
  isExpelled,
  revocationOf,
  revocations,
  root,
  seniorityOf,
  sharedAt,
  sleeps,
  type Mark,
  type Provable,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { peerIdFromKey, strictKeyFrom } from '../../../protocols/admission/index.ts'
import { sha256 } from '../../../protocols/shared/sha256.ts'
import { type CellState, currentMembers } from '../cell/index.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { listedSites, signalSites } from './commands.ts'
import { listReleased, type Newcomers } from './newcomers.ts'

/** An attestation that has not reached the chain after this many epochs is proposed again. */
export const RETRY_AFTER_EPOCHS = 4
/** The minimum time between attestations that change no member, because each costs a log entry and signatures. */
const T_PACE_MS = 900
/** The same for a cell with many writes, where each attestation also makes every member fold them into its tree. */
const BUSY_PACE_MS = 5000
/** With fewer validators of equal power, every one of them is needed for a quorum. */
const MIN_VALIDATORS_FOR_ONE_FAULT = 4

export interface ProposerInit {
  /** name of the cell */
  name: string
  /** `attested` is the state that the cell last attested, if this member still has it in memory. */
  cell: Pick<CellState, 'tree' | 'isLeader' | 'submit'> & { readonly attested?: Mark | undefined }
  chain: { readonly state: MeshState }
  newcomers?: Pick<Newcomers, 'holdBack'>
  /** Runs before the cell's first attestation. */
  prepare?: () => Promise<unknown>
  log: Pick<Log, 'debug'>
}

/** A proposed attestation, without the cell's state root. */
interface Proposed {
  readonly epoch: number
  readonly t: ComplexQ30 | null
  /** The time of that epoch, in Unix milliseconds. */
  readonly time: number
  readonly content: string
}

/** Runs on the cell's leader, and commits `epoch-attest` whenever the chain's view of the cell is out of date. */
export class AttestationProposer {
  readonly #init: ProposerInit
  #mean: { readonly epoch: number; readonly t: ComplexQ30 | null } | undefined
  #proposed: Proposed | undefined
  #isProposing = false
  #isStopped = false

  constructor(init: ProposerInit) {
    this.#init = init
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Records T_cell for a final epoch. */
  note(epoch: number, t: ComplexQ30 | null): void {
    this.#mean = { epoch, t }
  }

  /** Whether the chain lacks a change of the cell, or leaves out a member until a later epoch. */
  get isWaiting(): boolean {
    const { cell, chain, name } = this.#init
    const operator = operatorOf(name, chain.state)
    const facts = cell.isLeader ? factsOf(name, cell.tree, chain.state) : undefined
    if (operator === undefined || facts === undefined) return false
    return (
      !hasAttestedFacts(operator, facts) ||
      this.#unattestedChange(operator) > 0 ||
      listReleased(cell.tree, chain.state.height).length > 0
    )
  }

  propose(): void {
    const isNotNow = this.#isProposing || this.#isStopped || !this.#init.cell.isLeader
    const proposed = isNotNow ? undefined : this.#due()
    if (proposed !== undefined) void this.#submit(proposed)
  }

  async #submit(proposed: Proposed): Promise<void> {
    const { epoch, t } = proposed
    this.#isProposing = true
    this.#proposed = proposed
    try {
      const { newcomers, cell, prepare } = this.#init
      if (prepare !== undefined && attestedOf(cell.tree) === undefined) await prepare()
      if (newcomers !== undefined && (await newcomers.holdBack(epoch))) this.#proposed = undefined
      else await cell.submit({ type: 'epoch-attest', epoch, t: t === null ? null : [...t] })
    } catch (error) {
      // The next epoch tries again.
      this.#proposed = undefined
      this.#init.log.debug('an epoch was not attested', { epoch, reason: messageOf(error) })
      return
    } finally {
      this.#isProposing = false
    }
    // Something may have changed meanwhile.
    this.propose()
  }

  /** @returns undefined if the chain is up to date, or an attestation that updates it is in flight */
  #due(): Proposed | undefined {
    const { cell, chain, name } = this.#init
    const { state } = chain
    const t = this.#meanOf(state.height)
    const operator = operatorOf(name, state)
    const facts = factsOf(name, cell.tree, state)
    if (t === undefined || operator === undefined || facts === undefined) return undefined
    const isSilent = state.height - (operator.attested?.epoch ?? 0) >= MAX_SILENCE
    const shared = this.#unattestedChange(operator)
    const paceMs = isBusy(cell.tree) ? BUSY_PACE_MS : T_PACE_MS
    // The difference can be negative, because a recovery may have moved the chain's time back.
    const isEarly = this.#proposed !== undefined && Math.abs(state.time - this.#proposed.time) < paceMs
    // A summary carries the cell's T, and every light node receives attestations, so a mere change of T needs none.
    const isSaid = shared === 0 && Boolean(operator.attested?.t) === Boolean(t)
    if (!isSilent && hasAttestedFacts(operator, facts) && (isEarly || isSaid)) return undefined
    const content = hex(encode({ t, shared, ...facts }))
    const isInFlight = this.#proposed?.content === content && state.height < this.#proposed.epoch + RETRY_AFTER_EPOCHS
    return isInFlight ? undefined : { epoch: state.height, t, time: state.time, content }
  }

  /**
   * Other cells verify shared data against the attested state. That state must include the latest change, and a member
   * must have it in memory, which none does after the whole cell has restarted. A state that a member has marked for a
   * reader may name an epoch too old to be attested, and then needs an attestation of its own.
   *
   * @returns the index of the change that needs an attestation; 0 if there is none
   */
  #unattestedChange({ attested }: Operator): number {
    const { cell, chain } = this.#init
    const [shared, landed, epoch] = [sharedAt(cell.tree), attested?.index ?? 0, attestedOf(cell.tree)?.epoch ?? 0]
    const isUnderWay = epoch === this.#proposed?.epoch && chain.state.height < epoch + RETRY_AFTER_EPOCHS
    const isHeld = cell.attested !== undefined && (cell.attested.index <= landed || isUnderWay)
    return isHeld && shared <= landed ? 0 : shared
  }

  /** A cell attests only one T per epoch, so a new leader reuses the one in the cell's state. */
  #meanOf(epoch: number): ComplexQ30 | null | undefined {
    const said = attestedOf(this.#init.cell.tree)
    if (said?.epoch === epoch) return said.t
    return this.#mean?.epoch === epoch ? this.#mean.t : undefined
  }
}

function hasAttestedFacts({ members, validators, sites = [], hasSites, attested }: Operator, now: CellFacts): boolean {
  const isUnchanged =
    isSameList(members, now.members) && isSameList(validators, now.validators) && isSameList(sites, now.sites ?? [])
  return attested !== undefined && now.revoked.length === 0 && isUnchanged && hasSites === now.hasSites
}

function isSameList(one: readonly Uint8Array[], other: readonly Uint8Array[]): boolean {
  return one.length === other.length && one.every((key, at) => equalBytes(key, other[at]!))
}

/** What a cell attests beside its state and its T. */
export type CellFacts = Pick<Attestation, 'members' | 'validators' | 'revoked' | 'generation' | 'sites' | 'hasSites'>

/**
 * Builds the cell's attestation for one entry of its log. Every member must compute the same bytes.
 *
 * @param provable - the cell's state right after that entry, and its tree of proofs
 * @param state - the chain's state after the epoch that the entry names
 * @returns undefined if the chain does not have this generation of the cell, or the cell has no member to list
 */
export function attestationOf(
  cell: string,
  index: number,
  provable: Provable,
  state: MeshState,
): Attestation | undefined {
  const tree = provable.state
  const attested = attestedOf(tree)
  const facts = factsOf(cell, tree, state)
  if (attested === undefined || facts === undefined) return undefined
  const { epoch, t } = attested
  return { mesh: state.mesh, cell, epoch, index, root: root(provable.tree).bytes, t, ...facts }
}

export function operatorOf(cell: string, { operators }: Pick<MeshState, 'operators'>): Operator | undefined {
  return operators.find((operator) => operator.cell === cell)
}

/** @returns undefined as {@link attestationOf} */
export function factsOf(cell: string, tree: Tree, state: MeshState): CellFacts | undefined {
  const operator = operatorOf(cell, state)
  const generation = generationOf(tree)?.number
  if (operator === undefined || operator.generation !== generation) return undefined
  const others = state.operators.filter((one) => one !== operator)
  const known = state.revoked.filter((one) => one.cell === cell).map(({ subject }) => hex(subject))
  // The chain refuses the whole attestation if one key is unacceptable, or if there are too many keys.
  const taken = others.flatMap(({ members }) => members.map(hex))
  const members = membersOf(tree, state.height, operator, new Set([...known, ...taken, ...state.out.map(hex)]))
  const kept = byRaftId(members).slice(0, MAX_MEMBERS - taken.length)
  if (kept.length === 0) return undefined
  const room = MAX_VALIDATORS - others.reduce((sum, { validators }) => sum + validators.length, 0)
  const voters = operator.weight === 0 ? 0 : validatorLimit(kept.length, withWeight(others).length)
  const sites = kept.filter(({ key }) => countsSites(state.policy) && signalSites.get(tree, peerIdFromKey(key)))
  return {
    ...(generation === undefined ? {} : { generation }),
    ...(sites.length === 0 ? {} : { sites: keysOf(sites) }),
    ...(isVersion9(state.policy) && listedSites(tree).length > 0 && { hasSites: true }),
    members: keysOf(kept),
    validators: keysOf(kept.slice(0, Math.min(room, state.policy.maxValidators, voters))),
    revoked: revokedOf(tree, new Set(known), Math.floor(MAX_REVOKED / state.operators.length)),
  }
}

/** A lone cell of two or three has one validator: with more, losing any one of them would stop the chain. */
function validatorLimit(members: number, others: number): number {
  return others === 0 && members < MIN_VALIDATORS_FOR_ONE_FAULT ? 1 : members
}

/** A member of the chain that has not joined its cell yet gets the highest `raftId`, so that it sorts last. */
interface Candidate {
  readonly key: Uint8Array
  readonly raftId: number
}

/**
 * Returns the cell's voters, and the members on the chain that were never removed: a founder that has not joined yet,
 * or a member that is rejoining under a new Raft id.
 */
function membersOf(tree: Tree, epoch: number, { members }: Operator, gone: ReadonlySet<string>): Candidate[] {
  const voters = currentMembers(tree).filter(({ status }) => status === 'voter')
  const peerIds = new Set([...voters.map(({ peerId }) => peerId), ...members.map(peerIdFromKey)])
  return [...peerIds].flatMap((peerId) => {
    const key = strictKeyFrom(peerId)
    const member = memberOf(tree, peerId)
    const isLeaving = member?.leaving !== undefined && epoch < member.leaving
    const isOut = member?.status === 'removed' || revocationOf(tree, peerId) !== undefined || gone.has(hex(key))
    return isOut || isExpelled(tree, peerId) || isLeaving || sleeps(tree, peerId)
      ? []
      : [{ key, raftId: member === undefined ? Number.MAX_SAFE_INTEGER : seniorityOf(tree, member) }]
  })
}

/**
 * Returns the cell's earliest revocations that the chain lacks.
 *
 * @param most - how many the chain keeps per cell; it has dropped older ones, which must not be sent again
 */
function revokedOf(tree: Tree, known: ReadonlySet<string>, most: number): Uint8Array[] {
  const all = [...revocations(tree)].sort((a, b) => a.time - b.time || (a.peerId < b.peerId ? -1 : 1))
  const named = all.slice(-most).map(({ peerId }) => ({ key: strictKeyFrom(peerId) }))
  return keysOf(named.filter(({ key }) => !known.has(hex(key))).slice(0, MAX_REVOKED_AT_ONCE))
}

function byRaftId(members: readonly Candidate[]): Candidate[] {
  return members.toSorted((a, b) => a.raftId - b.raftId || compareBytes(a.key, b.key))
}

function keysOf(members: readonly Pick<Candidate, 'key'>[]): Uint8Array[] {
  return members.map(({ key }) => key).sort(compareBytes)
}

/**
 * Computes T_cell, the mean of the members' reports in one block. The same reports count as for T_global, and a
 * silent site counts as zero.
 *
 * @param before - the chain's state before the block, which determines the reporters and the epoch
 * @returns the means of both parts, rounded down; null if no report counts
 */
export function cellMean(
  cell: string,
  reports: readonly Uint8Array[],
  before: MeshState,
  open: OpenReport,
): ComplexQ30 | null {
  const included = reports
    .flatMap((envelope) => open(envelope, hex(sha256(envelope))) ?? [])
    .filter(({ epoch }) => epoch === before.height)
    .sort((a, b) => compareBytes(a.author, b.author))
  const summaries = included.flatMap(({ summary }) => summary ?? [])
  const counted = before.summarised
    ? countSites(before, summaries).counted.flatMap(({ t, summary }) =>
        summary.cell === cell ? { t, sharers: summary.sites } : [],
      )
    : countedReports(before, included).filter(({ operator }) => operator.cell === cell)
  const sharers = counted[0]?.sharers
  if (sharers === undefined) return null
  const mean = (part: 0 | 1): number => Math.floor(counted.reduce((sum, { t }) => sum + t[part], 0) / sharers)
  return [mean(0), mean(1)]
}
