import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Configuration } from '../../../../wasm/raft/types.ts'
import { isFellow } from '../../membership/index.ts'
import type { CellServiceInit } from '../init.ts'
import type { CellMachine } from '../state/machine.ts'
import { addressees, desiredMembers, leastId, currentMembers } from './membership-queries.ts'

export interface CellPeersInit extends Pick<CellServiceInit, 'membership'> {
  machine: () => CellMachine
}

/** Tells which peers belong to this cell, and under which Raft ids, according to the agreed state. */
export class CellPeers {
  readonly #init: CellPeersInit
  /** Caches, which are cleared when the membership changes. */
  readonly #leastIds = new Map<string, number>()
  #others: string[] | undefined
  #desired: { configuration: Configuration | undefined; members: ReturnType<typeof desiredMembers> } | undefined

  constructor(init: CellPeersInit) {
    this.#init = init
  }

  /** Must be called whenever the membership changes. */
  changed(): void {
    this.#leastIds.clear()
    this.#others = this.#desired = undefined
  }

  /** Whether the peer is an admitted full node of this cell. */
  isOfCell(peer: PeerId): boolean {
    const { membership } = this.#init
    return isFellow(membership.self, membership.member(peer))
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
    return (this.#others ??= currentMembers(this.#init.machine().tree)
      .map(({ peerId }) => peerId)
      .filter((peerId) => peerId !== this.#init.membership.self.peerId))
  }

  /** The members that Raft's configuration should have. The leader asks at every tick. */
  desired(configuration: Configuration | undefined): ReturnType<typeof desiredMembers> {
    if (this.#desired === undefined || this.#desired.configuration !== configuration)
      this.#desired = { configuration, members: desiredMembers(this.#init.machine().tree, configuration) }
    return this.#desired.members
  }

  byId(): Map<number, PeerId> {
    const { tree, configuration } = this.#init.machine()
    return new Map(addressees(tree, configuration).map(({ id, peerId }) => [id, peerIdFromString(peerId)]))
  }
}
