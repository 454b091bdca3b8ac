import { CID } from 'multiformats/cid'
import type { PeerId } from '@libp2p/interface'
import type { Cell } from '../../../consensus/raft/index.ts'
import {
  DIVIDER,
  generationOf,
  get,
  isGranted,
  isLeftBehind,
  isQuarantined,
  memberByRaftId,
  certificateOf,
  grantRequest,
  memberOf,
  members,
  memberSleeps,
  neededVersion,
  requestOf,
  sleeps,
  revocationOf,
} from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { clock } from '../../base/host/monotonic-clock.ts'
import type { Commands } from './commands.ts'
import { memberRows } from './documents.ts'
import type { CellServiceInit } from './init.ts'
import type { CellMachine } from './state/machine.ts'
import { isOutdated } from './members/outdated.ts'
import type { CellStores } from './open.ts'
import { addressees, certifiedName, certifiedRights, hasVote, standing } from './members/membership-queries.ts'
import type { CellMemberRow, CellStatusDocument } from './schemas.ts'
import type { CellService } from './types.ts'
import type { Addressee } from './transport.ts'
import { isPermanentLearner } from './members/voter-limit.ts'

export const READ_TIMEOUT_MS = 5_000

export interface CellAdminInit {
  membership: Pick<CellServiceInit['membership'], 'self' | 'member' | 'genesis'>
  headsOf: CellServiceInit['headsOf']
  machine: CellMachine
  stores: Pick<CellStores, 'log' | 'blocks' | 'state'>
  /** Undefined while this node has no raft id. */
  cell: () => Cell | undefined
  /** @throws {CodedError} if this node is not taking part in its cell */
  running: () => { cell: Cell; commands: Commands }
  /** Whether this node is connected to the peer, or is that peer. */
  reaches: (peerId: string) => boolean
  /** Waits for the chain to do without the member's vote. It rejects only for this node. */
  release: (peerId: string) => Promise<unknown>
  /** As `release`, also for a member that is away. @returns whether the chain can do without the member */
  isSpared: (peerId: string) => Promise<boolean>
}

/** The administrative operations on the cell, as run through this node. */
export class CellAdmin implements Omit<CellService, 'name' | 'start' | 'stop' | 'status' | 'observe'> {
  readonly #init: CellAdminInit

  constructor(init: CellAdminInit) {
    this.#init = init
  }

