/** Runs the cryptography of folders in one thread, which exists only while there is work that is worth its start. */
import { extname } from 'node:path'
import { Worker } from 'node:worker_threads'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { countBuffers } from '../../../../base/host/heap.ts'
import { isMovable, stepOf, type NODE_JOBS, type Reply, type Request } from './file-jobs.ts'

/** Less content than this, or fewer jobs in a second, take the main thread less than about 20 ms. */
export const WORTH_BYTES = 262_144
const WORTH_JOBS = 32
const IDLE_MS = 10_000
const SLOT_BYTES = 1_048_576
const MIN_SHARED_BYTES = 16_384
/** Keys and ciphers hold memory outside the heap until they are collected, which a large young generation would put off. */
const HEAP = { maxYoungGenerationSizeMb: 6 }

type Name = keyof typeof NODE_JOBS
type InitOf<N extends Name> = Parameters<(typeof NODE_JOBS)[N]>[0]
type OutputOf<N extends Name> = Awaited<ReturnType<ReturnType<(typeof NODE_JOBS)[N]>>>

/** The caller awaits each step before it takes the next, unless the job keeps them in order. It closes the job whatever happens. */
export interface Job<Output> {
  step(parts: Uint8Array[], isLast: boolean): Promise<Output>
  close(): void
}

/** The bundle rewrites this call to the bundled file. */
const beside = (moduleUrl: string, name: string): URL => new URL(`${name}${extname(moduleUrl)}`, moduleUrl)

let running: Thread | undefined
/** A thread that never answered, as after the program's files were replaced, leaves the work to the main thread. */
let cannotStart = false
const recent = { sinceMs: -Infinity, jobs: 0 }

class Thread {
  readonly #worker = new Worker(beside(import.meta.url, 'cipher-worker'), { resourceLimits: HEAP })
  readonly #waiting = new Map<number, PromiseWithResolvers<Reply>>()
  /** Input travels through shared memory that is used again, because fresh buffers would keep the collector busy. */
  readonly #slots: Uint8Array[] = []
  readonly #unsent: Request[] = []
  #jobs = 0
  #lastId = 0
  #lastTurn = 0
  #hasAnswered = false
  #failure: Error | undefined
  #idle: NodeJS.Timeout | undefined

  constructor() {
    this.#worker.on('message', (replies: Reply[]) => {
      this.#hasAnswered = true
      for (const reply of replies) this.#waiting.get(reply.turn)?.resolve(reply)
    })
    this.#worker.on('error', (error: Error) => this.#end(error))
    this.#worker.on('exit', () => this.#end(new Error('the thread that encrypts has ended')))
    this.#worker.unref()
  }

  begin(name: Name, init: unknown): Job<unknown> {
    const id = ++this.#lastId
    let state: 'new' | 'begun' | 'ended' | 'closed' = 'new'
    this.#jobs++
    clearTimeout(this.#idle)
    return {
      step: (parts, isLast) => {
        const start = state === 'new' && { start: [name, init] as [Name, unknown] }
        state = isLast ? 'ended' : 'begun'
        // The leaves that are written to a file are freed one by one.
        if (name !== 'writeFile') countBuffers(parts.reduce((sum, { length }) => sum + length, 0))
        return this.#ask({ id, turn: ++this.#lastTurn, isLast, ...start }, parts)
      },
      close: () => {
        if (state === 'closed') return
        if (state === 'begun') this.#post({ id, turn: 0, isLast: true })
        state = 'closed'
        if (--this.#jobs === 0) this.#idle = setTimeout(() => this.#stop(), IDLE_MS).unref()
      },
    }
  }

  giveBack(buffer: ArrayBuffer): void {
    this.#worker.postMessage(buffer, [buffer])
  }

  async #ask(request: Request, given: Uint8Array[]): Promise<unknown> {
    if (this.#failure !== undefined) throw this.#failure
    const [taken, parts]: [Uint8Array[], Uint8Array[]] = [[], []]
    for (const part of given) {
      if (part.length < MIN_SHARED_BYTES) parts.push(new Uint8Array(part))
      else
        for (let at = 0; at < part.length; at += SLOT_BYTES) {
          const [slot, bytes] = [
            this.#slots.pop() ?? new Uint8Array(new SharedArrayBuffer(SLOT_BYTES)),
            part.subarray(at, at + SLOT_BYTES),
          ]
          // `set` would copy to shared memory in small atomic steps.
          Buffer.from(slot.buffer).fill(bytes, 0, bytes.length)
          taken.push(slot)
          parts.push(slot.subarray(0, bytes.length))
        }
    }
    const answered = Promise.withResolvers<Reply>()
    this.#post({ ...request, parts })
    this.#waiting.set(request.turn, answered)
    this.#worker.ref()
    const reply = await answered.promise
    this.#waiting.delete(request.turn)
    if (this.#waiting.size === 0) this.#worker.unref()
    this.#slots.push(...taken)
    if (!('error' in reply)) return reply.value
    const { code, message, syscall } = reply.error
    throw syscall === undefined ? new CodedError(code, message) : Object.assign(new Error(message), { code, syscall })
  }

  /** The requests of one turn of the event loop travel together, because a message costs more than a small file's cipher. */
  #post(request: Request): void {
    if (this.#unsent.push(request) === 1) setImmediate(() => this.#worker.postMessage(this.#unsent.splice(0), []))
  }

  #stop(): void {
    if (running === this) running = undefined
    this.#hasAnswered = true
    void this.#worker.terminate()
  }

  #end(error: Error): void {
    if (running === this) running = undefined
    cannotStart ||= !this.#hasAnswered
    this.#failure ??= error
    for (const { reject } of this.#waiting.values()) reject(error)
  }
}

/** Detaches the buffer of a stored piece, and lets the thread use it for another. */
export function giveBack(buffer: ArrayBuffer): void {
  if (!isMovable(buffer)) return
  if (running === undefined) buffer.transfer(0)
  else running.giveBack(buffer)
}

export function beginHere<N extends Name>(name: N, init: InitOf<N>): Job<OutputOf<N>> {
  const step = stepOf(name, init)
  return {
    step: (parts, isLast) => new Promise((resolve) => resolve(step(parts, isLast) as OutputOf<N>)),
    close: () => undefined,
  }
}

/** @param bytes - about how much content the job will get */
export function begin<N extends Name>(name: N, init: InitOf<N>, bytes: number): Job<OutputOf<N>> {
  if (performance.now() - recent.sinceMs > 1000) Object.assign(recent, { sinceMs: performance.now(), jobs: 0 })
  const isWorthIt = running !== undefined || bytes >= WORTH_BYTES || ++recent.jobs > WORTH_JOBS
  return isWorthIt && !cannotStart
    ? ((running ??= new Thread()).begin(name, init) as Job<OutputOf<N>>)
    : beginHere(name, init)
}

export async function runOnce<N extends Name>(name: N, init: InitOf<N>, parts: Uint8Array[]): Promise<OutputOf<N>> {
  const job = begin(
    name,
    init,
    parts.reduce((sum, { length }) => sum + length, 0),
  )
  return job.step(parts, true).finally(job.close)
}
