import { memberOf, sleeps, type Tree } from '../../../consensus/cell-state/index.ts'
import type { MeshState } from '../../../consensus/chain/index.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { currentMembers, type CellState } from '../cell/index.ts'

/**
 * A member that is `leaving` until this height has not caught up with the chain. Attestations leave such a member out.
 */
const UNTIL_CAUGHT_UP = 2 ** 48 + 1
/** A member has caught up when it lacks at most this many epochs, and can still replay them. */
const LARGEST_LAG = 16
const LOOK_MS = 1_000

export interface NewcomersInit {
  /** The name of the cell, and the peer id of this node. */
  name: string
  self: string
  cell: Pick<CellState, 'tree' | 'submit'>
  chain: { readonly state: MeshState }
  /** The height of the oldest epoch that this node keeps. */
  oldest: () => number
  /** Asks a member for the height of its last epoch. It resolves with undefined if there is no answer. */
  heightOf: (peerId: string) => Promise<number | undefined>
}

/** The peer ids of the members that the cell leaves out of its attestations until they have caught up. */
export function heldBack(tree: Tree): string[] {
  return currentMembers(tree)
    .map(({ peerId }) => peerId)
    .filter((peerId) => memberOf(tree, peerId)?.leaving === UNTIL_CAUGHT_UP)
}

/** The peer ids of the members that the cell leaves out of its attestations, because they are about to lose their vote. */
export function listReleased(tree: Tree, height: number): string[] {
  return currentMembers(tree).flatMap(({ peerId }) => {
    const { leaving = 0 } = memberOf(tree, peerId)!
    return leaving > height && leaving !== UNTIL_CAUGHT_UP ? peerId : []
  })
}

/**
 * Keeps a new member off the chain until it has caught up. Summaries and attestations need a majority of the members on
 * the chain, and a member without the newest epoch can sign neither.
 */
export class Newcomers {
  readonly #init: NewcomersInit
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(init: NewcomersInit) {
    this.#init = init
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  /**
   * The leader must await this before it attests an epoch.
   *
   * @returns whether it has held a member back, which changes what there is to attest
   * @throws {CodedError} if the cell cannot commit
   */
  async holdBack(epoch: number): Promise<boolean> {
    const { cell, self } = this.#init
    const examined = new Set([self, ...this.#onChain])
    for (;;) {
      const { peerId } =
        currentMembers(cell.tree).find(
          (one) =>
            one.status === 'voter' &&
            !examined.has(one.peerId) &&
            (memberOf(cell.tree, one.peerId)?.leaving ?? 0) <= epoch,
        ) ?? {}
      if (peerId === undefined) return false
      examined.add(peerId)
      if (await this.#hasCaughtUp(peerId)) continue
      await cell.submit({ type: 'member-leaving', peerId, until: UNTIL_CAUGHT_UP })
      return true
    }
  }

  /** Whether all of these members that are new to the chain have caught up. */
  async areReady(members: readonly Uint8Array[]): Promise<boolean> {
    const known = [this.#init.self, ...this.#onChain]
    const added = members.map(peerIdOf).filter((peerId) => !known.includes(peerId))
    return (await Promise.all(added.map((peerId) => this.#hasCaughtUp(peerId)))).every(Boolean)
  }

  /** Call it when the members change. Every member watches, because the leader may change. */
  watch(): void {
    if (this.#isStopped || this.#timer !== undefined || heldBack(this.#init.cell.tree).length === 0) return
    this.#timer = setTimeout(() => void this.#admit(), LOOK_MS)
  }

  async #admit(): Promise<void> {
    const { cell, self } = this.#init
    const admit = async (peerId: string): Promise<void> => {
      // If no other member is left, the recovery of the chain needs those that were held back.
      const isReady = heldBack(cell.tree).includes(self)
        ? heldBack(cell.tree).length ===
          currentMembers(cell.tree).filter((one) => !sleeps(cell.tree, one.peerId)).length
        : this.#onChain.includes(self) && (await this.#hasCaughtUp(peerId))
      if (isReady && !this.#isStopped && heldBack(cell.tree).includes(peerId))
        await cell.submit({ type: 'member-leaving', peerId, until: 0 })
    }
    await Promise.allSettled(heldBack(cell.tree).map(admit))
    this.#timer = undefined
    this.watch()
  }

  get #onChain(): string[] {
    const { chain, name } = this.#init
    return chain.state.operators.find(({ cell }) => cell === name)?.members.map(peerIdOf) ?? []
  }

  async #hasCaughtUp(peerId: string): Promise<boolean> {
    const { chain, oldest, heightOf } = this.#init
    const needed = Math.max(chain.state.height - LARGEST_LAG, oldest() - 1, 1)
    return ((await heightOf(peerId)) ?? 0) >= needed
  }
}
