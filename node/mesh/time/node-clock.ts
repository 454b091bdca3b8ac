import { machineTime, type WallClock } from '../../base/host/wall-clock.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import { ticker, type Scheduled, type Task } from '../../base/host/task.ts'
import { StoredDeadlines } from './deadlines.ts'
import type { UnconfirmedSpan } from './unconfirmed-spans.ts'
import { GuardedClock, TOLERATED_AHEAD_MS, type GuardedClockInit } from './guarded-clock.ts'

const KEY = 'trusted'
const SPANS_KEY = 'doubts'
/** A crash makes the downtime look longer by at most this much. */
const SAVE_EVERY_MS = 3_600_000

/** @param toleratedMs - a recorded time that is no further ahead than this is left alone */
type ResetStep = (toleratedMs: number) => Promise<string | undefined>

/** The guarded clock of a node. It remembers the last trusted time and its unconfirmed spans from one run to the next. */
export class NodeClock extends GuardedClock implements WallClock {
  readonly deadlines: StoredDeadlines
  readonly #store: Sublevel
  readonly #resetSteps: ResetStep[] = []
  readonly #listeners: (() => void)[] = []
  readonly #task: Task
  #remembered = { second: 0, saved: Promise.resolve() }

  private constructor(store: Sublevel, init: Omit<GuardedClockInit, 'monotonic'>, host: Scheduled) {
    super({ ...init, monotonic: () => performance.now(), onChange: () => queueMicrotask(() => this.#changed()) })
    this.#store = store
    this.deadlines = new StoredDeadlines(store, this)
    // A database that cannot be written stops the node by itself.
    const tend = (): void => void Promise.allSettled([this.save(), this.deadlines.forgetPassed()])
    this.#task = ticker(host, 'save the time', SAVE_EVERY_MS, tend)
    this.#task.start()
  }

  static async open(
    store: Sublevel,
    maxJumpMs: number,
    system = machineTime,
    host: Scheduled = {},
  ): Promise<NodeClock> {
    const textOf = async (key: string): Promise<string> => Buffer.from((await store.get(key)) ?? []).toString()
    const stored = Number(await textOf(KEY))
    const unconfirmedSpans = JSON.parse((await textOf(SPANS_KEY)) || '[]') as UnconfirmedSpan[]
    const trustedMs = stored > 0 ? stored : undefined
    const clock = new NodeClock(store, { trustedMs, unconfirmedSpans, maxJumpMs, system }, host)
    if (unconfirmedSpans.length > 0) await clock.deadlines.open()
    await clock.save({ sync: stored === 0 })
    return clock
  }

  async save({ sync = true } = {}): Promise<void> {
    const rows: [string, unknown][] = [[KEY, this.trustedMs]]
    if (this.unconfirmedSpans.all.length > 0) rows.push([SPANS_KEY, this.unconfirmedSpans.all])
    const writes = rows.map(([key, value]) => ({
      type: 'put' as const,
      key,
      value: Buffer.from(JSON.stringify(value)),
    }))
    await this.#store.batch(writes, { sync })
  }

  /** Makes sure that the next run knows that the present second has come. It writes at most once in each second. */
  remember(): Promise<void> {
    const second = Math.floor(this.trustedMs / 1000)
    if (second !== this.#remembered.second)
      this.#remembered = { second, saved: this.save({ sync: false }).catch(() => undefined) }
    return this.#remembered.saved
  }

  /** @param listener - is called when an unconfirmed span has begun or ended */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  #changed(): void {
    void this.save().catch(() => undefined)
    for (const listener of this.#listeners) listener()
  }

  async close(): Promise<void> {
    void this.#task.stop()
    this.#listeners.length = 0
    await this.save({ sync: false }).catch(() => undefined)
  }

  /** @param step - takes a future time out of one store; it says what it did, or returns undefined if there was none */
  onReset(step: ResetStep): void {
    this.#resetSteps.push(step)
  }

  /** Takes the machine's clock as right, and takes later times out of every store. @returns what was done */
  async reset(): Promise<string[]> {
    this.trust()
    await this.save()
    const done: (string | undefined)[] = []
    const failures: unknown[] = []
    // A store that cannot go back now does not keep the others from it.
    for (const step of this.#resetSteps)
      done.push(await step(TOLERATED_AHEAD_MS).catch((error: unknown) => void failures.push(error)))
    if (failures.length > 0) throw failures[0]
    return done.filter((text) => text !== undefined)
  }
}

declare module '../../base/host/node-context.ts' {
  interface EarlyContext {
    /** The time of day, for whatever is recorded or expires. */
    clock: NodeClock
  }
}
