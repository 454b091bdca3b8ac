// A thread reads and hashes leaves of a large file, while the event loop stores them. A buffer moves to the thread and back,
// so it keeps one owner and is never copied.
import { availableParallelism } from 'node:os'
import type { Worker } from 'node:worker_threads'
import { adoptBuffer, takeBuffer } from '../../base/host/block-buffers.ts'
import { noteDigest } from './blocks/hashes.ts'

/** A thread takes about as long to start as hashing this much does. */
const WORTH_BYTES = 64 * 1_048_576
/** With more leaves waiting, the event loop takes the next one itself. */
const MAX_WAITING = 4
const SOURCE = `
const { parentPort } = require('node:worker_threads')
const { readSync } = require('node:fs')
const { hash } = require('node:crypto')
parentPort.on('message', ({ fd, buffer, length, position }) => {
  const bytes = new Uint8Array(buffer, 0, length)
  const count = readSync(fd, bytes, 0, length, position)
  parentPort.postMessage({ buffer, count, digest: hash('sha256', bytes, 'hex') }, [buffer])
})`

interface Answer {
  buffer: ArrayBuffer
  count: number
  digest: string
}

let threads = 0

export class LeafThread implements AsyncDisposable {
  readonly #worker: Worker
  readonly #waiting: ((answer?: Answer) => void)[] = []
  #isReady = false

  /** @returns undefined for a small file, and if no core is left for a thread */
  static start(fileBytes: number): LeafThread | undefined {
    return fileBytes >= WORTH_BYTES && threads < availableParallelism() - 1 ? new LeafThread() : undefined
  }

  private constructor() {
    threads += 1
    this.#worker = new (process.getBuiltinModule('node:worker_threads').Worker)(SOURCE, { eval: true, execArgv: [] })
      .on('online', () => (this.#isReady = true))
      .on('message', (answer) => this.#waiting.shift()!(answer))
      // The event loop reads the same leaf again, and so meets and explains any fault of the file.
      .on('error', () => undefined)
      .on('exit', () => {
        threads -= 1
        this.#isReady = false
        for (const answer of this.#waiting.splice(0)) answer()
      })
  }

  /** @returns pooled memory, or undefined if the thread is busy or could not read so much */
  async read(fd: number, length: number, position: number): Promise<Uint8Array | undefined> {
    if (!this.#isReady || this.#waiting.length >= MAX_WAITING) return undefined
    const { buffer } = takeBuffer(length)
    const answer = await new Promise<Answer | undefined>((resolve) => {
      this.#waiting.push(resolve)
      this.#worker.postMessage({ fd, buffer, length, position }, [buffer as ArrayBuffer])
    })
    if (answer?.count !== length) return undefined
    return noteDigest(adoptBuffer(answer.buffer, length), Buffer.from(answer.digest, 'hex'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate()
  }
}
