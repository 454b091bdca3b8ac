import { messageOf } from '../../protocols/shared/errors.ts'
import type { Log } from '../telemetry/log.ts'

export interface PeriodicTask {
  readonly name: string
  /** The pause between the end of one run and the start of the next, so runs never overlap. */
  readonly everyMs: number
  /** The delay before the first run. The default is 0. */
  readonly delayMs?: number
  /** @param signal - aborts when the task is stopped */
  run(signal: AbortSignal): unknown
}

export interface ScheduledTasks {
  /** Aborts the tasks and waits for runs that are in progress. */
  stop(): Promise<void>
}

/** Runs the periodic work of a node. A run that fails is logged, and the task runs again after its usual pause. */
export class Scheduler {
  readonly #log: Pick<Log, 'debug'>

  constructor(log: Pick<Log, 'debug'>) {
    this.#log = log
  }

  schedule(tasks: readonly PeriodicTask[]): ScheduledTasks {
    const stopped = new AbortController()
    const timers = new Map<PeriodicTask, NodeJS.Timeout>()
    const runs = new Map<PeriodicTask, Promise<void>>()
    const runAfter = (task: PeriodicTask, delayMs: number): void => {
      if (stopped.signal.aborted) return
      const run = (): Promise<void> => this.#run(task, stopped.signal).then(() => runAfter(task, task.everyMs))
      timers.set(task, setTimeout(() => runs.set(task, run()), delayMs).unref())
    }
    for (const task of tasks) runAfter(task, task.delayMs ?? 0)
    return {
      async stop() {
        stopped.abort(new Error('the node is stopping'))
        for (const timer of timers.values()) clearTimeout(timer)
        await Promise.all(runs.values())
      },
    }
  }

  async #run(task: PeriodicTask, signal: AbortSignal): Promise<void> {
    try {
      await task.run(signal)
    } catch (error) {
      this.#log.debug('a periodic task failed and will run again', { task: task.name, reason: messageOf(error) })
    }
  }
}
