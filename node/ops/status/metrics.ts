import type { Verdict } from '../../../protocols/shared/verdict.ts'
import { ERRORS } from '../../base/host/errors.ts'
import type { Operations } from '../../base/host/node-context.ts'
import type { StatusDocument } from './schemas.ts'
import type { Metrics } from '../../base/telemetry/metrics.ts'

/** What an operator's dashboard shows of a node, read from its status at each scrape. */
export function observeNode(metrics: Metrics, operations: Pick<Operations, 'status'>): void {
  const gauges: [MetricGauge, (status: StatusDocument) => number | undefined][] = [
    [metrics.gauge('kairos_node_ready_ratio', '1 when ready, else 0'), (s) => Number(s.ready)],
    [metrics.gauge('kairos_node_uptime_seconds', 'Time since start'), (s) => s.uptimeSeconds],
    [metrics.gauge('kairos_peers_connected_count', 'Connected peers'), (s) => s.peers.connected],
    [metrics.gauge('kairos_peers_known_count', 'Known members'), (s) => s.peers.known],
    [
      metrics.gauge('kairos_coherence_magnitude_ratio', '|T|² of the sensor of this node'),
      (s) => s.coherence?.magnitudeSquared,
    ],
    [metrics.gauge('kairos_coherence_collapsed_ratio', '1 when phase-locked'), (s) => toNumber(s.coherence?.collapsed)],
    [
      metrics.gauge('kairos_global_magnitude_ratio', '|T|² of all sensors, unsigned'),
      (s) => known(s)?.magnitudeSquared,
    ],
    [
      metrics.gauge('kairos_global_collapsed_ratio', '1 when the sensors are locked, unsigned'),
      (s) => toNumber(known(s)?.collapsed),
    ],
    [
      metrics.gauge('kairos_global_unknown_ratio', '1 when this node is cut off'),
      (s) => toNumber(s.global ? s.global.isUnknown === true : undefined),
    ],
    [metrics.gauge('kairos_global_reporting_ratio', 'Weight with fresh reports'), (s) => s.global?.weightReporting],
    [metrics.gauge('kairos_global_agreeing_ratio', 'Weight that agrees'), (s) => s.global?.weightAgreeing],
  ]
  const own = metrics.gauge('kairos_t_sync_ratio', 'T_sync of this node, by its source', ['source'])
  const global = metrics.gauge('kairos_t_global_ratio', 'The signed T_global of the mesh, by its source', ['source'])
  const locked = metrics.gauge('kairos_t_global_locked_ratio', '1 when the signed T_global is locked, by its source', [
    'source',
  ])
  metrics.beforeScrape(async () => {
    const status = await operations.status()
    const { tSync, tGlobal } = status
    for (const one of [own, global, locked]) one.reset()
    if (tSync) own.set({ source: tSync.source }, tSync.value)
    if (tGlobal) global.set({ source: tGlobal.source }, tGlobal.value)
    if (tGlobal) locked.set({ source: tGlobal.source }, Number(tGlobal.isLocked))
    for (const [gauge, read] of gauges) {
      const value = read(status)
      if (value === undefined) gauge.remove()
      else gauge.set(value)
    }
  })
}

/** Counts gossip messages by what became of them: a refusal has a code, and is counted. */
export function gossipCounter(metrics: Metrics): (topic: string, verdict: Verdict) => void {
  const labels = ['verdict', 'code'] as const
  const total = metrics.counter('kairos_gossip_messages_total', 'Gossip messages received, by verdict and code', labels)
  return (_topic, verdict) => {
    const code = verdict.kind === 'accept' ? '' : verdict.code in ERRORS ? verdict.code : 'other'
    total.inc({ verdict: verdict.kind, code })
  }
}

type MetricGauge = ReturnType<Metrics['gauge']>

/** A value that does not exist, or that a node which is cut off cannot know, has no sample. */
const known = ({ global }: StatusDocument): StatusDocument['global'] => (global?.isUnknown ? null : global)

const toNumber = (flag: boolean | undefined) => (flag === undefined ? undefined : Number(flag))
