import { quarantines, requestOf, seats } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasStopLease } from '../maintenance/index.ts'
import { quarantineEnd, quarantineSet } from './commands.ts'
import { Damping } from './damping.ts'

/** When this node's own link fails, its connections break within this time of each other. */
const OWN_FAULT_MS = 30_000
/** The end of a quarantine is moved only if a flap adds more than this. */
const MIN_EXTENSION_MS = 1000

type Node = Pick<NodeContext, 'cell' | 'cellState' | 'clock' | 'membership'>

/** Counts the flaps that this node sees. On the leader, it also begins and ends quarantines. */
export class QuarantineController {
  readonly damping: Damping
  readonly #node: Node
  readonly #cell: NonNullable<Node['cellState']>

  constructor(node: Node, halfLifeMs: number) {
    this.#node = node
    this.#cell = node.cellState!
    this.damping = new Damping(halfLifeMs)
  }

  lost(peerId: string): void {
    const now = performance.now()
    if (!this.#members().includes(peerId)) return
    if (!this.#node.cell!.status.hasQuorum) this.damping.retractSince(now - OWN_FAULT_MS)
    else if (!hasStopLease(this.#cell.tree, peerId, this.#node.clock.now()))
      this.damping.flapped(peerId, now, this.leftMs(peerId))
  }

  /** How long the member's quarantine still lasts; 0 if it has none. */
  leftMs(peerId: string): number {
    return Math.max(0, (quarantines.get(this.#cell.tree, peerId)?.until ?? 0) - this.#node.clock.now())
  }

  /** The members with too many points. If they are more than a third of the cell, this node may be the one at fault. */
  flapping(): { peerIds: string[]; isSuspicious: boolean } {
    const members = this.#members()
    const peerIds = members.filter((peerId) => this.damping.isFlapping(peerId, performance.now()))
    return { peerIds, isSuspicious: 3 * peerIds.length > members.length }
  }

  async look(): Promise<void> {
    if (!this.#cell.isLeader) return
    if (this.leftMs(this.#node.membership.self.peerId) > 0) return this.#handOver()
    const members = this.#members()
    for (const peerId of quarantines.keys(this.#cell.tree).toArray()) {
      const leftMs = this.leftMs(peerId)
      if (leftMs === 0 || !members.includes(peerId)) await this.#agree(requestOf(quarantineEnd, { peerId }))
      else if (this.damping.returnsInMs(peerId, performance.now()) > leftMs + MIN_EXTENSION_MS) await this.#set(peerId)
    }
    const { peerIds, isSuspicious } = this.flapping()
    for (const peerId of isSuspicious ? [] : peerIds) if (this.leftMs(peerId) === 0) await this.#set(peerId)
  }

  #set(peerId: string): Promise<void> {
    return this.#agree(requestOf(quarantineSet, { peerId, forMs: this.damping.returnsInMs(peerId, performance.now()) }))
  }

  /** `doctor` explains why a member that flaps is not in quarantine, so this refusal is no failure of the task. */
  async #agree(request: ReturnType<typeof requestOf>): Promise<void> {
    await this.#cell.submit(request).catch((error: unknown) => {
      if (codeOf(error) !== 'E_QUARANTINE_FULL') throw error
    })
  }

  /** A member in quarantine may still win an election, because it may be the only one that can. It then hands over. */
  async #handOver(): Promise<void> {
    const rows = await this.#node.cell!.members({ stale: true })
    const [heir] = rows
      .filter(({ peerId, counts, isActive }) => counts === 'voter' && isActive === true && this.leftMs(peerId) === 0)
      .sort((a, b) => (a.behind ?? 0) - (b.behind ?? 0))
    if (heir !== undefined) await this.#node.cell!.transfer(heir.peerId)
  }

  /** A member that sleeps may come and go as it likes. */
  #members(): string[] {
    return seats(this.#cell.tree).flatMap(({ peerId, sleeps }) => (sleeps ? [] : peerId))
  }
}
