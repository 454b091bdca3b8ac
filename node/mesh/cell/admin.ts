import { CID } from 'multiformats/cid'
import type { PeerId } from '@libp2p/interface'
import type { Cell } from '../../../consensus/raft/index.ts'
import {
  isLeftBehind,
  isQuarantined,
  memberByRaftId,
  memberGrantMore,
  members,
  neededVersion,
  requestOf,
  rosterEntry,
} from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { MIN_COMMAND_VERSION } from './command-versions.ts'
import type { Commands } from './commands.ts'
import { memberRows } from './documents.ts'
import type { CellServiceInit } from './init.ts'
import type { CellMachine } from './state/machine.ts'
import type { CellStores } from './open.ts'
import { certifiedName, originOf, currentMembers, unknownMember } from './members/membership-queries.ts'
import { MAX_GONE, nodeLabels, nodeLabelSet } from './members/node-labels.ts'
import { listOwnRoster } from './members/own-roster.ts'
import type { Removals } from './members/removal.ts'
import type { CellMemberRow, CellStatusDocument } from './schemas.ts'
import type { CellService } from './types.ts'
import type { Addressee } from './transport.ts'
import { isPermanentLearner } from './members/voter-limit.ts'
import { READ_TIMEOUT_MS, until, waitForJoiner } from './members/waiting.ts'

export interface CellAdminInit {
  membership: Pick<CellServiceInit['membership'], 'self' | 'member' | 'genesis'>
  headsOf: CellServiceInit['headsOf']
  machine: CellMachine
  stores: Pick<CellStores, 'log' | 'blocks' | 'state'>
  /** Undefined while this node has no raft id. */
  cell: () => Cell | undefined
  /** @throws {CodedError} if this node is not taking part in its cell */
  running: () => { cell: Cell; commands: Commands }
}

/** The administrative operations on the cell, as run through this node. */
export class CellAdmin implements Omit<
  CellService,
  'name' | 'start' | 'stop' | 'status' | 'stateRoot' | 'observe' | 'generations' | 'requireRoster' | keyof Removals
