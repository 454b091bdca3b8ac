import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { setLongTimeout } from '../../../protocols/shared/pause.ts'
import type { PeriodicTask, Scheduler, TaskState } from './scheduler.ts'

/** The pause doubles with each further failure, up to this factor and this time. */
const MAX_BACKOFF_FACTOR = 8
const MAX_BACKOFF_MS = 300_000
/** A task is overdue when it has not succeeded for three of its pauses, and for at least five minutes. */
const OVERDUE_PAUSES = 3
const MIN_OVERDUE_MS = 300_000

export interface Scheduled {
  /** Lists the tasks in `kairos tasks` and aligns their pauses. A browser and unit tests have none. */
  scheduler?: Scheduler | undefined
}

/** The one kind of background loop. Its runs never overlap, and a run that fails is tried again with backoff. */
export class Task {
  readonly spec: PeriodicTask
  readonly #scheduler: Scheduler | undefined
  /** 0 if the task keeps its own pace. */
  readonly #tickMs: number
  /** Present from `start` until `stop`. */
  #life: AbortController | undefined
  /** Present while a run is scheduled. */
  #cancel: (() => void) | undefined
  #running: Promise<void> | undefined
  #isRunning = false
  /** Present while a run waits for an idle node. */
  #waiting: AbortController | undefined
  /** The pause that `wake` asked for during the present run. */
  #wokenMs: number | undefined
  #last: TaskState['last']
  #runs = 0
  #failures = 0
  #nextAt = 0
  #succeededAt = 0

  constructor(spec: PeriodicTask, scheduler?: Scheduler) {
    this.spec = spec
    this.#scheduler = scheduler
    this.#tickMs = spec.isPunctual === true ? 0 : (scheduler?.options.tickMs ?? 0)
  }

  start(delayMs = this.spec.delayMs ?? 0): void {
    this.#life = new AbortController()
    this.#scheduler?.tasks.add(this)
    this.#succeededAt = this.#now() + delayMs
    this.#runAfter(delayMs)
  }

  /** Aborts a run that is in progress, and waits for it. */
  async stop(): Promise<void> {
    this.#life?.abort(new Error('the node is stopping'))
    this.#life = undefined
    this.#scheduler?.tasks.delete(this)
    this.#cancel?.()
    this.#waiting?.abort()
    await this.#running
  }

