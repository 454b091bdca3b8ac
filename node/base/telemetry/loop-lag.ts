import { monitorEventLoopDelay, type ELDHistogram } from 'node:perf_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import { Gauge, type Registry } from 'prom-client'

const RESOLUTION_MS = 10
/** Sampling ends when nobody has scraped for this long. */
const UNSCRAPED_MS = 600_000

const STATISTICS: Record<string, [help: string, read: (delays: ELDHistogram) => number]> = {
  min: ['The least', ({ min }) => min],
  max: ['The greatest', ({ max }) => max],
  mean: ['The mean', ({ mean }) => mean],
  stddev: ['The standard deviation of the', ({ stddev }) => stddev],
  p50: ['The median', (delays) => delays.percentile(50)],
  p90: ['The 90th percentile of the', (delays) => delays.percentile(90)],
  p99: ['The 99th percentile of the', (delays) => delays.percentile(99)],
}

/**
 * Replaces prom-client's statistics of the event loop's lag. Sampling wakes the process every 10 ms, so these sample only
 * while the node is being scraped.
 *
 * @returns the function to call before each scrape
 */
export function sampleLagWhileScraped(registry: Registry): () => Promise<void> {
  const gauges = Object.entries(STATISTICS).map(([statistic, [help, read]]) => {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`
    registry.removeSingleMetric(name)
    return { read, gauge: new Gauge({ name, help: `${help} delay of the event loop`, registers: [registry] }) }
  })
  const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS })
  let timer: NodeJS.Timeout | undefined
  return async () => {
    clearTimeout(timer)
    timer = setTimeout(() => delays.disable(), UNSCRAPED_MS).unref()
    if (delays.enable()) {
      delays.reset()
      await delay(3 * RESOLUTION_MS)
    }
    if (delays.count === 0) return
    for (const { gauge, read } of gauges) gauge.set(read(delays) / 1e9)
    delays.reset()
  }
}
