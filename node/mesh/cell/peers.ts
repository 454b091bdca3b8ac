import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { revocationOf } from '../../../consensus/cell-state/index.ts'
import type { CellServiceInit } from './init.ts'
import type { CellMachine } from './machine.ts'
import { addressees, leastId, standing } from './membership-queries.ts'

export interface CellPeersInit extends Pick<CellServiceInit, 'membership'> {
  machine: () => CellMachine
}

/** Tells which peers belong to this cell, and under which Raft ids, according to the agreed state. */
export class CellPeers {
  readonly #init: CellPeersInit
  /** A cache, which is cleared when the membership changes. */
  readonly #leastIds = new Map<string, number>()

  constructor(init: CellPeersInit) {
    this.#init = init
  }

  /** Must be called whenever the membership changes. */
  changed(): void {
    this.#leastIds.clear()
  }

  /** Whether the peer is an admitted full node of this cell. */
  isOfCell(peer: PeerId): boolean {
    const { membership } = this.#init
    const member = membership.member(peer)
    return member?.cell === membership.self.cell && member.role === 'full'
  }

  isRevoked(peer: PeerId): boolean {
    return revocationOf(this.#init.machine().tree, peer.toString()) !== undefined
  }

  /** Returns the lowest Raft id that this peer may use. It is called for every incoming message. */
  leastIdOf(peer: PeerId): number | undefined {
    if (!this.isOfCell(peer)) return undefined
    const peerId = peer.toString()
    const known = this.#leastIds.get(peerId)
    if (known !== undefined) return known
    const { tree, configuration } = this.#init.machine()
    const id = leastId(tree, configuration, peerId)
    this.#leastIds.set(peerId, id)
    return id
  }

  others(): string[] {
    const peerIds = standing(this.#init.machine().tree).map(({ peerId }) => peerId)
    return peerIds.filter((peerId) => peerId !== this.#init.membership.self.peerId)
  }

  byId(): Map<number, PeerId> {
    const { tree, configuration } = this.#init.machine()
    return new Map(addressees(tree, configuration).map(({ id, peerId }) => [id, peerIdFromString(peerId)]))
  }
}
