import { z } from 'zod'
import { query } from '../../../../protocols/query/index.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'

const COUNTERS = ['kairos_api_requests_total', 'kairos_gateway_requests_total']
/** Probes and scrapes come with each replica, so counting them would make the pool grow by itself. */
const MONITORING = ['/metrics', '/healthz', '/readyz']
const ASK_TIMEOUT_MS = 5000
const answer = z.object({ total: z.number().min(0).max(Number.MAX_SAFE_INTEGER) })

/** The requests that this node has answered since its start. */
export async function ownRequests({ metrics }: Pick<NodeContext, 'metrics'>): Promise<number> {
  const counters = await Promise.all(COUNTERS.map(async (name) => metrics.registry.getSingleMetric(name)?.get()))
  return counters
    .flatMap((counter) => counter?.values ?? [])
    .filter(({ labels }) => !MONITORING.includes(String(labels['path'])))
    .reduce((sum, { value }) => sum + value, 0)
}

/** Measures the request rate of this node together with the connected light nodes of its cell. */
export class Rates {
  readonly #node: NodeContext
  #before = new Map<string, { total: number; at: number }>()

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** @returns requests per second since the last call; undefined at the first */
  async measure(signal: AbortSignal): Promise<number | undefined> {
    const { network, membership } = this.#node
    const counts = new Map([[membership.self.peerId, { total: await ownRequests(this.#node), at: performance.now() }]])
    const lights = network.libp2p
      .getPeers()
      .filter((peer) => isOfCell(membership, peer, ['light']) && holds(membership.limitOf(peer), ['content.read']))
    // A node that does not answer is left out.
    await Promise.allSettled(
      lights.map(async (peer) => {
        const rows = query(
          network.libp2p,
          peer,
          { what: 'requests', params: {} },
          { signal, timeoutMs: ASK_TIMEOUT_MS },
        )
        for await (const row of rows) counts.set(peer.toString(), { ...answer.parse(row), at: performance.now() })
      }),
    )
    const before = this.#before
    this.#before = counts
    if (before.size === 0) return undefined
    let rate = 0
    for (const [peerId, { total, at }] of counts) {
      const last = before.get(peerId)
      // A counter that has fallen belongs to a node that has restarted.
      const added = total < (last?.total ?? 0) ? total : total - (last?.total ?? 0)
      if (last !== undefined) rate += (1000 * added) / Math.max(1000, at - last.at)
    }
    return rate
  }
}
