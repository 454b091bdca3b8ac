import type { Role } from '../../../protocols/admission/types.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { ignore } from '../../../protocols/shared/verdict.ts'
import type { Handler } from '../http/serve.ts'
import { inStartOrder } from './catalog.ts'
import type { DhtNamespace, TopicSpec } from './network-hooks.ts'
import type { CreateFeature, Feature, RunningFeature } from './feature.ts'
import { Lifecycle } from './lifecycle.ts'
import type { EarlyContext, NodeContext } from './node-context.ts'
import { hasAgreedState, onAgreedState, type OnDemand } from './on-demand.ts'
import { createRewindNotice } from './rewind.ts'
import type { ScheduledTasks } from './scheduler.ts'

/** Applies until a topic's feature has started. It is generous, so that no honest author is penalised meanwhile. */
const BUDGET_BEFORE_START = { ratePerSecond: 1000, burst: 1000 }

/** Loads and starts the features of one node, and connects them to the network and to each other. */
export class FeatureHost {
  /** The features that have started, in their start order. */
  readonly running: RunningFeature<unknown>[] = []
  readonly #features: readonly Feature[]
  readonly #life: Lifecycle
  readonly #services = new Map<string, unknown>()
  readonly #serving = new Map<string, RunningFeature<unknown>>()
  readonly #topics = new Map<string, TopicSpec>()
  /** The functions that start the features which are loaded on demand, by name. */
  readonly #loaders = new Map<string, () => Promise<RunningFeature<unknown> | undefined>>()
  #role: Role | undefined

  constructor(features: readonly Feature[], life: Lifecycle) {
    this.#features = inStartOrder(features)
    this.#life = life
  }

  /** The namespaces of all features, whatever the role: a DHT server stores records that it does not use itself. */
  async dhtNamespaces(): Promise<Record<string, DhtNamespace>> {
    const declared = this.#features.flatMap(({ dht = {} }) => Object.entries(dht))
    return Object.fromEntries(await Promise.all(declared.map(async ([name, load]) => [name, await load()] as const)))
  }

  /** The network needs its topics before features start. A topic ignores messages until its feature has started. */
  gossipTopics(role: Role, meshId: string, cell: string): TopicSpec[] {
    const running = this.#features.filter((feature) => runsIn(feature, role))
    const topics = running.flatMap((feature) => [
      ...(feature.gossip?.(meshId, cell) ?? []).map((topic) => ({ feature, topic, isManual: false })),
      ...(feature.manualGossip?.(meshId, cell) ?? []).map((topic) => ({ feature, topic, isManual: true })),
    ])
    return topics.map(({ feature, topic, isManual }) => {
      const isPatient = (): boolean => this.#topics.get(topic)?.isPatient === true
      const budget = (): TopicSpec['budget'] => this.#topics.get(topic)?.budget ?? BUDGET_BEFORE_START
      return {
        topic,
        budget: {
          get ratePerSecond() {
            return budget().ratePerSecond
          },
          get burst() {
            return budget().burst
          },
        },
        validate: (message) => {
          const spec = this.#topics.get(topic)
          if (spec !== undefined) return spec.validate(message)
          // A feature that fails to start reports the cause to its first caller.
          this.wake(feature).catch(() => undefined)
          return ignore('E_GOSSIP_TOPIC')
        },
        ...(feature.onDemand?.hasDormantGossip && { beforeJoin: () => this.wake(feature) }),
        ...(isManual && { isManual }),
        get isPatient() {
          return isPatient()
        },
        deliver: (message) => this.#topics.get(topic)?.deliver(message),
      }
    })
  }

