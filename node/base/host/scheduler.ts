import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { Log } from '../telemetry/log.ts'
import { createSlice, untilIdle, type Slice } from './idle.ts'

/** The pause doubles with each further failure, up to this factor and this time. */
const MAX_BACKOFF_FACTOR = 8
const MAX_BACKOFF_MS = 300_000
/** A task is overdue when it has not succeeded for three of its pauses, and for at least five minutes. */
const OVERDUE_PAUSES = 3
const MIN_OVERDUE_MS = 300_000

export interface PeriodicTask {
  readonly name: string
  /** The pause between the end of one run and the start of the next, so runs never overlap. */
  readonly everyMs: number
  /** The delay before the first run. The default is 0. */
  readonly delayMs?: number
  /** Marks heavy work. A run and each of its slices wait until the node is idle, but for at most this long in all. */
  readonly idleWithinMs?: number
  /** The task keeps its own pace in low power, where all others share one tick. */
  readonly isPunctual?: true
  /** @param signal - aborts when the task is stopped */
  run(signal: AbortSignal, slice: Slice): unknown
}

export interface ScheduledTasks {
  /** Aborts the tasks and waits for runs that are in progress. */
  stop(): Promise<void>
}

/** What is known about a task. Times are on the scheduler's monotonic clock. */
export interface TaskState {
  readonly name: string
  readonly everyMs: number
  readonly isIdleWork: boolean
  readonly phase: 'scheduled' | 'waiting' | 'running'
  readonly runs: number
  /** The number of failures since the last success. */
  readonly failures: number
  readonly last: { readonly at: number; readonly durationMs: number; readonly error: string | undefined } | undefined
  readonly nextAt: number
  readonly isOverdue: boolean
}

export interface SchedulerOptions {
  /** Runs start only at multiples of this time, so that the node wakes once for all of them. */
  tickMs?: number | undefined
  /** Pauses of at least this time end at its nearest multiple, so that tasks of different paces share a wake-up. */
  gridMs?: number
  /** A monotonic clock in milliseconds. */
  now?: () => number
}

type Context = SchedulerOptions & { now: () => number; log: Pick<Log, 'debug'> }

/** Runs the periodic work of a node. A run that fails is logged, and the task is tried again with backoff. */
export class Scheduler {
  readonly #context: Context
  readonly #runners = new Set<Runner>()

  constructor(log: Pick<Log, 'debug'>, options: SchedulerOptions = {}) {
    this.#context = { now: () => performance.now(), ...options, log }
  }

  schedule(tasks: readonly PeriodicTask[]): ScheduledTasks {
    const stopped = new AbortController()
    const runners = tasks.map((task) => new Runner(task, stopped.signal, this.#context))
    for (const runner of runners) this.#runners.add(runner)
    return {
      stop: async () => {
        stopped.abort(new Error('the node is stopping'))
        for (const runner of runners) this.#runners.delete(runner)
        await Promise.all(runners.map((runner) => runner.stopped()))
      },
    }
  }

  states(): TaskState[] {
    return [...this.#runners].map((runner) => runner.state)
  }

  /** Runs a task at once, without waiting for an idle node. If a run is under way, it waits for that run instead. */
  async runNow(name: string): Promise<TaskState | undefined> {
    const runner = [...this.#runners].find(({ task }) => task.name === name)
    await runner?.runNow()
    return runner?.state
  }
}

class Runner {
  readonly task: PeriodicTask
  readonly #signal: AbortSignal
  readonly #context: Context
  /** 0 if the task keeps its own pace. */
  readonly #tickMs: number
  #timer: NodeJS.Timeout | undefined
  #running: Promise<void> | undefined
  /** Present while a run waits for an idle node. */
  #waiting: AbortController | undefined
  #last: TaskState['last']
  #runs = 0
  #failures = 0
  #nextAt = 0
  #succeededAt: number

  constructor(task: PeriodicTask, signal: AbortSignal, context: Context) {
    this.task = task
    this.#signal = signal
    this.#context = context
    this.#tickMs = task.isPunctual === true ? 0 : (context.tickMs ?? 0)
    this.#succeededAt = context.now() + (task.delayMs ?? 0)
    this.#runAfter(task.delayMs ?? 0)
  }

  get state(): TaskState {
    const { name, idleWithinMs } = this.task
    const everyMs = Math.max(this.task.everyMs, this.#tickMs)
    const patienceMs = Math.max(MIN_OVERDUE_MS, OVERDUE_PAUSES * everyMs) + (idleWithinMs ?? 0)
    return {
      name,
      everyMs,
      isIdleWork: idleWithinMs !== undefined,
      phase: this.#waiting !== undefined ? 'waiting' : this.#running === undefined ? 'scheduled' : 'running',
      runs: this.#runs,
      failures: this.#failures,
      last: this.#last,
      nextAt: this.#nextAt,
      isOverdue: this.#context.now() - this.#succeededAt > patienceMs,
    }
  }

  runNow(): Promise<void> {
    this.#waiting?.abort()
    return this.#start(0)
  }

  async stopped(): Promise<void> {
    clearTimeout(this.#timer)
    this.#waiting?.abort()
    await this.#running
  }

  #runAfter(pauseMs: number): void {
    if (this.#signal.aborted) return
    const { gridMs = Infinity } = this.#context
    const [now, tickMs] = [this.#context.now(), this.#tickMs || (pauseMs >= gridMs ? gridMs : 0)]
    // Rounding to the nearest tick keeps a task of one tick from skipping every other one.
    const ticks = Math.round((now + Math.max(pauseMs, tickMs)) / tickMs)
    const waitMs = tickMs === 0 || pauseMs === 0 ? pauseMs : ticks * tickMs - now
    this.#nextAt = now + waitMs
    this.#timer = setTimeout(() => void this.#start(this.task.idleWithinMs ?? 0), waitMs).unref()
  }

  #start(idleWithinMs: number): Promise<void> {
    clearTimeout(this.#timer)
    return (this.#running ??= this.#run(idleWithinMs).then(() => {
      this.#running = undefined
      const { everyMs } = this.task
      const longestMs = Math.min(MAX_BACKOFF_FACTOR * everyMs, MAX_BACKOFF_MS)
      this.#runAfter(Math.max(everyMs, backoffMs(this.#failures - 1, everyMs, longestMs)))
    }))
  }

  async #run(idleWithinMs: number): Promise<void> {
    const { now, log } = this.#context
    const leftMs = idleWithinMs > 0 ? await this.#awaitIdle(idleWithinMs) : 0
    if (this.#signal.aborted) return
    const at = now()
    let error: string | undefined
    try {
      await this.task.run(this.#signal, createSlice(this.#signal, leftMs))
      this.#succeededAt = now()
    } catch (cause) {
      error = messageOf(cause)
      log.debug('a periodic task failed and will run again', { task: this.task.name, reason: error })
    }
    this.#runs += 1
    this.#failures = error === undefined ? 0 : this.#failures + 1
    this.#last = { at, durationMs: now() - at, error }
  }

  /** @returns how long the slices of the run may still wait */
  async #awaitIdle(withinMs: number): Promise<number> {
    const deadline = performance.now() + withinMs
    const { signal } = (this.#waiting = new AbortController())
    await untilIdle(signal, withinMs)
    this.#waiting = undefined
    return signal.aborted ? 0 : deadline - performance.now()
  }
}
