import type { NodeContext } from '../../../base/host/node-context.ts'
import { rosterOf } from '../../../mesh/cell/index.ts'
import type { JobStore, Entry } from './job-store.ts'
import { offers } from './commands.ts'
import { probe } from './peers.ts'
import type { Candidate, Need } from './placement.ts'

/** A node that has not answered for this long loses its jobs. */
const LOST_AFTER_MS = 5000

export function needOf({ terms, parsed, retries, node }: Entry): Need {
  return { terms, memoryBytes: parsed.memoryBytes, avoid: retries > 0 ? node : undefined }
}

/** The members of the cell as candidates for jobs, and which of them answer. */
export class Roster {
  readonly #node: NodeContext
  readonly #jobStore: JobStore
  readonly #silentSince = new Map<string, number>()
  readonly #probing = new Set<string>()

  constructor(node: NodeContext, jobStore: JobStore) {
    this.#node = node
    this.#jobStore = jobStore
  }

  candidates(): Candidate[] {
    const { cellState, network, membership } = this.#node
    const { tree } = cellState!
    const connected = new Set([membership.self.peerId, ...network.libp2p.getPeers().map(String)])
    const assigned = this.#jobStore.open().filter(({ isAssigned }) => isAssigned)
    return rosterOf(tree).map(({ peerId, labels, draining, isQuarantined }) => {
      const own = assigned.filter(({ node }) => node === peerId)
      const idle = own.filter(({ terms }) => terms.isIdle).length
      const isAway = !connected.has(peerId) || this.isLost(peerId)
      return {
        peerId,
        labels,
        offer: offers.get(tree, peerId),
        absence: isAway ? 'it does not answer' : isQuarantined ? 'it is in quarantine' : draining && 'it is draining',
        ordinary: own.length - idle,
        idle,
      }
    })
  }

  isLost(peerId: string): boolean {
    return performance.now() - (this.#silentSince.get(peerId) ?? Infinity) >= LOST_AFTER_MS
  }

  /** Asks every member whether it is there. A paused or cut-off node may still look connected. */
  probeAll(signal: AbortSignal): void {
    for (const { peerId } of this.candidates()) {
      if (peerId === this.#node.membership.self.peerId || this.#probing.has(peerId)) continue
      const askedAt = performance.now()
      this.#probing.add(peerId)
      void probe(this.#node, peerId, signal)
        .then(
          () => this.#silentSince.delete(peerId),
          () => this.#silentSince.has(peerId) || this.#silentSince.set(peerId, askedAt),
        )
        .finally(() => this.#probing.delete(peerId))
    }
  }

  /** What was observed is out of date once the probing has stopped. */
  forget(): void {
    this.#silentSince.clear()
  }

  nameOf(peerId: string): string {
    const { membership } = this.#node
    return peerId === membership.self.peerId ? membership.self.name : (membership.member(peerId)?.name ?? peerId)
  }
}