> {
  readonly #init: CellAdminInit

  constructor(init: CellAdminInit) {
    this.#init = init
  }

  async members({ stale = false }: { stale?: boolean } = {}): Promise<CellMemberRow[]> {
    const { cell, membership, running } = this.#init
    if (!stale) await running().cell.read(READ_TIMEOUT_MS)
    return memberRows(cell(), this.#tree, membership.self.peerId, (peerId) => ({
      name: this.#nameOf(peerId),
      mayInvite: rosterEntry(this.#tree, originOf(membership), peerId)?.rights.includes('issue') === true,
    }))
  }

  leftBehind(): CellStatusDocument['leftBehind'] {
    const peerIds = [...members(this.#tree)].map(({ peerId }) => peerId).filter((id) => isLeftBehind(this.#tree, id))
    return peerIds.map((peerId) => ({ peerId, name: this.#nameOf(peerId) || peerId }))
  }

  async grant(peerId: string): Promise<void> {
    const { cell, commands } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    await waitForJoiner(() => this.#tree, peerId)
    if (!this.#members().some((member) => member.peerId === peerId)) throw this.#notFullNode(peerId, 'get a right')
    await commands.submit(requestOf(memberGrantMore, { peerId, by: this.#init.membership.self.peerId }))
  }

  async transfer(to?: string): Promise<{ leader: string }> {
    const { cell } = this.#init.running()
    await cell.read(READ_TIMEOUT_MS)
    const member = to === undefined ? undefined : this.#members().find(({ peerId }) => peerId === to)
    if (to !== undefined && member === undefined) throw unknownMember(to)
    const before = cell.status.leader
    if (cell.status.role !== 'leader') {
      throw new CodedError('E_CELL_NOT_LEADER', 'only the leader can transfer the leadership', {
        hint: `run the command on ${this.#nameOf(this.#leaderOf(cell)) || 'the leader'}`,
      })
    }
    if (to !== undefined && isQuarantined(this.#tree, to))
      throw new CodedError('E_MEMBER_QUARANTINED', `${this.#nameOf(to) || to} is in quarantine, so it must not lead`, {
        hint: `name another voter, or end the quarantine with ${kairos('member release')}`,
      })
    if (member !== undefined && isPermanentLearner(this.#tree, member))
      throw new CodedError('E_INVALID_INPUT', `${this.#nameOf(member.peerId) || to} is a learner, so it cannot lead`, {
        hint: `name a voter; ${kairos('members')} lists them`,
      })
    if (cell.configuration.voters.length === 1) throw nobodyElse()
    if (member?.id === before)
      throw new CodedError('E_INVALID_INPUT', `${this.#nameOf(member.peerId) || to} is the leader already`, {
        hint: `name another voter; ${kairos('members')} lists them`,
      })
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
        hint: `try again when ${kairos('cell status')} shows that the member has caught up`,
      })
    // The first call may only join a snapshot that began earlier.
    const { applied } = cell
    if ((await cell.snapshot()) < applied) await cell.snapshot()
    await stores.log.defragment()
    await stores.blocks.defragment(cell.snapshotIndex)
    await machine.renewView()
    await stores.state.defragment(cell.snapshotIndex)
  }

  async setLabel(peerId: string, key: string, value: string | null): Promise<void> {
    const { commands } = this.#init.running()
    const others = listOwnRoster({ membership: this.#init.membership, cellState: { tree: this.#tree } })
    if (others.some((one) => one.peerId === peerId && one.role !== 'full')) {
      const present = new Set(others.map((one) => one.peerId))
      const gone = nodeLabels.keys(this.#tree).filter((one) => !present.has(one))
      return void (await commands.submit(
        requestOf(nodeLabelSet, { peerId, key, value, gone: gone.take(MAX_GONE).toArray() }),
      ))
    }
    await waitForJoiner(() => this.#tree, peerId)
    try {
      await commands.submit({ type: 'label-set', peerId, key, value })
    } catch (error) {
      if (codeOf(error) !== 'E_MEMBER_UNKNOWN') throw error
      throw new CodedError('E_MEMBER_UNKNOWN', `${this.#nameOf(peerId) || peerId} is not a member of this cell`, {
        hint: 'a node gets its labels from its own cell, and a new node is listed once it has run',
      })
    }
  }

  async drain(peerId: string, on: boolean): Promise<void> {
    const { commands } = this.#init.running()
    await waitForJoiner(() => this.#tree, peerId)
    await commands.submit({ type: 'member-drain', peerId, on })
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
      throw new CodedError('E_NO_QUORUM', 'the founder has not become a member of the cell yet')
    this.#requireVersion(peer.toString())
    const { raftId = 0 } = await commands.submit({ type: 'member-join', peerId: peer.toString(), incarnation })
    return { raftId, members: this.#members().map(({ id, peerId }) => ({ raftId: id, peerId })) }
  }

  /** A node would halt at the first command that it does not know, or misread the state. */
  #requireVersion(peerId: string): void {
    const version = neededVersion(this.#tree)
    if (version <= MIN_COMMAND_VERSION) return
    const heads = this.#init.headsOf(peerId)
    if (heads === undefined) throw new CodedError('E_NO_QUORUM', 'the node has not reported its release yet')
    if (Number(heads['commands']) >= version) return
    const name = this.#nameOf(peerId) || peerId
    throw new CodedError('E_MEMBER_OUTDATED', `${name} needs an upgrade, because the cell stores data in a newer form`)
  }

  get #tree() {
    return this.#init.machine.tree
  }

  #notFullNode(peerId: string, purpose: string): CodedError {
    return new CodedError('E_MEMBER_UNKNOWN', `${this.#nameOf(peerId) || peerId} is not a member of this cell`, {
      hint: `only a full node that ${kairos('members')} lists can ${purpose}; a new node is listed once it has run`,
    })
  }

  #members() {
    return currentMembers(this.#tree)
  }

  #nameOf(peerId: string): string {
    return this.#init.membership.member(peerId)?.name ?? certifiedName(this.#tree, peerId)
  }

  #leaderOf({ status }: Cell): string {
    return memberByRaftId(this.#tree, status.leader)?.peerId ?? ''
  }
}

function nobodyElse(): CodedError {
  return new CodedError('E_INVALID_INPUT', 'this node is the leader, and no other member can take over', {
    hint: `name another voter; ${kairos('members')} lists them`,
  })
}
