/** Replaces the clocks and timers. */
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { after, currentTask, Scope, state, type PlannedEvent } from './kernel.ts'
import { forbid, replace, type AnyFunction } from './patch.ts'

/** Work takes no virtual time, but a turn of the event loop does, so that a loop which polls the clock ends. */
const TURN_MS = 0.02
const BEGINNING_MS = Date.UTC(2027, 0, 1)

export function timeOfDayMs(machine: { clockErrorMs: number } = currentTask().machine): number {
  return BEGINNING_MS + state.nowMs + state.calendarMs + machine.clockErrorMs
}

class Timer {
  readonly #scope = new Scope()
  readonly #kind: string
  readonly #ms: number
  readonly #run: () => void
  #event: PlannedEvent | undefined
  #dueMs = 0
  #isClosed = false

  constructor(kind: string, ms: number, run: AnyFunction, args: unknown[]) {
    this.#kind = kind
    this.#ms = ms
    this.#run = args.length === 0 ? run : () => run(...args)
    this.refresh()
  }

  /** Sockets refresh a timer for each packet, so the planned event stays, and plans another if it comes too early. */
  refresh(): this {
    this.#dueMs = state.nowMs + this.#ms
    if (this.#event === undefined && !this.#isClosed) this.#plan()
    return this
  }

  #plan(): void {
    const dueMs = this.#dueMs
    const fire = (): void => {
      if (this.#dueMs !== dueMs) return this.#plan()
      this.#event = undefined
      if (this.#kind === 'interval') this.refresh()
      this.#run()
    }
    this.#event = after(dueMs - state.nowMs, this.#kind, fire, this.#scope)
  }

  close(): void {
    this.#isClosed = true
    if (this.#event !== undefined) this.#event.run = this.#event.scope = undefined
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

const roundDelay = (ms = 1): number => (ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1)
const clear = (timer?: Timer): void => timer?.close?.()

const TIMERS = {
  setTimeout: (run: AnyFunction, ms?: number, ...args: unknown[]) => new Timer('timeout', roundDelay(ms), run, args),
  setInterval: (run: AnyFunction, ms?: number, ...args: unknown[]) => new Timer('interval', roundDelay(ms), run, args),
  setImmediate: (run: AnyFunction, ...args: unknown[]) => new Timer('immediate', TURN_MS, run, args),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
}

function waitFor(start: (end: () => void) => Timer, value: unknown, { signal }: { signal?: AbortSignal } = {}) {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    const timer = start(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    })
    if (signal?.aborted === true) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController()
  const abort = () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  after(roundDelay(ms), 'deadline', abort)
  return controller.signal
}

export function simulateTime(): void {
  process.env['TZ'] = 'UTC'
  Object.assign(globalThis, TIMERS)
  Object.assign(timers, TIMERS)
  Object.assign(timerPromises, {
    setTimeout: (ms: number, value: unknown, options?: object) =>
      waitFor((end) => TIMERS.setTimeout(end, ms), value, options),
    setImmediate: (value: unknown, options?: object) => waitFor(TIMERS.setImmediate, value, options),
  })
  forbid(timerPromises, 'timers/promises', ['setInterval'])
  forbid(timerPromises.scheduler, 'scheduler', ['wait', 'yield'])
  AbortSignal.timeout = timeoutSignal

  const RealDate = Date
  function VirtualDate(...args: unknown[]): unknown {
    if (new.target === undefined) return new RealDate(Date.now()).toString()
    return Reflect.construct(RealDate, args.length > 0 ? args : [Date.now()], new.target)
  }
  RealDate.now = () => Math.floor(timeOfDayMs())
  VirtualDate.prototype = Object.assign(RealDate.prototype, { constructor: VirtualDate })
  globalThis.Date = Object.setPrototypeOf(Object.defineProperty(VirtualDate, 'name', { value: 'Date' }), RealDate)

  replace(performance, {
    now: () => state.nowMs - currentTask().startedMs,
    eventLoopUtilization: () => ({ idle: 1, active: 0, utilization: 0 }),
    get timeOrigin() {
      return (currentTask() as { timeOriginMs?: number }).timeOriginMs ?? BEGINNING_MS
    },
  })
}
