// Importing this file replaces the clocks and timers of the whole process. Import it first, in a process of its own.
import { AsyncLocalStorage } from 'node:async_hooks'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import timerPromises from 'node:timers/promises'

/** Timers that are due within one step fire together, which saves turns of the event loop. */
const STEP_MS = 5
/** Bytes that were written to a loopback socket arrive within this many turns. */
const CALM_TURNS = 2

const realTimeout = setTimeout
const startedAt = Date.now() - performance.now()
let nowMs = performance.now()
let pendingCalls = 0
let calmTurns = 0
/** The timers by the number of the step in which they are due. */
const steps = new Map<number, Set<Timer>>()

class Timer {
  readonly #run: () => void
  readonly #ms: number
  readonly #repeats: boolean
  #step = 0

  constructor(run: () => void, ms: number | undefined, repeats: boolean) {
    this.#run = AsyncLocalStorage.bind(run)
    this.#ms = Math.max(1, ms || 0)
    this.#repeats = repeats
    this.refresh()
  }

  refresh(): this {
    this.close()
    this.#step = Math.ceil((nowMs + this.#ms) / STEP_MS)
    steps.set(this.#step, (steps.get(this.#step) ?? new Set()).add(this))
    return this
  }

  close(): void {
    const timers = steps.get(this.#step)
    if (timers?.delete(this) === true && timers.size === 0) steps.delete(this.#step)
  }

  fire(): void {
    if (this.#repeats) this.refresh()
    else this.close()
    this.#run()
  }

  ref = (): this => this
  unref = (): this => this
  hasRef = (): boolean => true
}

/** Holds the clock for a few turns, because something was written to a socket or has arrived. */
export function stir(): void {
  calmTurns = 0
}

/** Holds the clock until a call on another thread has ended. */
export function hold(call: Promise<unknown>): void {
  const release = (): void => {
    pendingCalls--
    stir()
  }
  pendingCalls++
  call.then(release, release)
}

function turn(): void {
  const requests = (process as unknown as { _getActiveRequests(): unknown[] })._getActiveRequests()
  if (pendingCalls > 0 || requests.length > 0) {
    stir()
    return void realTimeout(turn, 1)
  }
  if (calmTurns++ >= CALM_TURNS) {
    const step = Math.floor(nowMs / STEP_MS) + 1
    nowMs = step * STEP_MS
    for (const timer of steps.get(step) ?? []) timer.fire()
    stir()
  }
  setImmediate(turn)
}

function timerOf(repeats: boolean) {
  return (run: (...args: unknown[]) => void, ms?: number, ...args: unknown[]) =>
    new Timer(() => run(...args), ms, repeats)
}

function delay(ms?: number, value?: unknown, { signal }: { signal?: AbortSignal } = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    const end = (): void => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    }
    const timer = new Timer(end, ms, false)
    if (signal?.aborted === true) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

const realClear = clearTimeout
const clear = (timer?: Timer | NodeJS.Timeout): void => (timer instanceof Timer ? timer.close() : realClear(timer))
const dateNow = (): number => Math.floor(startedAt + nowMs)
Date.now = dateNow
performance.now = () => nowMs
Object.assign(globalThis, {
  setTimeout: timerOf(false),
  setInterval: timerOf(true),
  clearTimeout: clear,
  clearInterval: clear,
  Date: new Proxy(Date, { construct: (Real, args) => Reflect.construct(Real, args.length > 0 ? args : [dateNow()]) }),
})
AbortSignal.timeout = (ms) => {
  const controller = new AbortController()
  setTimeout(() => controller.abort(new DOMException('The operation timed out', 'TimeoutError')), ms)
  return controller.signal
}
Object.assign(timerPromises, { setTimeout: delay })
syncBuiltinESMExports()

const require = createRequire(import.meta.url)
const level = require(require.resolve('classic-level').replace(/index\.js$/, 'binding.js'))
for (const [name, call] of Object.entries<(...args: unknown[]) => unknown>(level)) {
  level[name] = (...args: unknown[]) => {
    const result = call(...args)
    if (result instanceof Promise) hold(result)
    return result
  }
}
setImmediate(turn)
