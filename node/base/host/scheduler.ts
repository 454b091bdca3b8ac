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
  /** Pauses of at least this time end at its nearest multiple, so that tasks of different paces share a wake-up. */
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

  constructor(log: Pick<Log, 'debug'>, options: SchedulerOptions = {}) {
    this.log = log
    this.options = options
  }

  schedule(specs: readonly PeriodicTask[]): ScheduledTasks {
    const tasks = specs.map((spec) => new Task(spec, this))
    for (const task of tasks) task.start()
    return { stop: async () => void (await Promise.all(tasks.map((task) => task.stop()))) }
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
