import type { Log } from '../telemetry/log.ts'
import { createSlice, untilIdle, type Slice } from './idle.ts'
import { Task } from './task.ts'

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
  /** The longest pause after failures. The default is eight ordinary pauses, and at most five minutes. */
  readonly maxRetryMs?: number
  /** Is asked after each successful run. If it returns false, the task rests without a timer until it is woken. */
  readonly isNeeded?: (() => boolean) | undefined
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
  /** A task is `waiting` for an idle node, or to be woken. */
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
  /** Pauses of at least this time end at its nearest multiple, and regular pauses that divide it at their own. */
  gridMs?: number
  /** A monotonic clock in milliseconds. */
  now?: () => number
}

/** Knows the background work of a node. Code that must wake its task creates a `Task` instead of calling `schedule`. */
export class Scheduler {
  readonly log: Pick<Log, 'debug'>
  readonly options: SchedulerOptions
  /** The tasks that have started. Each adds and removes itself. */
  readonly tasks = new Set<Task>()
  /** Tasks get these from here, because a browser runs tasks too and cannot load them. */
  readonly untilIdle = untilIdle
  readonly slice = createSlice
  /** One timer for each moment at which tasks are due. Timers of their own would fire a millisecond apart. */
  readonly #wakeUps = new Map<number, { timer: NodeJS.Timeout; runs: Set<() => void> }>()

  constructor(log: Pick<Log, 'debug'>, options: SchedulerOptions = {}) {
    this.log = log
    this.options = options
  }

  schedule(specs: readonly PeriodicTask[]): ScheduledTasks {
    const tasks = specs.map((spec) => new Task(spec, this))
    for (const task of tasks) task.start()
    return { stop: async () => void (await Promise.all(tasks.map((task) => task.stop()))) }
  }

  /** Calls `run` at a time on the scheduler's clock, which is `waitMs` from now. @returns a function that cancels this */
  at(time: number, waitMs: number, run: () => void): () => void {
    const wake = (): void => {
      this.#wakeUps.delete(time)
      for (const due of wakeUp.runs) due()
    }
    const wakeUp = this.#wakeUps.getOrInsertComputed(time, () => ({
      timer: setTimeout(wake, waitMs).unref(),
      runs: new Set<() => void>(),
    }))
    wakeUp.runs.add(run)
    return () => {
      wakeUp.runs.delete(run)
      if (wakeUp.runs.size > 0 || this.#wakeUps.get(time) !== wakeUp) return
      clearTimeout(wakeUp.timer)
      this.#wakeUps.delete(time)
    }
  }

  states(): TaskState[] {
    return [...this.tasks].map((task) => task.state)
  }

  /** See `Task.runNow`. */
  async runNow(name: string): Promise<TaskState | undefined> {
    const task = [...this.tasks].find(({ spec }) => spec.name === name)
    await task?.runNow()
    return task?.state
  }
}
