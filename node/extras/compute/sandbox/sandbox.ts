import { programMemory } from '../../../base/host/memory.ts'
import type { Ending } from './frames.ts'
import { beside, Runner, type RunnerWorker } from './runner.ts'
import type { Outcome, Question, Report, Source, Task } from './task.ts'

/** The runner process ends when it has had nothing to do for this long. */
const LINGER_MS = 60_000
/** For starting a worker, and for fetching and compiling a program. */
const PREPARE_MS = 300_000

const THREAD_BYTES = 8 * 2 ** 20
/** A runner of this size holds nothing but its own code. */
const SMALL_RUNNER_BYTES = 48 * 2 ** 20

export interface RunOptions {
  source: Source
  /** Counts from the program's start, and includes its waits for input. */
  timeLimitMs: number
  signal: AbortSignal
  onStart?(): void
  /** Receives the program's stderr, at most about 48 KiB in all. */
  onLog?(bytes: Uint8Array): void
}

interface Listener {
  onMessage(report: Report): void
  answer(question: Question): unknown
  onEnd(ending: Ending): void
}

interface Slot {
  worker: RunnerWorker
  listener?: Listener | undefined
}

function answer(source: Source, question: Question): Promise<unknown> {
  if (question.type === 'program') return source.program()
  if (question.type === 'list') return source.list(question.ref)
  return source.read(question.ref, question.offset, question.length)
}

/** Runs jobs in a runner process, each in a thread of its own. The caller limits how many run at once. */
export class Sandbox {
  readonly #runner = new Runner('low')
  readonly #free = new Set<Slot>()
  #running = 0
  #linger: NodeJS.Timeout | undefined

  get pid(): number | undefined {
    return this.#runner.pid
  }

  /** The memory that is reserved for a task while it runs. */
  static bytesFor({ memoryBytes, outputBytes }: Pick<Task, 'memoryBytes' | 'outputBytes'>): number {
    return memoryBytes + outputBytes + THREAD_BYTES
  }

  /**
   * Runs a task as soon as its memory is free. Every failure of the program or the runner is an outcome. It rejects
   * only when the signal aborts.
   */
  async run(task: Task, options: RunOptions): Promise<Outcome> {
    const release = await programMemory().reserve(Sandbox.bytesFor(task), options.signal)
    return this.#run(task, options).finally(release)
  }

  async #run(task: Task, { source, timeLimitMs, signal, onStart, onLog }: RunOptions): Promise<Outcome> {
    signal.throwIfAborted()
    const slot = this.#take()
    const { promise, resolve, reject } = Promise.withResolvers<Outcome>()
    const abort = (): void => reject(signal.reason)
    let isReusable = false
    let timer = setTimeout(resolve, PREPARE_MS, { cause: 'input', message: 'the program was not loaded in time' })
    slot.listener = {
      answer: (question) => answer(source, question),
      onEnd: ({ cause, message }) => resolve({ cause: cause === 'memory' ? cause : 'runner', message }),
      onMessage: (report) => {
        if (report.type === 'log') return onLog?.(report.bytes)
        clearTimeout(timer)
        if (report.type === 'ended') {
          isReusable = !report.isLarge && !this.#holdsTooMuch()
          return resolve(report.outcome)
        }
        const message = `the program ran longer than its time limit of ${timeLimitMs / 1000} s`
        timer = setTimeout(resolve, timeLimitMs, { cause: 'time', message })
        onStart?.()
      },
    }
    signal.addEventListener('abort', abort)
    slot.worker.send(task)
    try {
      return await promise
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      this.#giveBack(slot, isReusable)
    }
  }

  /** The caller must first abort the jobs that run. */
  async stop(): Promise<void> {
    clearTimeout(this.#linger)
    this.#free.clear()
    await this.#runner.stop()
  }

  /** An idle thread keeps the memory of its last program, for which nothing is reserved any more. */
  #holdsTooMuch(): boolean {
    return this.#runner.privateBytes > Math.max(SMALL_RUNNER_BYTES, programMemory().totalBytes / 8)
  }

  #take(): Slot {
    clearTimeout(this.#linger)
    this.#running++
    const [free] = this.#free
    if (free !== undefined && this.#free.delete(free)) return free
    const slot: Slot = {
      worker: this.#runner.open<Report>({
        script: beside(import.meta.url, 'job-worker'),
        onMessage: (report) => slot.listener?.onMessage(report),
        answer: (question: Question) => slot.listener?.answer(question),
        onEnd: (ending) => {
          this.#free.delete(slot)
          slot.listener?.onEnd(ending)
        },
      }),
    }
    return slot
  }

  #giveBack(slot: Slot, isReusable: boolean): void {
    slot.listener = undefined
    if (isReusable) this.#free.add(slot)
    else slot.worker.end()
    if (--this.#running === 0) this.#linger = setTimeout(() => void this.stop(), LINGER_MS).unref()
  }
}
