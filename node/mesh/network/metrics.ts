import type { Metrics } from '../../base/telemetry/metrics.ts'
import { lanePortOf } from './lanes/port.ts'
import { REACHABILITIES } from './reach/verdict.ts'
import type { Network } from './types.ts'

export function observeReach(metrics: Metrics, network: Pick<Network, 'reachSummary' | 'libp2p'>): void {
  const states = metrics.gauge('kairos_network_reachability_ratio', '1 for the reachability of this node, else 0', [
    'state',
  ])
  const links = metrics.gauge('kairos_network_links_entries', 'Connected members, by the kind of their link', ['kind'])
  const relays = metrics.gauge('kairos_network_relays_entries', 'Relays at which this node has a reservation')
  const served = metrics.gauge('kairos_network_reservations_entries', 'Members that have a reservation at this node')
  const lanes = metrics.gauge('kairos_network_lanes_entries', 'Open lanes, which carry large transfers of blocks')
  metrics.beforeScrape(() => {
    const summary = network.reachSummary()
    for (const state of REACHABILITIES) states.set({ state }, Number(state === summary.reachability))
    for (const [kind, count] of Object.entries(summary.links)) links.set({ kind }, count)
    relays.set(summary.relays.length)
    served.set(summary.reservations)
    lanes.set(lanePortOf(network.libp2p)?.lanes?.count() ?? 0)
  })
}
