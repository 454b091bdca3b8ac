import { decidesAlone } from '../../../../consensus/chain/sites.ts'
import { isQuorum, totalPower, type Change, type MeshState, type Recovery } from '../../../../consensus/chain/index.ts'
import {
  awaitsRecovery,
  findHindrance,
  findRequest,
  findTerms,
  hasSigned,
  isHalted,
  isStalled,
  isValidator,
} from '../../../../consensus/chain/participation/machine.ts'
import type { Participant } from '../../../../consensus/chain/participation/participant.ts'
import type { Facts } from '../../../../consensus/chain/participation/types.ts'
import type { RecoveryRequest } from '../../../../consensus/chain/recovery/types.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { cidText, parseCheckpoint } from '../../../../consensus/light/text.ts'
import { adviceOf, elsewhere, kairos, suggest, toAdvice, type Advice } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { spanText, TOLERATED_AHEAD_MS } from '../../time/index.ts'
import { operatorOf } from '../attestation-proposer.ts'
import type { CatchUp } from '../catch-up/service.ts'
import { missingQuorum, problemOf, type Naming } from '../documents.ts'
import type { LocalChain } from '../epochs/local-chain.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { ChainServiceInit } from '../types.ts'
import { entryOf, isUnrecorded } from './own-cell.ts'
import { explainHindrance } from '../hindrances.ts'
import * as problems from './problems.ts'
import type { RecoveryDocument } from './routes.ts'
import type { ChainRecovery } from './service.ts'

/** How long a command waits for what the nodes can do by themselves. */
const TIMEOUT_MS = 25_000
const POLL_MS = 200
/** A peer that withholds its recovery delays a status by no more than this. */
const SPLITS_WAIT_MS = 5_000

export interface RecoveryOperationsInit extends Pick<ChainServiceInit, 'membership' | 'cell' | 'now'> {
  participant: Participant
  recovery: ChainRecovery
  catchUp: Pick<CatchUp, 'follow' | 'trust'>
  localChain: LocalChain
  naming: Naming
  /** As `status` reports it. */
  problem: () => CodedError | undefined
  /** Aborts when the node stops. */
  signal: AbortSignal
}

/** Reports on a halted chain, and carries out the user's recovery commands. */
export class RecoveryOperations {
  readonly #init: RecoveryOperationsInit
  readonly #cell: string
  readonly #facts: Facts

  constructor(init: RecoveryOperationsInit) {
    this.#init = init
    this.#facts = init.participant.facts
    this.#cell = init.membership.self.cell
  }