  async startEarly(node: EarlyContext): Promise<void> {
    for (const feature of this.#features) await this.#start(feature, feature.early, node, this.#life)
  }

  async start(node: NodeContext): Promise<void> {
    for (const feature of this.#features) {
      if (feature.onDemand === undefined) await this.#start(feature, feature.service, node, this.#life)
      else if (runsIn(feature, node.membership.self.role)) await this.#prepare(feature, feature.onDemand, node)
    }
  }

  /** Starts a feature that is loaded on demand, unless it runs. @returns undefined for any other feature */
  async wake({ name }: Feature): Promise<RunningFeature<unknown> | undefined> {
    return this.#loaders.get(name)?.()
  }

  /** Starts the feature that answers a query, if it is loaded on demand. */
  async wakeForQuery(topic: string): Promise<void> {
    const feature = this.#features.find(({ queries = {} }) => Object.hasOwn(queries, topic))
    if (feature !== undefined) await this.wake(feature)
  }

  /** Returns the handlers of a feature with `routePaths`. There are none if this node's role does not run it. */
  async serveRoutes({ name, routes }: Feature): Promise<readonly Handler[]> {
    return (await this.#serving.get(name)?.serveRoutes!((await routes?.()) as never)) ?? []
  }

  /** See `NodeContext.load`. */
  async load<Provided>(feature: Feature<Provided>): Promise<Provided> {
    await this.wake(feature)
    return this.use(feature)
  }

  /** See `NodeContext.ifRunning`. */
  ifRunning<Provided>({ name }: Feature<Provided>): Provided | undefined {
    return this.#services.get(name) as Provided | undefined
  }

  /** See `NodeContext.use`. */
  use<Provided>({ name }: Feature<Provided>): Provided {
    if (this.#services.has(name)) return this.#services.get(name) as Provided
    const feature = this.#features.find((one) => one.name === name)
    if (feature === undefined || (feature.service ?? feature.early) === undefined)
      throw new CodedError('E_NOT_IN_ROLE', `this node was built without ${name}`)
    if (this.#role !== undefined && !runsIn(feature, this.#role))
      throw new CodedError('E_NOT_IN_ROLE', `a ${this.#role} node does not run ${name}`, {
        hint: `ask a node whose role is ${feature.roles?.join(' or ')}`,
      })
    throw new RangeError(`the feature ${name} provides no service, or the feature that uses it lacks it in its needs`)
  }

  /** The feature has its own lifecycle, so that it stops in its place in the order and a late failure affects only it. */
  async #prepare(feature: Feature, onDemand: OnDemand, node: NodeContext): Promise<void> {
    const { name } = feature
    const log = node.log.forComponent('kairos:node')
    const life = new Lifecycle((service, error) => log.error('a service did not stop cleanly', { service, error }))
    let started: Promise<RunningFeature<unknown> | undefined> | undefined
    const load = () => {
      unsubscribe()
      return (started ??= this.#start(feature, feature.service, node, life))
    }
    const loadUnasked = (): void => {
      load().catch((error: unknown) => log.error('a feature did not start', { feature: name, error }))
    }
    const unsubscribe = onAgreedState(onDemand, node, loadUnasked)
    const timer = onDemand.afterMs === undefined ? undefined : setTimeout(loadUnasked, onDemand.afterMs).unref()
    const stop = async (): Promise<void> => {
      unsubscribe()
      clearTimeout(timer)
      await life.stop()
      await started?.catch(() => undefined)
    }
    this.#loaders.set(name, load)
    await this.#life.start(name, () => ({ name, start: async () => undefined, stop }))
    await this.#life.create(name, async () => {
      if (hasAgreedState(onDemand, node) || (await onDemand.isNeeded?.(node, Reflect.get(node.config, name))))
        await load()
    })
  }

  async #start<Context extends EarlyContext>(
    feature: Feature,
    load: (() => Promise<{ create: CreateFeature<Context> }>) | undefined,
    node: Context,
    life: Lifecycle,
  ): Promise<RunningFeature<unknown> | undefined> {
    const { name } = feature
    this.#role = node.membership.self.role
    if (load === undefined || !runsIn(feature, this.#role)) return undefined
    const running = await life.create(name, async () => {
      const created = await (await load()).create(node, Reflect.get(node.config, name))
      checkDeclared(feature, created, node.membership.meshId, node.membership.self.cell)
      return created
    })
    if (running.provides !== undefined) this.#services.set(name, running.provides)
    if (running.onRewind !== undefined)
      await life.start(`${name} rewind`, () => createRewindNotice(name, running, node))
    let tasks: ScheduledTasks | undefined
    let isStopped = false
    await life.start(name, () => ({
      name,
      start: async () => {
        await running.start?.()
        // A storage failure can stop the node during `start`. Nothing would stop tasks that began after that.
        if (isStopped) return
        for (const spec of running.gossip ?? []) this.#topics.set(spec.topic, spec)
        tasks = node.scheduler.schedule(running.tasks ?? [])
      },
      stop: async () => {
        isStopped = true
        for (const { topic } of running.gossip ?? []) this.#topics.delete(topic)
        await tasks?.stop()
        await running.stop?.()
      },
    }))
    this.running.push(running)
    if (running.serveRoutes !== undefined) this.#serving.set(name, running)
    return running
  }
}

function runsIn({ roles }: Feature, role: Role): boolean {
  return roles?.includes(role) ?? true
}

/** A handler for a topic that is not declared would never be called, so the node refuses to start with one. */
function checkDeclared(
  feature: Feature,
  { gossip = [], answers = {} }: RunningFeature<unknown>,
  meshId: string,
  cell: string,
): void {
  const topics = [...(feature.gossip?.(meshId, cell) ?? []), ...(feature.manualGossip?.(meshId, cell) ?? [])]
  const declared = [...topics, ...Object.keys(feature.queries ?? {})]
  const handled = [...gossip.map(({ topic }) => topic), ...Object.keys(answers)]
  const missing = handled.find((topic) => !declared.includes(topic))
  if (missing !== undefined) throw new RangeError(`the topic ${missing} is not declared in its feature.ts`)
}
