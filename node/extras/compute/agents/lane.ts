import { beside, type Runner, type RunnerWorker, type Script } from '../sandbox/index.ts'
import type { Order, Report, Turn } from './worker-messages.ts'

const MAX_SCRIPTS = 32
/** A runner that gets no processor at all is replaced after this time. */
const MAX_TURN_MS = 120_000

/** The worker ended before the turn did. `cause` is set for the turn that was running. */
export interface Lost {
  isLost: true
  cause?: { message: string; isOverdue: boolean }
}

/** One worker thread, which the runner watches. A lane that has ended is not used again. */
export class Lane {
  isEnded = false
  readonly #runner: Runner
  readonly #worker: RunnerWorker
  readonly #scripts = new Set<string>()
  readonly #waiting: ((report: Report | Lost) => void)[] = []
  readonly #stall = setTimeout(
    () => this.#waiting.length > 0 && process.kill(this.#runner.pid!, 'SIGKILL'),
    MAX_TURN_MS,
  )
  readonly #orders: Order[] = []

  constructor(runner: Runner) {
    this.#runner = runner
    this.#worker = runner.open<Report>({
      script: beside(import.meta.url, 'worker'),
      isWatched: true,
      // The worker answers in order, so the oldest turn without a report is the one that runs.
      onMessage: (report) => {
        this.#stall.refresh()
        this.#waiting.shift()?.(report)
      },
      onEnd: ({ message, overdue }) => this.end({ message, isOverdue: overdue !== undefined }),
    })
  }

  /** Gives the worker a script, unless it has it. */
  provide(code: string, load: () => Script): void {
    if (this.#scripts.has(code)) return
    this.#order({ type: 'script', code, script: load() })
    this.#scripts.add(code)
    const [oldest] = this.#scripts
    if (this.#scripts.size > MAX_SCRIPTS && this.#scripts.delete(oldest!))
      this.#order({ type: 'script', code: oldest! })
  }

  turn(turn: Turn): Promise<Report | Lost> {
    if (this.isEnded) return Promise.resolve({ isLost: true })
    if (this.#waiting.length === 0) this.#stall.refresh()
    this.#order(turn)
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  discard(instance: number): void {
    this.#order({ type: 'discard', instance })
  }

  end(cause?: Lost['cause']): void {
    this.isEnded = true
    clearTimeout(this.#stall)
    this.#worker.end()
    for (const [at, resolve] of this.#waiting.splice(0).entries())
      resolve({ isLost: true, ...(at === 0 && cause && { cause }) })
  }

  #order(order: Order): void {
    if (this.#orders.push(order) === 1) setImmediate(() => this.#worker.send(this.#orders.splice(0)))
  }
}
