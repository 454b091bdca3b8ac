import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { agentRecords } from './records.ts'
import type { Router } from './router.ts'
import { settingsOf } from './settings.ts'

const RECORDS = featureMapKeys('agents')
/** Every member publishes these events by itself, so an agent gets only those of its owner. */
const MESH_WIDE = ['cell', 'epoch', 'equivocation', 'motion', 'coherence', 'collapse', 'peer.revoked']
const MAX_IN_FLIGHT = 1024
const TIMEOUT_MS = 5000

/** Brings the events of this node to the owners of the agents that listen for them. */
export class EventRelay {
  readonly #node: Pick<NodeContext, 'events' | 'membership' | 'cellState'>
  readonly #router: Router
  /** By the type of event. */
  #owners: Map<string, Set<string>> | undefined
  #inFlight = 0

  constructor(node: Pick<NodeContext, 'events' | 'membership' | 'cellState'>, router: Router) {
    this.#node = node
    this.#router = router
  }

  onChange(keys?: readonly string[]): void {
    if (keys?.some((key) => key.startsWith(RECORDS)) ?? true) this.#owners = undefined
  }

  async run(signal: AbortSignal): Promise<void> {
    const { peerId: self, name } = this.#node.membership.self
    for await (const { type, time, data } of this.#node.events.watch(undefined, signal))
      for (const owner of (this.#owners ??= this.#listeners()).get(type) ?? []) {
        if (owner !== self && (MESH_WIDE.includes(type) || this.#inFlight >= MAX_IN_FLIGHT)) continue
        this.#inFlight += 1
        void this.#router
          .call(owner, { op: 'event', event: { type, time, data, node: name } }, AbortSignal.timeout(TIMEOUT_MS))
          .catch(() => undefined)
          .then(() => (this.#inFlight -= 1))
      }
  }

  #listeners(): Map<string, Set<string>> {
    const owners = new Map<string, Set<string>>()
    for (const [, agent] of agentRecords.entries(this.#node.cellState!.tree))
      for (const type of settingsOf(agent).on ?? []) owners.set(type, (owners.get(type) ?? new Set()).add(agent.owner))
    return owners
  }
}
