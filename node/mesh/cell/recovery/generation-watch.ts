import { peerIdFromString } from '@libp2p/peer-id'
import { rosterEntry } from '../../../../consensus/cell-state/index.ts'
import { RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { CellServiceInit } from '../init.ts'
import type { CellMachine } from '../state/machine.ts'
import { originOf } from '../members/membership-queries.ts'
import type { CellPeers } from '../members/peers.ts'
import { generationHeads, readRival, successorOf, type RecordedCell, type Rival } from '../members/succession.ts'
import { noteSuperseded } from './superseded.ts'

const OVERRULED = 'overruled-generations'
const MAX_OVERRULED = 16
/** The commands that go on during a pause, because they keep the cell and the chain running, shut a thief out, or let a member join. */
const UPKEEP =
  /^(certificate|member|roster|checkpoint|epoch|space|time|name-secret|secret|token-stolen|token-revoke|policy|folder-change|name-unpublish|share-confirm|voter|state)\b/

export interface GenerationWatchInit extends CellServiceInit {
  machine: () => CellMachine
  peers: CellPeers
  /** The peer id of the leader that this node follows. */
  leader: () => string | undefined
}

/** A connected full node of this cell that runs another generation. */
export interface RivalNode extends Rival {
  readonly peerId: string
  readonly name: string
  /** Whether this node's operator has chosen this node's history over that one. */
  readonly isOverruled: boolean
  readonly pausesWrites: boolean
}

/** Watches for other generations of this cell (adr/0002-a-new-generation.md). It never chooses between them. */
export class GenerationWatch {
  readonly #init: GenerationWatchInit
  /** Undefined until the chain has been opened: before that, nobody knows whether there are other operators. */
  #operators: readonly RecordedCell[] | undefined
  #isSuperseded = false
  /** The peers whose last status named another generation. Every command looks at them, and usually there are none. */
  readonly #suspects = new Set<string>()
  #overruled: string[] = []
  #told = ''

  constructor(init: GenerationWatchInit) {
    this.#init = init
  }

  async load(): Promise<void> {
    const bytes = await this.#init.store.get(OVERRULED)
    this.#overruled = bytes === undefined ? [] : Buffer.from(bytes).toString().split(',')
  }

  /** Call this with the chain's state at the start and after each epoch. */
  recorded(operators: readonly RecordedCell[]): void {
    const isFirst = this.#operators === undefined
    this.#operators = operators
    for (const peer of isFirst ? this.#init.libp2p.getPeers() : []) this.heard(peer.toString())
    this.changed()
  }

  /** Call this with each status of a peer. */
  heard(peerId: string): void {
    if (this.#readRival(peerId) !== undefined) this.#suspects.add(peerId)
    if (this.#suspects.size > 0) this.changed()
  }

  /** Call this when the leader changes. */
  changed(): void {
    this.#obeyChain()
    const rivals = this.list().map(({ peerId }) => peerId)
    const news = rivals.length === 0 ? '' : `${this.#hasLeader} ${rivals.join()}`
    if (news !== this.#told && news !== '') this.#init.refreshStatus()
    this.#told = news
  }

  /** A node that has no state yet belongs to no generation. */
  heads(): Record<string, string> {
    const { tree, applied } = this.#init.machine()
    return applied === 0 ? {} : generationHeads(tree, this.#hasLeader)
  }

  list(): RivalNode[] {
    const { membership, machine } = this.#init
    return [...this.#suspects].flatMap((peerId) => {
      const rival = this.#readRival(peerId)
      if (rival === undefined) {
        this.#suspects.delete(peerId)
        return []
      }
      const { status = 'active' } = rosterEntry(machine().tree, originOf(membership), peerId) ?? {}
      const isOverruled = this.#overruled.includes(rival.id)
      // With other operators their vote decides, so that one stolen node cannot pause its cell.
      const counts = this.#operators?.length === 1 && status === 'active' && !membership.isUnchecked(peerId)
      const pausesWrites = counts && rival.hasLeader && this.#hasLeader && !isOverruled
      return { ...rival, peerId, name: membership.member(peerId)!.name, isOverruled, pausesWrites }
    })
  }

  /** Records that the operator keeps this node's history, whatever the generations that are connected now do. */
  async overrule(): Promise<void> {
    const ids = [...new Set([...this.#overruled, ...this.list().map(({ id }) => id)])].slice(-MAX_OVERRULED)
    await this.#init.store.put(OVERRULED, Buffer.from(ids.join()))
    this.#overruled = ids
  }

  /** @throws {CodedError} E_CELL_SPLIT if a command of this type has to wait for a person's choice */
  requireWritable(type: string): void {
    const rival =
      this.#suspects.size === 0 || UPKEEP.test(type) ? undefined : this.list().find((one) => one.pausesWrites)
    if (rival !== undefined)
      throw new CodedError(
        'E_CELL_SPLIT',
        `writes are paused, because ${rival.name} runs another history of this cell`,
        {
          hint: suggest`run ${RECOVER}, which shows both histories and how to keep one`,
        },
      )
  }

  #readRival(peerId: string): Rival | undefined {
    const { machine, peers, headsOf } = this.#init
    const { tree, applied } = machine()
    return applied > 0 && peers.isOfCell(peerIdFromString(peerId)) ? readRival(headsOf(peerId), tree) : undefined
  }

  /** A member without a vote starts no election, so it remembers a leader that has gone, or runs another generation. */
  get #hasLeader(): boolean {
    const { leader, membership, libp2p } = this.#init
    const peerId = leader()
    if (peerId === undefined) return false
    if (peerId === membership.self.peerId) return true
    return libp2p.getConnections(peerIdFromString(peerId)).length > 0 && this.#readRival(peerId) === undefined
  }

  /** Stops this node, durably, when the chain names another generation. */
  #obeyChain(): void {
    const { machine, membership, directory, leader, onSuperseded, onFatal } = this.#init
    const [{ tree, applied }, operators, { cell, peerId }] = [machine(), this.#operators, membership.self]
    if (operators === undefined || applied === 0 || this.#isSuperseded) return
    const successor = successorOf({ cell, tree, operators, isLeader: leader() === peerId })
    if (successor === undefined) return
    this.#isSuperseded = true
    this.#init.log.forComponent('kairos:cell').error('the cell has a later generation: stopping', { ...successor })
    noteSuperseded(directory, successor).then(onSuperseded, onFatal)
  }
}