  async members({ stale = false }: { stale?: boolean } = {}): Promise<CellMemberRow[]> {
    const { cell, membership, running } = this.#init
    if (!stale) await running().cell.read(READ_TIMEOUT_MS)
    return memberRows(cell(), this.#tree, membership.self.peerId, (peerId) => ({
      name: this.#nameOf(peerId),
      mayInvite:
        isGranted(this.#tree, peerId) || certifiedRights(membership.genesis, this.#tree, peerId).includes('issue'),
    }))
  }

  leftBehind(): CellStatusDocument['leftBehind'] {
    const peerIds = [...members(this.#tree)].map(({ peerId }) => peerId).filter((id) => isLeftBehind(this.#tree, id))
    return peerIds.map((peerId) => ({ peerId, name: this.#nameOf(peerId) || peerId }))
  }

  async grant(peerId: string): Promise<void> {
    const { cell, commands } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    if (!this.#members().some((member) => member.peerId === peerId))
      throw new CodedError('E_MEMBER_UNKNOWN', `${this.#nameOf(peerId) || peerId} is not a member of this cell`, {
        hint: 'only a full node that `kairos members` lists can get a right',
      })
    await commands.submit(grantRequest(this.#tree, peerId, this.#init.membership.self.peerId))
  }

  async transfer(to?: string): Promise<{ leader: string }> {
    const { cell } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    const member = to === undefined ? undefined : this.#members().find(({ peerId }) => peerId === to)
    if (to !== undefined && member === undefined) throw unknownMember(to)
    const before = cell.status.leader
    if (cell.status.role !== 'leader') {
      throw new CodedError('E_CELL_NOT_LEADER', 'only the leader hands its leadership over', {
        hint: `run the command on ${this.#nameOf(this.#leaderOf(cell)) || 'the leader'}`,
      })
    }
    if (to !== undefined && isQuarantined(this.#tree, to))
      throw new CodedError('E_MEMBER_QUARANTINED', `${this.#nameOf(to) || to} is in quarantine, so it must not lead`, {
        hint: 'name another voter, or end the quarantine with `kairos member release`',
      })
    if (member !== undefined && isPermanentLearner(this.#tree, member))
      throw new CodedError('E_INVALID_INPUT', `${this.#nameOf(member.peerId) || to} is a learner, so it cannot lead`, {
        hint: 'name a voter; `kairos members` lists them',
      })
    if (member?.id === before || cell.configuration.voters.length === 1) throw nobodyElse()
    await until(() => cell.status.leader !== before || cell.transfer(member?.id), 'no other voter answers')
    await until(() => cell.status.leader !== 0 && cell.status.leader !== before, 'nobody took the leadership over')
    return { leader: this.#leaderOf(cell) }
  }

  async snapshot(): Promise<{ index: number; root: string }> {
    await this.#init.running().cell.snapshot()
    const { index, root } = this.#init.stores.log.snapshot
    return { index, root: index === 0 ? '' : CID.decode(root).toString() }
  }

  async defragment(): Promise<void> {
    const { running, machine, stores } = this.#init
    const { cell } = running()
    if (cell.isSendingSnapshot)
      throw new CodedError('E_CELL_BUSY', 'another member is fetching a snapshot from this node', {
        hint: 'try again when `kairos cell status` shows that the member has caught up',
      })
    // The first call may only join a snapshot that began earlier.
    const { applied } = cell
    if ((await cell.snapshot()) < applied) await cell.snapshot()
    await stores.log.defragment()
    await stores.blocks.defragment(cell.snapshotIndex)
    await machine.renewView()
    await stores.state.defragment(cell.snapshotIndex)
  }

  async remove(peerId: string, reason: string): Promise<void> {
    const { membership, running } = this.#init
    const { cell, commands } = running()
    await cell.read(READ_TIMEOUT_MS)
    const member = memberOf(this.#tree, peerId)
    const isMember = member !== undefined && (member.status !== 'removed' || hasVote(cell.configuration, member.id))
    // The node may not have connected since this one started, and a removal that was interrupted is repeated.
    const isRecorded = [memberOf, certificateOf, revocationOf].some((read) => read(this.#tree, peerId) !== undefined)
    const isKnown = isRecorded || membership.member(peerId) !== undefined
    if (!isKnown) throw unknownMember(peerId)
    const by = membership.self.peerId
    // Remove the voter before revoking it, or a two-node cell loses quorum.
    if (isMember) await this.#removeVoter(peerId, reason)
    await commands.submit({ type: 'certificate-revoke', peerId, by, reason })
  }

  async requireMayLeave(): Promise<void> {
    await this.#init.running().cell.read(READ_TIMEOUT_MS)
    await this.#requireDispensable(this.#init.membership.self.peerId)
  }

  async leave(): Promise<void> {
    await this.#removeVoter(this.#init.membership.self.peerId, 'left')
  }

  async setLabel(peerId: string, key: string, value: string | null): Promise<void> {
    await this.#init.running().commands.submit({ type: 'label-set', peerId, key, value })
  }

  async drain(peerId: string, on: boolean): Promise<void> {
    await this.#init.running().commands.submit({ type: 'member-drain', peerId, on })
  }

  async setSleeps(peerId: string, on: boolean): Promise<void> {
    const { cell, commands } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    const name = this.#nameOf(peerId) || peerId
    const member = this.#members().find((one) => one.peerId === peerId)
    if (member === undefined) throw unknownMember(name)
    if (!on && !sleeps(this.#tree, peerId)) return
    await commands.requireKnown(memberSleeps.type)
    if (on) await this.#requireDispensable(peerId)
    if (on && !(await this.#init.isSpared(peerId)))
      throw new CodedError('E_TIMEOUT', `the chain still needs the signature or the vote of ${name}`, {
        hint: `start ${name}, check that \`kairos chain status\` shows a running chain, and run the command again`,
      })
    await commands.submit(requestOf(memberSleeps, { peerId, on }))
    if (on) await until(() => !hasVote(cell.configuration, member.id), 'the vote was not handed over yet')
  }

  /**
   * Admits a node to the cell.
   *
   * @throws {CodedError} E_NO_QUORUM, E_OUTCOME_UNKNOWN, or a refusal of the state machine
   */
  async admit(peer: PeerId, incarnation: Uint8Array): Promise<{ raftId: number; members: Addressee[] }> {
    const { commands } = this.#init.running()
    // The first member to join gets the founder's id and vote, so the founder must join before anyone else.
    if (this.#members().length === 0)
      throw new CodedError('E_NO_QUORUM', 'the founder of the cell is not its member yet')
    if (generationOf(this.#tree) !== undefined) this.#requireCurrent(peer.toString(), 'the cell was recovered')
    if (this.#members().some(({ peerId }) => isQuarantined(this.#tree, peerId)))
      this.#requireCurrent(peer.toString(), 'a member is in quarantine')
    const version = neededVersion(this.#tree)
    if (get(this.#tree, DIVIDER) !== undefined) this.#requireCurrent(peer.toString(), 'the cell stores keys', version)
    if (version > 0) this.#requireCurrent(peer.toString(), 'the cell stores data in a newer form', version)
    const { raftId = 0 } = await commands.submit({ type: 'member-join', peerId: peer.toString(), incarnation })
    return { raftId, members: this.#members().map(({ id, peerId }) => ({ raftId: id, peerId })) }
  }

  /** Refuses earlier releases, which know nothing of generations, quarantines and keys, and would act on another state. */
  #requireCurrent(peerId: string, reason: string, version = 0): void {
    const heads = this.#init.headsOf(peerId)
    if (heads === undefined) throw new CodedError('E_NO_QUORUM', 'the node has not told its release yet')
    if (isOutdated(heads) || Number(heads['commands']) < version)
      throw new CodedError(
        'E_MEMBER_OUTDATED',
        `${this.#nameOf(peerId) || peerId} needs an upgrade: ${reason}, and an earlier release cannot follow that`,
      )
  }

  get #tree() {
    return this.#init.machine.tree
  }

  #members() {
    return standing(this.#tree)
  }

  #nameOf(peerId: string): string {
    return this.#init.membership.member(peerId)?.name ?? certifiedName(this.#tree, peerId)
  }

  #leaderOf({ status }: Cell): string {
    return memberByRaftId(this.#tree, status.leader)?.peerId ?? ''
  }

  /** @throws {CodedError} E_MEMBER_LAST or E_MEMBER_NEEDED, if the cell cannot go on without the member's vote */
  async #requireDispensable(peerId: string): Promise<void> {
    const isLast = () => {
      const voters = this.#members().filter(({ status }) => status === 'voter')
      return voters.length === 1 && voters[0]?.peerId === peerId
    }
    const joiner = this.#members().find((one) => one.status === 'joining' && !sleeps(this.#tree, one.peerId))?.peerId
    // A member that has just joined is about to get its vote.
    if (joiner !== undefined) await comesTrue(() => !isLast())
    if (isLast()) {
      const name = this.#nameOf(peerId) || peerId
      throw new CodedError('E_MEMBER_LAST', `${name} is the only voter, and a cell needs one that is always on`, {
        hint:
          joiner === undefined
            ? 'first invite a full node (`kairos invite --role full`) and start it, or run `kairos member always-on NAME` for a member that sleeps'
            : `start ${this.#nameOf(joiner) || joiner} if it is stopped, and wait until \`kairos members\` shows it as a voter`,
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
      away = others.filter((one) => !reaches(one.peerId)).map((one) => this.#nameOf(one.peerId) || one.peerId)
      const isNeeded = others.length < voters.length && reaches(peerId)
      return !isNeeded || away.length === 0 || 2 * away.length < others.length
    }
    if (await comesTrue(isSafe)) return
    throw new CodedError(
      'E_MEMBER_NEEDED',
      `the cell would have no quorum without the vote of ${this.#nameOf(peerId) || peerId}, because this node does not reach ${away.join(', ')}`,
      { hint: 'start the voters that are away, or first run `kairos member rm NAME` for one that is lost for good' },
    )
  }

  async #removeVoter(peerId: string, reason: string): Promise<void> {
    const { cell, commands } = this.#init.running()
    await this.#requireDispensable(peerId)
    if (this.#members().length > 1) await this.#init.release(peerId)
    const { raftId } = await commands.submit({ type: 'member-remove', peerId, reason })
    if (await comesTrue(() => raftId === undefined || !hasVote(cell.configuration, raftId))) return
    const name = this.#nameOf(peerId) || peerId
    throw new CodedError('E_TIMEOUT', `the vote was not handed over yet, so ${name} still votes and can connect`, {
      hint: `keep ${name} running, start or remove the voters that do not answer in \`kairos members\`, and run the command again`,
    })
  }
}

async function comesTrue(holds: () => boolean): Promise<boolean> {
  const deadline = performance.now() + READ_TIMEOUT_MS
  while (!holds()) {
    if (performance.now() > deadline) return false
    await new Promise<void>((resolve) => void clock.after(50, resolve))
  }
  return true
}

async function until(holds: () => boolean, otherwise: string): Promise<void> {
  if (!(await comesTrue(holds)))
    throw new CodedError('E_TIMEOUT', otherwise, { hint: '`kairos members` shows which members respond' })
}

function nobodyElse(): CodedError {
  return new CodedError('E_INVALID_INPUT', 'this node is the leader, and no other member can take over', {
    hint: 'name another voter; `kairos members` lists them',
  })
}

function unknownMember(peerId: string): CodedError {
  const hint = '`kairos members` lists them'
  return new CodedError('E_MEMBER_UNKNOWN', `${peerId} is not a member of this cell`, { hint })
}
