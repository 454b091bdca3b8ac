import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { warning, type Finding, withSubject } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Disturbance } from '../../phase/index.ts'
import type { SignalComparison, SignalSettings, WatchRow } from '../routes.ts'
import { showCommand } from '../text.ts'
import { Follower, type Listener, type Rest } from './follower.ts'
import { Publisher } from './publish.ts'
import { SignalView, type SensorSignals } from './view.ts'

/** A watcher that falls this far behind is cut off, because it must not miss a change unawares. */
const MAX_UNREAD_ROWS = 1000
const FIRST_NEWS_MS = 3000
/** A disturbance in an older backlog is nothing to act on. */
const MAX_DISTURBANCE_AGE_MS = 60_000
/** The time of a sample is mesh time unless it lies this far from now, as in a recording. */
const LIVE_WITHIN_MS = 3_600_000

/** Passes the lock and the beats of signals on to watchers, brokers and the event stream, and runs the oscillators. */
export class Acting {
  readonly view: SignalView
  readonly #node: NodeContext
  readonly #listensUntil = performance.now() + FIRST_NEWS_MS
  readonly #followers = new Map<string, Follower>()
  readonly #rest: Rest = { until: -Infinity }
  readonly #publishers = new Map<string, Publisher>()

  constructor(node: NodeContext, signals: SensorSignals) {
    this.#node = node
    this.view = new SignalView(node, signals, (name) => this.touch(name))
    node.history.onLock(({ signal, collapsed, sampleTime, skipped }) => {
      const isLive = sampleTime !== null && Math.abs(sampleTime - node.meshTime.now()) < LIVE_WITHIN_MS
      this.#followers.get(signal ?? '')?.change(collapsed, isLive ? sampleTime : undefined, skipped)
    })
    const locked = node.metrics.gauge('kairos_oscillator_locked_ratio', '1 if an oscillator is phase-locked', [
      'signal',
    ])
    node.metrics.beforeScrape(() => {
      locked.reset()
      for (const [signal, { isLocked }] of this.view.oscillators.own) locked.set({ signal }, Number(isLocked))
    })
  }

  /** Starts what a signal of this node does besides measuring. @returns a function that ends it */
  async attach(settings: SignalSettings, isNew: boolean): Promise<() => void> {
    const { name, oscillator = false, publish, onlyLocked = false } = settings
    const { events, coherence, membership } = this.#node
    if (oscillator) this.view.oscillators.add(settings, isNew)
    const onRow = ({ type, ...row }: WatchRow): void =>
      events.publish(type, type === 'lock' ? { ...row, chain: coherence.feed?.name === name } : row)
    const ends = [
      this.#listen(name, { wantsBeats: oscillator || publish !== undefined, wantsDisturbances: true, onRow }),
    ]
    if (publish !== undefined) {
      const publisher = new Publisher(publish, () => this.#followers.get(name)!.state, onlyLocked)
      ends.push(this.#listen(name, publisher), await publisher.connect(membership.self.peerId, name))
      this.#publishers.set(name, publisher)
    }
    return () => {
      this.view.oscillators.own.delete(name)
      this.#publishers.delete(name)
      for (const end of ends) end()
    }
  }

  /** A slot or a value of this signal has arrived. */
  touch(name: string): void {
    this.#followers.get(name)?.touch()
  }

  /** The quick Emissary of this node's sensor has found a disturbance. */
  disturb(name: string, disturbance: Disturbance): void {
    if (this.#node.meshTime.now() - disturbance.timeMs < MAX_DISTURBANCE_AGE_MS)
      this.#followers.get(name)?.disturb(disturbance)
  }

  /** Is called once a second, because nothing announces a stall. */
  tick(): void {
    this.view.oscillators.forget()
    for (const follower of this.#followers.values()) follower.touch()
    for (const publisher of this.#publishers.values()) publisher.refresh()
  }

  stop(): void {
    this.view.oscillators.stop()
    for (const follower of this.#followers.values()) follower.stop()
  }

  compare(name: string, reference?: string): SignalComparison | undefined {
    const [comparison, publisher] = [this.view.compare(name, reference), this.#publishers.get(name)]
    if (comparison === undefined || publisher === undefined) return comparison
    return { ...comparison, publish: { url: publisher.url, problem: publisher.problem ?? null } }
  }

  /** A node that has only just started, or has just been asked for signals, may not have heard the sites yet. */
  async hearsOf(name: string, signal: AbortSignal): Promise<boolean> {
    const isKnown = (): boolean => this.#node.coherence.feed?.name === name || this.view.names().includes(name)
    while (!isKnown() && performance.now() < this.#listensUntil) await sleep(100, signal)
    return isKnown()
  }

  /** Yields the present state, and then each change. */
  async *watch(
    name: string,
    { beats = false, onlyLocked = false, disturbances = false },
    signal: AbortSignal,
  ): AsyncGenerator<WatchRow> {
    const unread: WatchRow[] = []
    let wake = (): void => undefined
    let isCutOff = false
    const onRow = (row: WatchRow): void => {
      // Late beats would mislead, so they do not pile up.
      if (row.type === 'beat' && unread.at(-1)?.type === 'beat') unread.pop()
      if (unread.length < MAX_UNREAD_ROWS) unread.push(row)
      else isCutOff = true
      wake()
    }
    const leave = this.#listen(name, { wantsBeats: beats, onlyLocked, wantsDisturbances: disturbances, onRow })
    signal.addEventListener('abort', () => wake(), { once: true })
    try {
      unread.push(this.#followers.get(name)!.state)
      while (!signal.aborted) {
        if (isCutOff) throw new CodedError('E_SIGNAL_WATCHER', `this watcher fell ${MAX_UNREAD_ROWS} changes behind`)
        if (unread.length > 0) yield unread.shift()!
        else await new Promise<void>((resolve) => (wake = resolve))
      }
    } finally {
      leave()
    }
  }

  findings(): Finding[] {
    const brokers = [...this.#publishers].flatMap(([name, { problem }]) =>
      problem === undefined
        ? []
        : withSubject(warning(`signal ${name}`, problem, 'check the broker that --publish names'), {
            kind: 'signal',
            name,
          }),
    )
    const rhythms = [...this.view.oscillators.own.keys()].flatMap((name) => {
      const apart = this.view.compare(name)!.sites.filter((site) => site.isOscillator && site.state === 'different')
      const message = `another rhythm at ${apart.map((site) => site.name).join(', ')}`
      const remedy = `run \`${showCommand(name)}\`, and use the same --rhythm everywhere`
      return apart.length === 0
        ? []
        : withSubject(warning(`signal ${name}`, message, remedy), { kind: 'signal', name, isOfCell: true })
    })
    return [...brokers, ...rhythms]
  }

  #listen(name: string, listener: Listener): () => void {
    const follower = this.#followers.get(name) ?? this.#follow(name)
    follower.listeners.add(listener)
    follower.touch()
    return () => {
      if (!follower.listeners.delete(listener) || follower.listeners.size > 0) return
      follower.stop()
      this.#followers.delete(name)
    }
  }

  #follow(name: string): Follower {
    const { meshTime, history } = this.#node
    const source = this.view.sourceOf(name)
    const follower = new Follower(name, source, meshTime.now, this.#rest, source.isLocked() ?? history.isLocked())
    this.#followers.set(name, follower)
    return follower
  }
}