  /** Brings the next run to this time from now, or from the end of the present run, which may have missed a change. */
  wake(afterMs = 0): void {
    if (this.#isRunning) this.#wokenMs = afterMs
    else if (this.#cancel === undefined || afterMs > 0 || this.#nextAt > this.#now()) this.#runAfter(afterMs)
  }

  /** Ends a rest that `isNeeded` began. Unlike `wake`, it never hurries a task that is at work. */
  resume(afterMs = this.spec.everyMs): void {
    if (this.#cancel === undefined && !this.#isRunning) this.#runAfter(afterMs)
  }

  /** Runs the task at once, without waiting for an idle node. If a run is under way, it waits for that run instead. */
  async runNow(): Promise<void> {
    this.#waiting?.abort()
    this.#run(0)
    await this.#running
  }

  get state(): TaskState {
    const { name, idleWithinMs, isNeeded } = this.spec
    const everyMs = Math.max(this.spec.everyMs, this.#tickMs)
    const overdueMs = Math.max(MIN_OVERDUE_MS, OVERDUE_PAUSES * everyMs) + (idleWithinMs ?? 0)
    const isRunning = this.#isRunning && this.#waiting === undefined
    return {
      name,
      everyMs,
      isIdleWork: idleWithinMs !== undefined,
      phase: isRunning ? 'running' : this.#cancel === undefined ? 'waiting' : 'scheduled',
      runs: this.#runs,
      failures: this.#failures,
      last: this.#last,
      nextAt: this.#nextAt,
      isOverdue: (isNeeded === undefined || this.#failures > 0) && this.#now() - this.#succeededAt > overdueMs,
    }
  }

  #now(): number {
    return this.#scheduler?.options.now?.() ?? performance.now()
  }

  #runAfter(pauseMs: number): void {
    if (this.#life === undefined) return
    const gridMs = this.#scheduler?.options.gridMs ?? NaN
    const shareMs = pauseMs === this.spec.everyMs && gridMs % pauseMs === 0 ? pauseMs : 0
    const [now, tickMs] = [this.#now(), this.#tickMs || (pauseMs >= gridMs ? gridMs : shareMs)]
    // Rounding to the nearest tick keeps a task of one tick from skipping every other one.
    const ticks = Math.round((now + Math.max(pauseMs, tickMs)) / tickMs)
    this.#nextAt = tickMs === 0 || pauseMs === 0 ? now + pauseMs : ticks * tickMs
    const run = (): void => this.#run(this.spec.idleWithinMs ?? 0)
    this.#cancel?.()
    if (this.#scheduler !== undefined) this.#cancel = this.#scheduler.at(this.#nextAt, this.#nextAt - now, run)
    else this.#cancel = setLongTimeout(run, pauseMs, { ref: false })
  }

  #run(idleWithinMs: number): void {
    if (this.#isRunning || this.#life === undefined) return
    this.#cancel?.()
    this.#cancel = undefined
    // The time of a rest does not count towards being overdue.
    if (this.spec.isNeeded !== undefined && this.#failures === 0) this.#succeededAt = this.#now()
    this.#isRunning = true
    this.#running = this.#runOnce(this.#life.signal, idleWithinMs)
  }

  async #runOnce(signal: AbortSignal, idleWithinMs: number): Promise<void> {
    const leftMs = idleWithinMs > 0 ? await this.#awaitIdle(idleWithinMs) : 0
    const at = this.#now()
    let error: string | undefined
    try {
      signal.throwIfAborted()
      const result = this.spec.run(signal, this.#scheduler?.slice(signal, leftMs) ?? (async () => undefined))
      // A synchronous run ends in its own turn, so that nothing can change between it and `isNeeded`.
      if (result instanceof Promise) await result
      this.#succeededAt = this.#now()
    } catch (cause) {
      error = messageOf(cause)
      this.#scheduler?.log.debug('a periodic task failed and will run again', { task: this.spec.name, reason: error })
    }
    this.#runs += 1
    this.#failures = error === undefined ? 0 : this.#failures + 1
    this.#last = { at, durationMs: this.#now() - at, error }
    this.#isRunning = false
    if (!signal.aborted) this.#planNext()
  }

  #planNext(): void {
    const { everyMs, maxRetryMs = Math.min(MAX_BACKOFF_FACTOR * everyMs, MAX_BACKOFF_MS) } = this.spec
    const wokenMs = this.#wokenMs
    this.#wokenMs = undefined
    if (this.#failures > 0) this.#runAfter(Math.max(everyMs, backoffMs(this.#failures - 1, everyMs, maxRetryMs)))
    else if (wokenMs !== undefined || this.spec.isNeeded?.() !== false) this.#runAfter(wokenMs ?? everyMs)
  }

  /** @returns how long the slices of the run may still wait */
  async #awaitIdle(withinMs: number): Promise<number> {
    const deadline = performance.now() + withinMs
    const { signal } = (this.#waiting = new AbortController())
    await this.#scheduler?.untilIdle(signal, withinMs)
    this.#waiting = undefined
    return signal.aborted ? 0 : deadline - performance.now()
  }
}

/** A check that keeps its own pace in low power and after a failure. It first runs after one pause. */
export function ticker(
  { scheduler }: Scheduled,
  name: string,
  everyMs: number,
  run: PeriodicTask['run'],
  isNeeded?: () => boolean,
): Task {
  return new Task({ name, everyMs, delayMs: everyMs, maxRetryMs: everyMs, isPunctual: true, run, isNeeded }, scheduler)
}
