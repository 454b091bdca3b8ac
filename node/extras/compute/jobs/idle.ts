import { cpus } from 'node:os'
import type { JobsConfig } from './config.ts'
import { IS_LINUX } from '../../../base/system/system.ts'

function cpuTimes(): { total: number; busy: number; count: number } {
  const all = cpus()
  const sum = (...kinds: ('user' | 'nice' | 'sys' | 'idle' | 'irq')[]): number =>
    all.reduce((total, { times }) => kinds.reduce((more, kind) => more + times[kind], total), 0)
  return { total: sum('user', 'nice', 'sys', 'idle', 'irq'), busy: sum('user', 'sys', 'irq'), count: all.length }
}

/** Decides whether the machine has had nothing better to do for long enough. */
export class IdleWatch {
  readonly #config: JobsConfig
  #before = cpuTimes()
  #busyAt = performance.now()
  #isIdle = false

  constructor(config: JobsConfig) {
    this.#config = config
  }

  get isIdle(): boolean {
    return this.#isIdle
  }

  /** Call this every second, with the numbers of ordinary and of idle jobs that run here. */
  sample(ordinary: number, idle: number): void {
    const now = cpuTimes()
    // Linux counts the runner's time as `nice`. Elsewhere each idle job is taken to use one CPU.
    const own = IS_LINUX ? 0 : idle / now.count
    const share = (now.busy - this.#before.busy) / (now.total - this.#before.total) - own
    const isBusy = ordinary > 0 || 100 * share > this.#config.idle_below_percent
    this.#before = now
    if (isBusy) this.#busyAt = performance.now()
    this.#isIdle = !isBusy && performance.now() - this.#busyAt >= 1000 * this.#config.idle_after_seconds
  }
}
