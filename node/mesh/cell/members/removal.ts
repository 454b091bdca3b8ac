import {
  certificateOf,
  LEFT,
  memberOf,
  memberSleeps,
  requestOf,
  sleeps,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { hasVeto } from '../../../../consensus/chain/validators.ts'
import type { Cell } from '../../../../consensus/raft/index.ts'
import { certificateCodec } from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import type { Commands } from '../commands.ts'
import type { CellServiceInit } from '../init.ts'
import type { Leaving, Parting, RemovalHooks, Terms } from '../types.ts'
import { addressees, certifiedName, hasVote, currentMembers, unknownMember } from './membership-queries.ts'
import type { CellRoster } from './roster.ts'
import { listHalfRemoved } from './unfinished.ts'
import { isPermanentLearner } from './voter-limit.ts'
import { comesTrue, READ_TIMEOUT_MS, until, waitForJoiner } from './waiting.ts'

/** How long a command waits for the chain to stop counting on a member that need not be waited for, or will sleep. */
const RELEASE_TIMEOUT_MS = 10_000
/** How long a departure waits for the same. After that the member stays. */
const DEPARTURE_TIMEOUT_MS = 30_000
/** Taking a leader's vote needs a transfer, perhaps an election, and several commits in turn. */
const HAND_OVER_TIMEOUT_MS = 3 * READ_TIMEOUT_MS

export interface RemovalsInit extends Pick<CellServiceInit, 'membership' | 'chain' | 'guard'> {
  roster: CellRoster
  tree: () => Tree
  /** @throws {CodedError} if this node is not taking part in its cell */
  running: () => { cell: Cell; commands: Commands }
  /** Whether this node is connected to the peer, or is that peer. */
  reaches: (peerId: string) => boolean
  log: Pick<Log, 'warn'>
}

/**
 * Coordinates all that takes a member's vote: `member rm`, `member replace`, `leave` and `member sleeps`. The steps
 * come in one order, and each can be repeated after a crash:
 *
 * 1. The node must be of this cell, and the cell must keep a quorum without it.
 * 2. Every feature hands in what only the node has, and the node stays if some of that would be lost.
 * 3. The cell stores its roster if it has none yet, so that the member's rights and certificate outlast the member.
 * 4. The chain stops counting on the member, while the member can still sign that.
 * 5. The cell takes the vote. For a member that leaves, the same commit passes its last rights on.
 * 6. `member rm` revokes the key. This comes last, or a cell of two would lose its quorum.
 *
 * Every member then hears of the result through `CellRoster.events`.
 */
export class Removals {
  readonly #init: RemovalsInit

  constructor(init: RemovalsInit) {
    this.#init = init
  }

  async remove(peerId: string, reason: string, parting: Parting, hooks: RemovalHooks): Promise<string[]> {
    const { membership, running, roster } = this.#init
    const { commands } = running()
    const isMember = await this.#requireRemovable(peerId)
    const isAsked = parting === 'removed' || parting === 'lost'
    return this.#guarded(peerId, isAsked && { isLost: parting === 'lost', signal: hooks.signal }, async () => {
      // A voter may have failed during a long hand-in.
      if (isMember && isAsked) await this.#requireQuorumWithout(peerId)
      // A node that is away needs the certificate of an issuer to recognise those whom that issuer has admitted.
      await roster.start()
      // The reason of `leave` would pass on the rights of a key that may be stolen.
      if (isMember) await this.#takeVote(peerId, reason === LEFT ? `removed (${reason})` : reason, parting, hooks)
      await hooks.settle?.()
      await commands.submit({ type: 'certificate-revoke', peerId, by: membership.self.peerId, reason })
    })
  }

  async foresee(peerId: string, terms: Terms): Promise<{ hasVote: boolean; atRisk: string[] }> {
    const isMember = await this.#requireRemovable(peerId)
    const atRisk = this.#mayHaveData(peerId) ? await (await this.#init.guard()).foresee(peerId, terms) : []
    // A member that is still joining is about to get its vote.
    return { hasVote: isMember && !isPermanentLearner(this.#tree, memberOf(this.#tree, peerId)!), atRisk }
  }

  async requireMayLeave(terms: Terms): Promise<void> {
    const { membership, running, guard } = this.#init
    const { peerId } = membership.self
    await running().cell.read(READ_TIMEOUT_MS)
    await this.#requireDispensable(peerId)
    // The node goes on working during the drain.
    if (this.#mayHaveData(peerId)) await (await (await guard()).clear(peerId, terms)).cancel()
  }

  leave(how: Leaving | 'at once'): Promise<string[]> {
    const { membership, roster } = this.#init
    const { peerId } = membership.self
    const go = async (): Promise<void> => {
      await this.#requireDispensable(peerId)
      await roster.start()
      await this.#takeVote(peerId, LEFT, 'removed')
    }
    return how === 'at once' ? this.#guarded(peerId, false, go) : this.#guarded(peerId, how, () => how.drainThen(go))
  }

  async setSleeps(peerId: string, on: boolean): Promise<void> {
    const { cell, commands } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    await waitForJoiner(() => this.#tree, peerId)
    const name = this.#nameOf(peerId)
    const member = currentMembers(this.#tree).find((one) => one.peerId === peerId)
    if (member === undefined) throw unknownMember(name)
    if (!on && !sleeps(this.#tree, peerId)) return this.#withdrawRelease(peerId)
    if (on) await this.#requireDispensable(peerId)
    if (on && !(await this.#release(peerId)))
      throw new CodedError('E_TIMEOUT', `the chain still needs the signature or the vote of ${name}`, {
        hint: `start ${name}, check that ${kairos('chain status')} shows a running chain, and run the command again`,
      })
    await commands.submit(requestOf(memberSleeps, { peerId, on }))
    if (!on) return
    await until(() => !hasVote(cell.configuration, member.id), 'the vote was not handed over yet', HAND_OVER_TIMEOUT_MS)
  }

  /** Step 1. @returns whether the node is a member of the cell's consensus */
  async #requireRemovable(peerId: string): Promise<boolean> {
    const { cell } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    this.#requireOwn(peerId)
    const member = memberOf(this.#tree, peerId)
    const isMember = member !== undefined && (member.status !== 'removed' || hasVote(cell.configuration, member.id))
    if (isMember) await this.#requireDispensable(peerId)
    return isMember
  }

  /** @param terms - false if the node is not to be asked @returns what was given up */
  async #guarded(peerId: string, terms: Terms | false, change: () => Promise<void>): Promise<string[]> {
    const isAsked = terms !== false && this.#mayHaveData(peerId)
    const clearance = isAsked ? await (await this.#init.guard()).clear(peerId, terms) : undefined
    try {
      await change()
    } catch (error) {
      // A repeated command does not ask a half-removed node again, so that one must not acknowledge more.
      if (this.#mayHaveData(peerId)) await clearance?.cancel()
      throw error
    }
    return clearance?.givenUp ?? []
  }

  /** A node that has left, or whose removal is being repeated, has been asked before. One of another cell loses nothing. */
  #mayHaveData(peerId: string): boolean {
    const { membership, roster } = this.#init
    const entry = roster.entry(peerId)
    if (entry === undefined) return membership.member(peerId)?.cell === membership.self.cell
    return entry.status === 'active' && !listHalfRemoved(this.#tree).includes(peerId)
  }

  /** Every cell may refuse the nodes of a former operator, because nobody else can. @throws {CodedError} E_MEMBER_UNKNOWN */
  #requireOwn(peerId: string): void {
    const { membership, roster, chain } = this.#init
    const operators = chain()?.state.operators ?? []
    const committed = certificateOf(this.#tree, peerId)?.certificate
    const cell =
      operators.find(({ members }) => members.some((key) => peerIdOf(key) === peerId))?.cell ??
      membership.member(peerId)?.cell ??
      membership.verifier.listNewcomers().find(({ subject }) => subject === peerId)?.cell ??
      (committed && certificateCodec.decode(committed).cell)
    if (roster.entry(peerId)?.status === 'active' && memberOf(this.#tree, peerId) !== undefined) return
    if (cell !== undefined && cell !== membership.self.cell && membership.verifier.isOperator(cell))
      throw new CodedError(
        'E_MEMBER_UNKNOWN',
        `${this.#nameOf(peerId)} belongs to the cell ${cell}, and only a node’s own cell can revoke it`,
        {
          hint: `run the command on a full node of ${cell}; to remove that whole operator, run ${kairos(`validator move remove-operator ${cell}`)}`,
        },
      )
    const isInvited = cell !== undefined && cell !== membership.self.cell && membership.verifier.isInvited(cell)
    if (isInvited && committed === undefined && !roster.isRevoked(peerId))
      throw new CodedError(
        'E_MEMBER_UNKNOWN',
        `${this.#nameOf(peerId)} belongs to the cell ${cell}, and only a node’s own cell can revoke it`,
        { hint: `${cell} is not an operator yet, so the cell that has invited its first node can remove that node` },
      )
    // The node may not have connected since this one started, and a removal that was interrupted is repeated.
    if (cell === undefined && roster.entry(peerId) === undefined && !roster.isRevoked(peerId))
      throw unknownMember(peerId)
  }

  /** @throws {CodedError} E_MEMBER_LAST or E_MEMBER_NEEDED, if the cell cannot go on without the member's vote */
  async #requireDispensable(peerId: string): Promise<void> {
    const isLast = () => {
      const voters = currentMembers(this.#tree).filter(({ status }) => status === 'voter')
      return voters.length === 1 && voters[0]?.peerId === peerId
    }
    const joiner = currentMembers(this.#tree).find(
      (one) => one.status === 'joining' && !sleeps(this.#tree, one.peerId),
    )?.peerId
    // A member that has just joined is about to get its vote.
    if (joiner !== undefined) await comesTrue(() => !isLast())
    if (isLast()) {
      const name = this.#nameOf(peerId)
      const hasOthers = (this.#init.chain()?.state.operators?.length ?? 0) > 1
      const exit = hasOthers ? `; ${kairos('leave --operator')} takes the whole cell out of the mesh` : ''
      throw new CodedError('E_MEMBER_LAST', `${name} is the only voter, and a cell needs one that is always on`, {
        hint:
          joiner === undefined
            ? `first invite a full node (${kairos('invite --role full')}) and start it, or run ${kairos('member always-on NAME')} for a member that sleeps` +
              exit
            : `start ${this.#nameOf(joiner)} if it is stopped, and wait until ${kairos('members')} shows it as a voter; if it is gone for good, invite another full node`,
      })
    }
    await this.#requireQuorumWithout(peerId)
  }

  /** Waits a moment for connections, because this node or another voter may have just started. */
  async #requireQuorumWithout(peerId: string): Promise<void> {
    const { reaches, running } = this.#init
    const { cell } = running()
    let away: string[] = []
    const isSafe = () => {
      const voters = addressees(this.#tree, cell.configuration).filter(({ id }) => hasVote(cell.configuration, id))
      const others = voters.filter((one) => one.peerId !== peerId)
      away = others.filter((one) => !reaches(one.peerId)).map((one) => this.#nameOf(one.peerId))
      const isNeeded = others.length < voters.length && reaches(peerId)
      return !isNeeded || away.length === 0 || 2 * away.length < others.length
    }
    if (await comesTrue(isSafe)) return
    throw new CodedError(
      'E_MEMBER_NEEDED',
      `the cell would have no quorum without the vote of ${this.#nameOf(peerId)}, because this node does not reach ${away.join(', ')}`,
      {
        hint: `start the voters that are away, or first run ${kairos('member rm NAME --lost')} for one that is lost for good`,
      },
    )
  }

  async #takeVote(peerId: string, reason: string, parting: Parting, hooks?: RemovalHooks): Promise<void> {
    const { running, reaches, log } = this.#init
    const { cell, commands } = running()
    if (currentMembers(this.#tree).length > 1 && (reaches(peerId) || parting === 'replaced')) {
      // An interrupted departure is repeated although the node is no member any more.
      const isWaitedFor = (): boolean =>
        memberOf(this.#tree, peerId)?.status !== 'removed' &&
        (parting === 'replaced' || (parting !== 'stolen' && reaches(peerId) && this.#carriesChain(peerId)))
      const isReleased = await this.#release(peerId, isWaitedFor()).catch((error: unknown) => {
        if (isWaitedFor()) throw error
        return false
      })
      if (!isReleased) log.warn('a member is removed that the chain may still need', { peerId })
    }
    await hooks?.confirm?.()
    const { raftId } = await commands.submit({ type: 'member-remove', peerId, reason })
    if (raftId === undefined) return
    if (await comesTrue(() => !hasVote(cell.configuration, raftId), HAND_OVER_TIMEOUT_MS)) return
    const name = this.#nameOf(peerId)
    throw new CodedError('E_TIMEOUT', `the vote was not handed over yet, so ${name} still votes and can connect`, {
      hint: `keep ${name} running, start or remove the voters that do not answer in ${kairos('members')}, and run the command again`,
    })
  }

  /** Whether the chain would halt without the member, or its cell has no other signer. Others may be removed while stuck. */
  #carriesChain(peerId: string): boolean {
    const { operators = [], validators = [], nextValidators = [] } = this.#init.chain()?.state ?? {}
    const onlySigners = operators.flatMap(({ members }) => (members.length === 1 ? members : []))
    const voting = [validators, nextValidators].flatMap((set) =>
      set.map(({ key }) => key).filter((key) => hasVeto(set, key)),
    )
    return [...onlySigners, ...voting].some((key) => peerIdOf(key) === peerId)
  }

  /** @returns whether the chain can do without the member */
  async #release(peerId: string, isRequired = false): Promise<boolean> {
    const { membership, chain } = this.#init
    const ms = isRequired || peerId === membership.self.peerId ? DEPARTURE_TIMEOUT_MS : RELEASE_TIMEOUT_MS
    return (await chain()?.release(peerId, AbortSignal.timeout(ms), isRequired)) ?? true
  }

  /** Undoes step 4 of an interrupted command. The leader holds a member back again if it has not caught up. */
  async #withdrawRelease(peerId: string): Promise<void> {
    if (memberOf(this.#tree, peerId)?.leaving)
      await this.#init.running().commands.submit({ type: 'member-leaving', peerId, until: 0 })
  }

  #nameOf(peerId: string): string {
    return this.#init.membership.member(peerId)?.name ?? (certifiedName(this.#tree, peerId) || peerId)
  }

  get #tree(): Tree {
    return this.#init.tree()
  }
}