  /** Why a recovery keeps the chain from growing here. */
  get problem(): CodedError | undefined {
    const { recovery, naming } = this.#init
    const { told, accepted } = recovery.recoverer
    const without = findTerms(this.#facts)
    const last = told.findLast((one) => !recovery.splits.has(one))
    // Any member can claim a recovery, so a claim matters only while this node's own chain stands still.
    const isStill = isStalled(this.#facts) || (this.#state.height <= (last?.after ?? 0) + 1 && this.#lacksQuorum)
    if (last !== undefined && accepted.length === 0 && isStill) return problems.leftBehind(last, this.#state, naming)
    const split = told.find((one) => recovery.splits.has(one) && naming.isConnected(one.by.key))
    // A recovery waits in vain for a cell with a node that has continued the chain without knowing of this operator.
    if (split !== undefined && this.#waiting.some(({ cell }) => cell === split.by.cell))
      return problems.forgotten(split, naming)
    if (without !== undefined)
      return problems.recovering(
        without,
        this.#waiting.map(({ text }) => text),
      )
    if (split !== undefined && (isStalled(this.#facts) || (isValidator(this.#facts) && this.#lacksQuorum)))
      return problems.forgotten(split, naming)
    if (this.#init.participant.state.duty === 'undecided') return problems.undecided()
    return this.#withholdsQuorum ? problems.abstaining(this.#state) : undefined
  }

  /** A node that is not connected to the validators can tell only by the silence that the chain has halted. */
  get silence(): CodedError | undefined {
    const { naming, cell } = this.#init
    if (!isStalled(this.#facts)) return undefined
    const missing = cell === undefined ? undefined : missingQuorum(this.#state, naming)
    const { silenceMs } = this.#facts.pace
    return missing ?? (isHalted(this.#facts) ? problems.halted(silenceMs) : undefined)
  }

  async status(): Promise<RecoveryDocument> {
    const { recovery, localChain, naming } = this.#init
    const { recoverer } = recovery
    const hasNews = this.#state.recovery !== undefined || this.#state.operators.some((one) => 'generation' in one)
    const matters = hasNews || recoverer.without !== undefined || this.#generation !== null
    if (matters || this.#othersHavePledged) await recovery.survey()
    if (recoverer.told.length > 0)
      await Promise.race([recovery.splits.check(), rest(SPLITS_WAIT_MS, this.#init.signal)])
    const checkpoint = await this.#init.catchUp.trust.checkpointToShow()
    const problem = this.#init.problem()
    const { duty, route } = this.#init.participant.state
    const followable = recoverer.told.filter((told) => !recovery.splits.has(told))
    const offered = new Map(followable.map((told) => [problems.checkpointText(told), told]))
    return {
      state: stateOf(problem, recoverer.without),
      participation: { duty, route },
      height: this.#state.height,
      ...(checkpoint !== undefined && { checkpoint }),
      problem: problem === undefined ? null : problemOf(problem),
      without: recoverer.without === undefined ? null : [...recoverer.without],
      hasSigned: hasSigned(this.#facts),
      waiting: this.#waiting,
      recoveries: localChain.recoveries.map((one) => recoveryRow(one, naming)),
      offered: [...offered].map(([checkpoint, { height, after, by }]) => {
        return { height, after, checkpoint, by: naming.named(by.key), cell: by.cell }
      }),
      generation: this.#generation,
    }
  }

  /** Resolves when the chain is recovered, or when only people can bring the recovery further. @throws {CodedError} E_RECOVERY_REFUSED */
  async recover(cells: readonly string[], accept: readonly Uint8Array[]): Promise<RecoveryDocument> {
    const { recovery } = this.#init
    const { recoverer } = recovery
    const without = [...new Set(cells)].sort()
    const before = this.#state.recovery?.height
    await recovery.survey()
    const removed = this.#state.recovery?.removed ?? []
    const isRemoved = (name: string) => removed.includes(name) && operatorOf(name, this.#state) === undefined
    // The command was repeated, or run on a second node of the cell.
    if (without.length > 0 && without.every(isRemoved)) return this.status()
    this.#requireRecoverable(without, accept)
    const rewind = this.#isAhead && { futureTime: this.#state.time }
    await recoverer.request({ without, accept, isWithdrawn: false, ...rewind })
    recovery.wake()
    await recoverer.step()
    await recovery.round()
    await this.#until(() => recoverer.without === undefined || this.#waitsForPeople)
    if (recoverer.without === undefined && this.#state.recovery?.height === before)
      throw refusal(
        'new epochs have become final meanwhile, so the request has lapsed',
        `see ${kairos('chain status')}`,
      )
    return this.status()
  }

  /**
   * The chain's step of `kairos time reset`.
   *
   * @returns what was done or remains to be done; undefined if the chain's time does not lie in the future
   * @throws {CodedError} E_RECOVERY_REFUSED
   */
  async rewind(): Promise<string | undefined> {
    const { cell, recovery } = this.#init
    if (!this.#isAhead) return undefined
    const span = spanText(this.#aheadMs)
    if (!decidesAlone(this.#state, this.#cell))
      return `The chain’s time is still ${span} ahead. To bring it back, each operator runs ${kairos('chain recover')} on one of its full nodes.`
    if (cell === undefined)
      return `The chain’s time is still ${span} ahead. To bring it back, run ${kairos('time reset')} on a full node.`
    const { waiting } = await this.recover([], [])
    if (!this.#isAhead) return `The chain’s time went back by ${span}. Verifiers show this as a break in the chain.`
    // The validators have stopped for the recovery, and a chain with a wrong time is better than a halted one.
    if (recovery.recoverer.without !== undefined) await this.cancel()
    const reasons = waiting.map(({ text }) => `; ${text}`).join('')
    throw refusal(
      `the time of the chain is still ${span} ahead${reasons}`,
      `start all validators with the right time, and run ${kairos('time reset')} again; ${kairos('recover --lost NAME')} removes one that is lost`,
    )
  }

  /** @throws {CodedError} E_RECOVERY_REFUSED */
  async cancel(): Promise<RecoveryDocument> {
    const { recovery } = this.#init
    const { recoverer } = recovery
    await recovery.survey()
    const isSigned = recoverer.pledges.some(({ cell, pledge }) => cell === this.#cell && pledge.signed !== null)
    if (hasSigned(this.#facts) || isSigned) throw alreadySigned()
    if (findRequest(this.#facts)?.isWithdrawn !== false)
      throw refusal(
        'this operator has not asked for a recovery',
        `${kairos('chain status')} shows the state of the chain`,
      )
    await recoverer.request({ without: [], accept: [], isWithdrawn: true })
    await recovery.round()
    if (hasSigned(this.#facts)) throw alreadySigned()
    return this.status()
  }

  /** @throws {CodedError} E_RECOVERY_REFUSED, E_LIGHT_CHECKPOINT_TEXT, E_TIMEOUT */
  async follow(text: string): Promise<RecoveryDocument> {
    const { recovery, localChain, naming } = this.#init
    const checkpoint = parseCheckpoint(text)
    const isFollowed = (): boolean =>
      localChain.recoveries.some(({ certificate: { height, value } }) => {
        return height === checkpoint.height && equalBytes(value, checkpoint.cid)
      })
    if (isFollowed()) return this.status()
    await recovery.survey()
    const told = recovery.recoverer.told.find(
      ({ height, value }) => height === checkpoint.height && equalBytes(value, checkpoint.cid),
    )
    if (told === undefined) {
      const failure = await this.#init.catchUp.follow(checkpoint)
      if (failure === undefined) return this.status()
      throw refusal(
        `no connected node follows a recovery with the checkpoint ${text}, and it confirms no other epoch: ${failure}`,
        suggest`take the checkpoint from ${elsewhere('chain status')} on a node that you trust, and connect this node to that one`,
      )
    }
    await recovery.recoverer.trust(checkpoint)
    if (this.#state.height >= told.height)
      throw refusal(
        `this node’s epoch ${this.#state.height} belongs to another history, and a node never replaces a final epoch`,
        problems.leftBehind(told, this.#state, naming).hint!,
      )
    recovery.wake()
    await this.#until(isFollowed)
    if (isFollowed()) return this.status()
    throw new CodedError('E_TIMEOUT', 'this node is still downloading the epochs before the recovery', {
      hint: `it follows the recovery when it has them; ${kairos('chain status')} shows how far it is`,
    })
  }

  /**
   * Refuses a motion at once that would wait for ever.
   *
   * @throws {CodedError} E_NO_QUORUM
   */
  checkMotion(change: Change): void {
    if (change.type !== 'operator-remove' && change.type !== 'cell-generation' && change.type !== 'cell-members') return
    if (this.#isHalted) {
      const command =
        change.type === 'operator-remove'
          ? problems.recoverCommand([change.cell])
          : kairos(`chain recover --accept ${change.members.map(peerIdOf).join(' ')}`, '')
      throw new CodedError(
        'E_NO_QUORUM',
        `the chain is halted, so no motion can be carried: see ${kairos('chain recover')}`,
        {
          hint: `start the missing validators; if they are gone for good, each remaining operator runs \`${command}\``,
        },
      )
    }
  }

  /** This cell's open request for a recovery. */
  get request(): RecoveryRequest | undefined {
    const request = findRequest(this.#facts)
    return request?.isWithdrawn === false ? request : undefined
  }

  /** Whether this cell's open request for a recovery lets the node speak for another cell. */
  accepts(peerId: string): boolean {
    return findRequest(this.#facts)?.accept.some((key) => peerIdOf(key) === peerId) === true
  }

  /** The other nodes that have stopped voting for a recovery. */
  listPledged(): { cell: string; peerId: string }[] {
    return this.#init.recovery.recoverer.pledges.map(({ cell, key }) => ({ cell, peerId: peerIdOf(key) }))
  }

  get #state(): MeshState {
    return this.#init.localChain.state
  }

  get #aheadMs(): number {
    return this.#state.time - this.#init.now()
  }

  get #isAhead(): boolean {
    return this.#aheadMs > TOLERATED_AHEAD_MS
  }

  get #lacksQuorum(): boolean {
    const { recovery, naming } = this.#init
    const gone = recovery.recoverer.told.map(({ by }) => by.key)
    const isConnected = (key: Uint8Array): boolean =>
      naming.isConnected(key) && !gone.some((one) => equalBytes(one, key))
    return missingQuorum(this.#state, { ...naming, isConnected }) !== undefined
  }

  /** Whether this validator skips the next epoch, because it has lost its log, although the connected ones need its vote. */
  get #withholdsQuorum(): boolean {
    const { localChain, naming, participant } = this.#init
    const { height, validators } = this.#state
    if (localChain.wal?.height !== height + 2 || validators.length < 2) return false
    const others = validators.filter(({ key }) => !naming.isSelf(key) && naming.isConnected(key))
    // Only the silence shows that a connected validator abstains too.
    return (
      !isQuorum(totalPower(others), totalPower(validators)) ||
      (isHalted(this.#facts) && participant.state.best === height)
    )
  }

  /** Only a validator is sure to be connected to all other validators. */
  get #isHalted(): boolean {
    return awaitsRecovery(this.#facts) || this.silence !== undefined || (isValidator(this.#facts) && this.#lacksQuorum)
  }

  get #waiting(): RecoveryDocument['waiting'] {
    const { recovery, naming, participant } = this.#init
    const { without, obstacles } = recovery.recoverer
    if (without === undefined) return []
    // The others are not to blame if this node cannot reach their epoch without a person's help.
    const stuck =
      findHindrance(participant.state, this.#facts) === 'stuck' &&
      explainHindrance(participant, this.#state, this.#init.naming)
    // An operator may stay out because the missing epochs already have the removal or generation that this node asks for.
    const isBehind = stuck && obstacles.some(({ kind }) => kind === 'operator')
    const all = isBehind ? [{ kind: 'catching-up' } as const, ...obstacles] : obstacles
    return all.map((obstacle) => {
      const { text, actions } = toAdvice(
        stuck && (obstacle.kind === 'elsewhere' || obstacle.kind === 'catching-up')
          ? suggest`${stuck.message}; ${adviceOf(stuck, '')}`
          : problems.obstacleText(obstacle, this.#cell, without, naming),
      )
      return {
        kind: obstacle.kind,
        cell: 'cell' in obstacle ? obstacle.cell : this.#cell,
        text,
        ...(actions.length > 0 && { actions }),
      }
    })
  }

  get #waitsForPeople(): boolean {
    const { obstacles, pledges, without } = this.#init.recovery.recoverer
    const hasBegun = (cell: string): boolean =>
      pledges.some((one) => one.cell === cell && one.pledge.without.join() === without?.join())
    return (
      obstacles.length > 0 &&
      obstacles.every((one) => one.kind === 'unaccepted' || (one.kind === 'operator' && !hasBegun(one.cell)))
    )
  }

  get #generation(): RecoveryDocument['generation'] {
    const { cell } = this.#init
    const state = this.#state
    if (cell === undefined || decidesAlone(state, this.#cell) || !isUnrecorded(this.#cell, cell.tree, state))
      return null
    const entry = entryOf(this.#cell, cell.tree, state, [])
    if (entry === undefined) return null
    const members = entry.members.map(peerIdOf).join(' ')
    const motion = kairos(`validator move generation ${this.#cell} ${entry.generation} --member ${members}`, '')
    return { number: entry.generation, motion }
  }

  #requireRecoverable(without: readonly string[], accept: readonly Uint8Array[]): void {
    const { naming, cell } = this.#init
    const state = this.#state
    if (cell === undefined || !operatorOf(this.#cell, state)?.weight)
      throw refusal(
        'only a full node of an operator with a vote can recover the chain',
        'run the command on such a node',
      )
    const unknown = without.find((name) => operatorOf(name, state) === undefined)
    if (unknown !== undefined)
      throw refusal(`no operator of the chain has the cell ${unknown}`, `${kairos('validators')} lists the cells`)
    if (without.includes(this.#cell))
      throw refusal(
        `${this.#cell} is the cell of this node`,
        'name only the cells of operators that are permanently gone',
      )
    if (isStalled(this.#facts) && !this.#lacksQuorum) return
    if (this.#init.participant.state.duty === 'abstaining' && state.validators.every(({ key }) => naming.isSelf(key)))
      return
    const isRewind = without.length === 0 && this.#isAhead
    if (
      !awaitsRecovery(this.#facts) &&
      !this.#lacksQuorum &&
      !this.#withholdsQuorum &&
      !this.#othersHavePledged &&
      !isRewind
    )
      throw refusal(
        'the chain is not halted: validators with more than two thirds of the power are connected',
        `a running chain removes an operator by a motion: ${kairos('validator move remove-operator CELL')}`,
      )
    const absent = problems.absentCells(state, naming)
    // A node that the operator accepts may be able to connect only because of that.
    if (without.length + accept.length === 0 && absent.length > 0)
      throw refusal(
        `no node of ${absent.join(', ')} is connected, and every operator that remains must sign`,
        `if they are gone for good, run \`${problems.recoverCommand(absent)}\``,
      )
    const present = without.find((name) => !absent.includes(name))
    if (present !== undefined && !isStalled(this.#facts))
      throw refusal(
        `a node of cell ${present} is connected`,
        'name only the cells of operators that are permanently gone',
      )
  }

  get #othersHavePledged(): boolean {
    return this.#init.recovery.recoverer.pledges.length > 0
  }

  async #until(holds: () => boolean): Promise<void> {
    const { signal } = this.#init
    const deadline = performance.now() + TIMEOUT_MS
    while (!holds() && performance.now() < deadline && !signal.aborted) await rest(POLL_MS, signal)
  }
}

function stateOf(problem: CodedError | undefined, without: readonly string[] | undefined): RecoveryDocument['state'] {
  if (problem?.code === 'E_CHAIN_RECOVERED') return 'left-behind'
  if (without !== undefined) return 'recovering'
  return problem === undefined ? 'running' : 'halted'
}

function recoveryRow({ statement, certificate }: Recovery, { named }: Naming): RecoveryDocument['recoveries'][number] {
  const { height, after, removed, abandoned } = statement.record
  return {
    height,
    after,
    checkpoint: problems.checkpointText(certificate),
    removed: [...removed],
    abandoned: abandoned.map(cidText),
    signers: certificate.signatures.map(({ validator }) => named(validator)),
  }
}

function refusal(message: string, hint: string | Advice): CodedError {
  return new CodedError('E_RECOVERY_REFUSED', message, { hint })
}

function alreadySigned(): CodedError {
  return refusal(
    'this cell has signed the recovery, and a signer never votes in the old validator set again',
    `complete the recovery; to sign one with other operators, run ${kairos('chain recover')} again with another \`--without\``,
  )
}
