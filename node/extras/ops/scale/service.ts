import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ScaleConfig } from './config.ts'
import { Demand, recommendedReplicas, STEP_MS } from './demand.ts'
import { ownRequests, Rates } from './rates.ts'

const MEASURE_EVERY_MS = 15_000

export function create(node: NodeContext, { requests_per_node: perNode, on_collapse }: ScaleConfig): RunningFeature {
  const answers = {
    async *requests() {
      yield { total: await ownRequests(node) }
    },
  }
  if (perNode === undefined) return { answers }
  const { clock, metrics, pool } = node
  const [demand, rates] = [new Demand(node.store('scale')), new Rates(node)]
  const replicas = (): number =>
    recommendedReplicas(demand.peak(clock.now()), perNode, pool.global().collapsed ? on_collapse : 0)
  const gauge = metrics.gauge('kairos_scale_recommended_replicas', 'Light nodes that the expected requests need')
  metrics.beforeScrape(() => gauge.set(replicas()))
  return {
    answers,
    start: () => demand.load(),
    // If the store has failed, the node is stopping for that reason already.
    stop: () => demand.save(clock.now()).catch(() => undefined),
    tasks: [
      {
        name: 'count requests',
        everyMs: MEASURE_EVERY_MS,
        async run(signal) {
          const rate = await rates.measure(signal)
          if (rate !== undefined) demand.observe(clock.now(), rate)
        },
      },
      {
        name: 'forecast requests',
        everyMs: STEP_MS,
        idleWithinMs: 60_000,
        async run(_signal, slice) {
          await demand.save(clock.now())
          await demand.forecast(clock.now(), slice)
        },
      },
    ],
    status: () => [
      {
        label: 'scale',
        text: `${replicas()} recommended for ${demand.peak(clock.now()).toFixed(1)} requests a second`,
      },
    ],
  }
}
