import type { loadCommands } from '../../mesh/cell/command-table.ts'
import type { NodeCell } from '../../mesh/cell/service.ts'
import type { NodeChain } from '../../mesh/chain/service.ts'
import type { Paths } from '../../base/config/paths.ts'
import { applyPower, LOW_POWER_TICK_MS } from '../../base/config/power.ts'
import type { Config } from '../../base/config/schema.ts'
import type { PinService } from '../../files/pins/open.ts'
import type { Content } from '../../files/content/index.ts'
import { EventLog, firstCursor } from '../../base/host/events.ts'
import { FeatureHost } from '../../base/host/feature-host.ts'
import { Lifecycle } from '../../base/host/lifecycle.ts'
import { Scheduler } from '../../base/host/scheduler.ts'
import { machineTime, type WallClock } from '../../base/host/wall-clock.ts'
import { pinCounters } from '../../files/pins/metrics.ts'
import type { AskPassphrase } from '../../base/sealing/node-key.ts'
import type { Log, NodeLog } from '../../base/telemetry/log.ts'
import { createMetrics, type Metrics } from '../../base/telemetry/metrics.ts'
import { allFeatures, declaredList, declaredTable } from '../../base/host/catalog.ts'

export interface NodeInit {
  paths: Paths
  config: Config
  log: NodeLog
  /** Returns the time of day in Unix milliseconds. The default is the machine's clock. Timers are not affected. */
  now?: () => number
  /** Returns the passphrase of the node key. It is called only if the key is sealed with one. */
  passphrase?: AskPassphrase
}

/** Services that an earlier service calls back. Each is undefined until it has started. */
interface LateServices {
  clock?: WallClock
  cell?: NodeCell
  chain?: NodeChain
  content?: Content
  pins?: PinService
}

/** What exists before any service starts, and what every step of the start shares. */
export class Runtime {
  readonly paths: Paths
  readonly config: Config
  /** The agreed commands of all features. */
  readonly commands: Awaited<ReturnType<typeof loadCommands>>
  readonly log: NodeLog
  readonly main: Log
  readonly systemTime: () => number
  readonly events: EventLog
  readonly scheduler: Scheduler
  readonly features: FeatureHost
  readonly metrics: Metrics
  readonly pinCounts: ReturnType<typeof pinCounters>
  readonly late: LateServices = {}
  readonly life = new Lifecycle((service, error) => {
    this.main.error('a service did not stop cleanly', { service, error })
  })
  /** Resolves when all services run. */
  readonly started = Promise.withResolvers<void>()
  readonly #stopped = Promise.withResolvers<void>()
  #hasFailed = false

  constructor({ paths, config, log, now = machineTime }: NodeInit, commands: Runtime['commands']) {
    this.commands = commands
    const isLowPower = config.power === 'low'
    this.metrics = createMetrics({ isLowPower })
    this.pinCounts = pinCounters(this.metrics)
    this.paths = paths
    this.config = applyPower(config)
    this.log = log
    this.main = log.forComponent('kairos:node')
    this.systemTime = now
    this.events = new EventLog(firstCursor(now()), {
      now: () => this.late.clock?.now() ?? now(),
      types: declaredList('events'),
      rights: declaredTable('eventRights'),
    })
    this.scheduler = new Scheduler(this.main, { tickMs: isLowPower ? LOW_POWER_TICK_MS : undefined, gridMs: 1000 })
    this.features = new FeatureHost(allFeatures(), this.life)
    // A caller may ignore `stopped`, so its rejection must not count as unhandled.
    this.stopped.catch(() => undefined)
  }

  get stopped(): Promise<void> {
    return this.#stopped.promise
  }

  async stop(failure?: unknown): Promise<void> {
    await this.life.stop(failure)
    if (this.life.failure === undefined) this.#stopped.resolve()
    else this.#stopped.reject(this.life.failure)
  }

  /** Stops the node because its storage failed. */
  readonly fatal = (error: unknown): void => {
    // After the first failure every pending write fails too. Only the first one is reported.
    if (this.#hasFailed) return
    if (this.life.isLateWrite(error)) return this.main.warn('a write was refused after its store had closed', { error })
    this.#hasFailed = true
    this.main.error('the store failed: stopping, nothing more is acknowledged', { error })
    this.events.publish('node', { state: 'failed' })
    void this.stop(error)
  }
}
