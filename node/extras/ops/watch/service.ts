import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { channels } from '../channels/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { PeriodicTask } from '../../../base/host/scheduler.ts'
import type { WatchConfig } from './config.ts'
import { changeHandlers, readHandlers } from './handlers.ts'
import { Notifier } from './notifier.ts'
import type { Alerts } from './types.ts'
import { Watcher } from './watcher.ts'

const LOOK_MS = 2000
/** The looks are the largest part of an idle node's work, so they are rarer unless facts fire after a short time. */
const MAX_LOOK_MS = 4000
const MAX_EXAMINE_MS = 30_000
const MAX_SAMPLE_MS = 10_000

export function create(node: NodeContext, config: WatchConfig): RunningFeature<Alerts> {
  const watcher = new Watcher(node, config)
  const stopped = new AbortController()
  let isOpen = false
  registerMetrics(node, watcher)
  return {
    provides: watcher,
    async start() {
      await watcher.open()
      isOpen = true
      void countBans(node, watcher, stopped.signal)
    },
    async stop() {
      stopped.abort()
      if (isOpen) await watcher.save(true)
      isOpen = false
    },
    tasks: tasksOf(node, config, watcher),
    handlers: [...readHandlers(node, watcher), ...changeHandlers(node, watcher)],
    answers: {
      async *alerts() {
        yield* watcher.alerts()
      },
    },
    status() {
      const firing = watcher.alerts().filter(({ state }) => state === 'firing').length
      return firing === 0 ? [] : [{ label: 'alerts', text: `${firing} firing; see ${kairos('alerts', '')}` }]
    },
    checks: () => checkRouting(node, watcher),
  }
}

function tasksOf(node: NodeContext, config: WatchConfig, watcher: Watcher): PeriodicTask[] {
  const [forMs, stepMs] = [config.for_s * 1000, config.step_s * 1000]
  const examineMs = Math.min(MAX_EXAMINE_MS, Math.max(1000, forMs / 2))
  // The notifiers are tasks of their own, because the cell's may wait for a quorum while the node's tells that it is lost.
  const notifiers = (['node', 'cell'] as const).map((scope) => {
    const notifier = new Notifier(node, watcher, scope, forMs)
    return { name: `send ${scope} alerts`, everyMs: LOOK_MS / 2, delayMs: LOOK_MS / 2, run: () => notifier.run() }
  })
  return [
    { name: 'look for alerts', everyMs: forMs < 10 * MAX_LOOK_MS ? LOOK_MS : MAX_LOOK_MS, run: () => watcher.look() },
    { name: 'run the doctor', everyMs: examineMs, delayMs: examineMs, run: () => watcher.examine() },
    { name: 'sample the node', everyMs: Math.min(MAX_SAMPLE_MS, stepMs / 2), run: () => watcher.readings.sampleNode() },
    { name: 'sample the disk', everyMs: stepMs / 2, run: () => watcher.readings.sampleDisk() },
    {
      name: 'forecast the disk',
      everyMs: Math.max(stepMs, 10_000),
      delayMs: LOOK_MS,
      idleWithinMs: 600_000,
      run: () => watcher.forecastDisks(),
    },
    ...notifiers,
  ]
}

async function countBans({ events }: NodeContext, { readings }: Watcher, signal: AbortSignal): Promise<void> {
  for await (const { type } of events.watch(undefined, signal)) if (type === 'peer.banned') readings.bans += 1
}

async function checkRouting(node: NodeContext, { settings }: Watcher): Promise<Finding[]> {
  const to = settings.to.all().get('all') ?? []
  if (to.length === 0) return []
  const service = await node.load(channels)
  const missing = to.filter((name) => !service.has(name))
  if (missing.length === 0) return [good('alerts', `go to ${to.join(', ')}`)]
  return [
    warning(
      'alerts',
      `go to channels that do not exist: ${missing.join(', ')}`,
      suggest`add them with ${command('channel add', ['NAME'], { if: 'chosen' })}, or name others with ${command('alert to', ['CHANNEL'], { if: 'chosen' })}`,
    ),
  ]
}

function registerMetrics({ metrics }: NodeContext, watcher: Watcher): void {
  const active = metrics.gauge('kairos_alert_active_ratio', '1 for each current alert', ['id', 'severity', 'state'])
  const changes = metrics.counter('kairos_alert_changes_total', 'Changes of alerts', ['change'])
  const series = metrics.gauge('kairos_watched_series_entries', 'Series whose means this node keeps')
  watcher.onChange = ({ change }) => changes.inc({ change })
  metrics.beforeScrape(() => {
    active.reset()
    for (const { id, severity, state, isSilenced } of watcher.alerts())
      active.set({ id, severity, state: isSilenced ? 'silenced' : state }, 1)
    series.set(watcher.series.rows().length)
  })
}
