import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { memoryLimit } from '../../../../base/host/memory.ts'
import { beside, Runner, type RunnerWorker } from '../../sandbox/index.ts'
import { kindOf } from './kinds.ts'
import type { Reading, Report, Task } from './types.ts'

const MIB = 2 ** 20
/** The process ends when no document has come for this long. */
const LINGER_MS = 5000
/** A reader that waits for ever uses no processor time, so the clock ends it. A busy machine needs the margin. */
const CLOCK_FACTOR = 20

export interface Limits {
  /** The most text of one document. */
  maxChars: number
  cpuMs?: number
  memoryBytes?: number
}

/** Extracts the text of documents, one at a time, in a process that is ended when a document passes a limit. */
export class DocumentReader {
  readonly #limits: Required<Limits>
  readonly #runner = new Runner('low')
  readonly #turns = new Semaphore(1)
  #worker: RunnerWorker | undefined
  #linger: NodeJS.Timeout | undefined
  #settle: (report: Report) => void = () => {}

  constructor({ maxChars, cpuMs = 30_000, memoryBytes = Math.min(512 * MIB, memoryLimit() / 2) }: Limits) {
    this.#limits = { maxChars, cpuMs, memoryBytes }
  }

  get pid(): number | undefined {
    return this.#runner.pid
  }

  /** @returns undefined if the bytes are no document */
  async read(bytes: Buffer, name: string, signal: AbortSignal): Promise<Reading | undefined> {
    const kind = kindOf(bytes, name)
    if (kind === undefined || kind === 'encrypted') return kind && { skipped: kind }
    const { maxChars, cpuMs } = this.#limits
    return this.#turns.run(() => this.#run({ kind, bytes, maxChars, cpuMs }, signal), signal)
  }

  async stop(): Promise<void> {
    clearTimeout(this.#linger)
    this.#worker = undefined
    await this.#runner.stop()
  }

  async #run(task: Task, signal: AbortSignal): Promise<Reading> {
    clearTimeout(this.#linger)
    const { promise, resolve } = Promise.withResolvers<Report>()
    this.#settle = resolve
    const late = setTimeout(resolve, CLOCK_FACTOR * task.cpuMs, failure('huge'))
    let report: Report | undefined
    try {
      ;(this.#worker ??= this.#open()).send(task)
      report = await unlessAborted(promise, signal)
      return report.reading
    } finally {
      clearTimeout(late)
      // What one document has left behind must not count against the next.
      if (report === undefined || report.memoryBytes > this.#limits.memoryBytes / 2) await this.stop()
      else this.#linger = setTimeout(() => void this.stop(), LINGER_MS).unref()
    }
  }

  #open(): RunnerWorker {
    const { memoryBytes } = this.#limits
    return this.#runner.open<Report>({
      script: beside(import.meta.url, 'worker'),
      heapMb: Math.ceil(memoryBytes / MIB / 2),
      maxProcessBytes: memoryBytes,
      isWatched: true,
      onMessage: (report) => this.#settle(report),
      onEnd: ({ cause, overdue }) => {
        this.#worker = undefined
        const isOverLimit = cause === 'memory' || overdue !== undefined
        this.#settle(failure(isOverLimit ? 'huge' : cause === 'runner' ? 'unavailable' : 'malformed'))
      },
    })
  }
}

/** The process is not used again after a failure. */
const failure = (skipped: 'huge' | 'unavailable' | 'malformed'): Report => ({
  reading: { skipped },
  memoryBytes: Infinity,
})
