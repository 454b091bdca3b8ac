import { readFileSync } from 'node:fs'
import { beside, type Runner, type RunnerWorker, type Script } from '../sandbox/index.ts'
import type { Order, Report, Turn } from './worker-messages.ts'

const MAX_SCRIPTS = 32
/** Some operations of the engine cannot be interrupted, so a turn that takes this much processor time ends its worker. */
const MAX_TURN_CPU_MS = 3000
/** A runner that gets no processor at all is replaced after this time. */
const MAX_TURN_MS = 120_000
const WATCH_MS = 500

/** The worker ended before the turn did. `cause` is set for the turn that was running. */
export interface Lost {
  isLost: true
  cause?: { message: string; isCertain: boolean }
}

/** On a busy machine the time of day says little about a step. Only Linux tells the runner's processor time. */
function usedMs(pid: number | undefined): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)!.split(' ')
    return (Number(fields[11]) + Number(fields[12])) * 10
  } catch {
    return performance.now()
  }
}

/** One worker thread with its watchdog. A lane that has ended is not used again. */
export class Lane {
  isEnded = false
  readonly #runner: Runner
  readonly #worker: RunnerWorker
  readonly #scripts = new Set<string>()
  readonly #waiting: ((report: Report | Lost) => void)[] = []
  readonly #watchdog = setInterval(() => this.#watch(), WATCH_MS)
  readonly #orders: Order[] = []
  #watched: { turn: unknown; usedMs: number; since: number } | undefined

  constructor(runner: Runner) {
    this.#runner = runner
    this.#worker = runner.open<Report>({
      script: beside(import.meta.url, 'worker'),
      onMessage: (report) => this.#waiting.shift()?.(report),
      onEnd: ({ message }) => this.end({ message, isCertain: false }),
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
    this.#order(turn)
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  discard(instance: number): void {
    this.#order({ type: 'discard', instance })
  }

  end(cause?: Lost['cause']): void {
    this.isEnded = true
    clearInterval(this.#watchdog)
    this.#worker.end()
    for (const [at, resolve] of this.#waiting.splice(0).entries())
      resolve({ isLost: true, ...(at === 0 && cause && { cause }) })
  }

  #order(order: Order): void {
    if (this.#orders.push(order) === 1) setImmediate(() => this.#worker.send(this.#orders.splice(0)))
  }

  /** The worker answers in order, so the oldest turn without a report is the one that runs. */
  #watch(): void {
    const [turn] = this.#waiting
    if (turn === undefined) return
    const [used, now] = [usedMs(this.#runner.pid), performance.now()]
    if (this.#watched?.turn !== turn) this.#watched = { turn, usedMs: used, since: now }
    else if (used - this.#watched.usedMs > MAX_TURN_CPU_MS)
      this.end({ message: 'the step used more than 1 s of processor time', isCertain: true })
    else if (now - this.#watched.since > MAX_TURN_MS) process.kill(this.#runner.pid!, 'SIGKILL')
  }
}
