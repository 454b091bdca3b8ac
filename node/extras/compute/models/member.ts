import type { RunningFeature } from '../../../base/host/feature.ts'
import { bad, good, type Finding } from '../../../base/host/findings.ts'
import { memoryLimit } from '../../../base/host/memory.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ModelsConfig } from './config.ts'
import type { Disk } from './disk.ts'
import type { Message } from './engines/engine.ts'
import { checkRunnable, Installed } from './engines/installed.ts'
import { Servers } from './engines/servers.ts'
import { Pool } from './pool.ts'
import type { Registry } from './registry.ts'
import type { Job, MemberState } from './schemas.ts'

/** This node as a place where models run. */
export class Member {
  readonly installed: Installed
  readonly pool: Pool
  readonly #servers: Servers
  readonly #registry: Registry

  constructor({ paths, clock, log, metrics }: NodeContext, config: ModelsConfig, registry: Registry, disk: Disk) {
    const crashes = metrics.counter(
      'kairos_models_crashes_total',
      'Engines that ended unasked, or failed to load a model',
    )
    const loaded = metrics.gauge('kairos_models_loaded_bytes', 'Size of the models that this node has loaded')
    const waiting = metrics.gauge('kairos_models_waiting_entries', 'Requests that wait for a model on this node')
    this.#registry = registry
    this.#servers = new Servers(config, clock.now)
    this.installed = new Installed(paths.root, config)
    this.pool = new Pool({
      memoryBytes: config.memory_bytes ?? Math.floor(memoryLimit() / 2),
      idleMs: config.idle_s * 1000,
      copy: (model, signal) => disk.copy(model, signal),
      start: (model, directory, signal) => this.installed.start(model, directory, signal),
      onCrash({ name }, reason) {
        crashes.inc()
        log.forComponent('kairos:models').warn('an engine has crashed', { model: name, reason })
      },
    })
    metrics.beforeScrape(() => {
      loaded.set(this.pool.list().reduce((sum, model) => sum + model.bytes, 0))
      waiting.set(this.pool.list().reduce((sum, model) => sum + model.waiting, 0))
    })
  }

  async state(): Promise<MemberState> {
    const served = await this.#servers.models()
    return { formats: this.installed.formats(), freeBytes: this.pool.freeBytes, loaded: this.pool.list(), served }
  }

  /** @param cid - null for the model of a configured server */
  async *run(name: string, cid: string | null, job: Job, signal: AbortSignal): AsyncIterable<Message> {
    if (cid === null) return yield* this.#servers.run(name, job, signal)
    const model = { name, cid, manifest: await this.#registry.manifest(cid, signal) }
    checkRunnable(model, job.type)
    yield* this.pool.run(model, job, signal)
  }

  readonly status: NonNullable<RunningFeature['status']> = () => {
    const [known, loaded] = [this.#registry.catalog.names(), this.pool.list().filter(({ state }) => state === 'loaded')]
    return known.length === 0
      ? []
      : [{ label: 'models', text: `${known.length} in the cell, ${loaded.length} loaded here` }]
  }

  readonly checks = async (): Promise<Finding[]> => {
    await this.#servers.models()
    const findings = this.pool
      .failing()
      .map(({ name, reason }) =>
        bad(
          'models',
          `the engine of ${name} keeps crashing: ${reason}`,
          'Check the free memory, and update the engine.',
        ),
      )
    for (const [name, problem] of this.#servers.problems)
      findings.push(bad('models', problem, `Start the ${name} server, or correct models.${name.toLowerCase()}_url.`))
    const engines = [...this.installed.formats(), ...this.#servers.all.map(({ name }) => name)]
    const message = engines.length === 0 ? 'this node has no engine' : `this node can run: ${engines.join(', ')}`
    return findings.length > 0 ? findings : [good('models', message)]
  }
}
