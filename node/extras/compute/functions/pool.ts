import { programMemory } from '../../../base/host/memory.ts'
import { beside, Runner, type RunnerWorker } from '../sandbox/index.ts'
import { CPU_MS } from './limits.ts'
import type { Input, Order, Program, Report, RequestHead } from './messages.ts'

const MAX_THREADS = 4
/** A function with more processor time would hold up others for too long, so such functions have further threads. */
const MAX_SLOW_THREADS = 3
/** A function that loops leaves the other threads to other functions. */
const THREADS_PER_FUNCTION = 2
const MAX_PROGRAMS = 16
/** A thread that has not reported for this long is passed over. */
const BUSY_MS = 100
/** The runner ends a thread that overruns its processor time. This limit is for a runner that does not react at all. */
const STUCK_MS = 60_000
const LINGER_MS = 300_000

/** One request in the runner. */
export interface Run {
  send(input: Input, bytes?: Uint8Array): void
  /** Stops the script. A last report follows. */
  end(): void
}

interface Listener {
  onReport(report: Report): void
  /** Starts the request on another thread. @returns false if the request has begun here, or was given up */
  move(): boolean
}

class Thread {
  /** The function that has last started a request here. */
  owner = ''
  isSlow = false
  /** The orders that have no report yet. */
  pending = 0
  heardAt = performance.now()
  readonly listeners = new Map<number, Listener>()
  readonly #programs = new Set<string>()
  readonly #worker: RunnerWorker
  readonly #onGone: () => void
  #orders: Order[] = []

  constructor(runner: Runner, onGone: () => void) {
    this.#onGone = onGone
    this.#worker = runner.open<Report[]>({
      script: beside(import.meta.url, 'worker'),
      isWatched: true,
      onMessage: (reports) => reports.forEach((report) => this.#receive(report)),
      onEnd: ({ message, overdue }) =>
        overdue === undefined ? this.end(`the runner failed: ${message}`) : this.#evacuate(overdue),
    })
  }

  get isBusy(): boolean {
    return this.pending > 0 && performance.now() - this.heardAt > BUSY_MS
  }

  load(program: Program): void {
    if (!this.#programs.delete(program.key)) this.send({ type: 'load', program })
    const [oldest] = this.#programs.add(program.key)
    if (this.#programs.size > MAX_PROGRAMS && this.#programs.delete(oldest!))
      this.send({ type: 'unload', key: oldest! })
  }

  /** The orders of one turn of the event loop travel together. */
  send(order: Order): void {
    if ('id' in order && this.pending++ === 0) this.heardAt = performance.now()
    if (this.#orders.push(order) === 1) setImmediate(() => this.#worker.send(this.#orders.splice(0)))
  }

  end(failure: string): void {
    this.#worker.end()
    this.#onGone()
    for (const id of this.listeners.keys()) this.#fail(id, failure)
  }

  /** The runner has ended the thread, because it could not stop the request `overdue`. */
  #evacuate(overdue: number): void {
    this.#onGone()
    this.#fail(overdue, 'the request used up its processor time in a built-in method that cannot be interrupted')
    for (const [id, { move }] of this.listeners) if (move()) this.listeners.delete(id)
    this.end('the thread of the request was ended, because another request could not be interrupted')
  }

  #fail(id: number, failure: string): void {
    this.#receive({ id, isReply: false, asks: [], logs: [], isDone: true, failure })
  }

  #receive(report: Report): void {
    const listener = this.listeners.get(report.id)
    this.heardAt = performance.now()
    if (report.isReply) this.pending--
    if (report.isDone) this.listeners.delete(report.id)
    listener?.onReport(report)
  }
}

/** Spreads requests over the threads of a runner process, which exists only while functions are in use. */
export class Pool {
  /** Visitors wait, so a busy machine must not starve the runner. Its few threads leave the node its share. */
  readonly #runner = new Runner('normal')
  readonly #threads = new Set<Thread>()
  readonly #now: () => number
  #lastId = 0
  #watch: NodeJS.Timeout | undefined

  constructor(now: () => number) {
    this.#now = now
  }

  start(name: string, program: Program, request: RequestHead | null, onReport: (report: Report) => void): Run {
    const [id, { key }] = [++this.#lastId, program]
    let thread: Thread
    // A script acts only through its reports, so a request can begin again until its first one.
    let early: Order[] | undefined = []
    const listener: Listener = {
      onReport(report) {
        early = undefined
        onReport(report)
      },
      move() {
        if (early === undefined || early.some(({ type }) => type === 'end')) return false
        begin()
        for (const order of early) thread.send(order)
        return true
      },
    }
    const begin = (): void => {
      thread = this.#choose(name, program.cpuMs > CPU_MS)
      const limitBytes = programMemory().freeBytes / this.#threads.size
      thread.owner = name
      thread.listeners.set(id, listener)
      thread.load(program)
      thread.send({ type: 'start', id, key, request, now: this.#now(), limitBytes })
    }
    function send(order: Order): void {
      early?.push(order)
      if (thread.listeners.has(id)) thread.send(order)
    }
    begin()
    return {
      send: (input, bytes) => send({ type: 'input', id, key, input, bytes }),
      end: () => send({ type: 'end', id, key }),
    }
  }

  async stop(): Promise<void> {
    clearInterval(this.#watch)
    this.#watch = undefined
    for (const thread of this.#threads) thread.end('the node is stopping')
    await this.#runner.stop()
  }

  #choose(name: string, isSlow: boolean): Thread {
    const all = [...this.#threads].filter((thread) => thread.isSlow === isSlow)
    const own = all.filter(({ owner }) => owner === name)
    const calmest = (some: Thread[]): Thread => some.reduce((a, b) => (b.pending < a.pending ? b : a))
    const ready = own.find(({ isBusy }) => !isBusy)
    if (ready !== undefined || own.length >= THREADS_PER_FUNCTION) return ready ?? calmest(own)
    // The open requests of another function would have to wait for this one, so a thread is shared only as a last resort.
    const unused = all.find(({ listeners }) => listeners.size === 0)
    const hasRoom = all.length < (isSlow ? MAX_SLOW_THREADS : MAX_THREADS)
    return unused ?? (hasRoom ? Object.assign(this.#open(), { isSlow }) : calmest(own.length > 0 ? own : all))
  }

  #open(): Thread {
    const thread: Thread = new Thread(this.#runner, () => this.#threads.delete(thread))
    this.#threads.add(thread)
    this.#watch ??= setInterval(() => this.#tidy(), STUCK_MS / 4).unref()
    return thread
  }

  #tidy(): void {
    for (const thread of this.#threads) {
      const silentMs = performance.now() - thread.heardAt
      if (thread.pending > 0 ? silentMs > STUCK_MS : thread.listeners.size === 0 && silentMs > LINGER_MS)
        thread.end('the thread of the request did not react')
    }
    if (this.#threads.size === 0) void this.stop()
  }
}
