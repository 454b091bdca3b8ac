import { peerIdFromString } from '@libp2p/peer-id'
import { rosterEntry } from '../../../../consensus/cell-state/index.ts'
import type { CellServiceInit } from '../init.ts'
import type { CellMachine } from '../state/machine.ts'
import { originOf } from '../members/membership-queries.ts'
import type { CellPeers } from '../members/peers.ts'
import { successorOf, type RecordedCell } from '../members/succession.ts'
import { noteSuperseded } from './superseded.ts'

export interface GenerationWatchInit extends CellServiceInit {
  machine: () => CellMachine
  peers: CellPeers
}

/** Stops this node, durably, when it learns that its cell was recovered without it. */
export class GenerationWatch {
  readonly #init: GenerationWatchInit
  /** Undefined until the chain has been opened: before that, nobody knows whether there are other operators. */
  #operators: readonly RecordedCell[] | undefined
  #isSuperseded = false

  constructor(init: GenerationWatchInit) {
    this.#init = init
  }

  /** Call this with the chain's state at the start and after each epoch. */
  recorded(operators: readonly RecordedCell[]): void {
    const isFirst = this.#operators === undefined
    this.#operators = operators
    this.#judge(isFirst ? this.#init.libp2p.getPeers().map(String) : [])
  }

  /** Call this with each status of a peer. */
  heard(peerId: string): void {
    this.#judge([peerId])
  }

  #judge(peerIds: readonly string[]): void {
    const { machine, peers, membership, headsOf, directory, onSuperseded, onFatal } = this.#init
    const [{ tree, applied }, operators] = [machine(), this.#operators]
    // A node that has no state yet belongs to no generation.
    if (operators === undefined || applied === 0 || this.#isSuperseded) return
    const witnesses = peerIds
      .filter((peerId) => peers.isOfCell(peerIdFromString(peerId)) && !membership.isUnchecked(peerId))
      .filter((peerId) => (rosterEntry(tree, originOf(membership), peerId)?.status ?? 'active') === 'active')
      .map((peerId) => ({ name: membership.member(peerId)?.name ?? peerId, heads: headsOf(peerId) }))
    const successor = successorOf({ cell: membership.self.cell, tree, operators, peers: witnesses })
    if (successor === undefined) return
    this.#isSuperseded = true
    this.#init.log.forComponent('kairos:cell').error('the cell has a later generation: stopping', { ...successor })
    noteSuperseded(directory, successor).then(onSuperseded, onFatal)
  }
}
