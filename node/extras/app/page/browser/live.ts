import type { ReactiveController, ReactiveControllerHost } from 'lit'
import { isAway, refusalOf, type ApiError } from './api.ts'
import { events, type EventType } from './events.ts'
import { keep, recall } from './kept.ts'

interface LiveOptions {
  /** The events after which the document may have changed. Without this and `everyMs`, it is read only once. */
  on?: readonly EventType[]
  /** The minimum time between requests, because many events may arrive at once. */
  restMs?: number
  /** Whether an answer can be hard work for the node. The rest then grows with the time that the answer took. */
  isCostly?: boolean
  /** The polling interval, for data that often changes without an event. */
  everyMs?: number
  /** The name under which the browser stores the document for use without the node. A function may return no name. */
  kept?: string | (() => string | undefined)
}

/** A costly document keeps the node busy for at most a fifth of the time. */
const REST_PER_WORK = 4
const MAX_REST_MS = 60_000
/** No list of events is complete, so nothing stays older than this. */
const EVERY_MS = 30_000

/**
 * A document that follows the node while its element is on the page. It is read again after events, after every action,
 * and now and then. If a request fails, the last value stays and `error` says why, unless `change` was called.
 */
export class Live<T> implements ReactiveController {
  value: T | undefined
  error: ApiError | undefined
  readonly #host: ReactiveControllerHost
  readonly #load: (signal: AbortSignal) => Promise<T>
  readonly #options: LiveOptions
  #ended = new AbortController()
  #isAsking = false
  #isOutdated = false
  #keptAs: string | undefined
  /** Counts the calls of `change`. */
  #question = 0
  #answered = 0

  constructor(host: ReactiveControllerHost, load: (signal: AbortSignal) => Promise<T>, options: LiveOptions = {}) {
    this.#host = host
    this.#load = load
    this.#options = options
    host.addController(this)
  }

  hostConnected(): void {
    const ended = new AbortController()
    this.#ended = ended
    const { on, everyMs } = this.#options
    const follows = (on ?? everyMs) !== undefined
    const forget = events.on(on ?? [], () => this.refresh())
    const told = () => {
      if (events.lostSince === undefined) this.refresh()
      else this.#recall()
      this.#host.requestUpdate()
    }
    const poll = () => (follows || this.error !== undefined) && !document.hidden && this.refresh()
    events.addEventListener('change', told, { signal: ended.signal })
    events.addEventListener('acted', poll, { signal: ended.signal })
    document.addEventListener('visibilitychange', poll, { signal: ended.signal })
    if (events.lostSince !== undefined) this.#recall()
    const timer = setInterval(poll, everyMs ?? EVERY_MS)
    ended.signal.addEventListener('abort', () => {
      forget()
      clearInterval(timer)
    })
    this.refresh()
  }

  hostDisconnected(): void {
    this.#ended.abort()
    this.#isAsking = false
  }

  /** Whether `value` answers the present question. */
  get isCurrent(): boolean {
    return this.#answered === this.#question
  }

  /** Must be called when something else is asked for. The earlier value then stays only while the new one loads. */
  change(): void {
    this.#question++
    if (events.lostSince !== undefined) this.#recall()
    this.refresh()
    this.#host.requestUpdate()
  }

  refresh(): void {
    this.#isOutdated = true
    if (!this.#isAsking) void this.#ask(this.#ended.signal)
  }

  async #ask(signal: AbortSignal): Promise<void> {
    this.#isAsking = true
    while (this.#isOutdated && !signal.aborted) {
      this.#isOutdated = false
      const [name, question] = [this.#name, this.#question]
      const startedMs = performance.now()
      try {
        const value = await this.#load(signal)
        if (signal.aborted) return
        this.value = value
        this.error = undefined
        this.#keptAs = name
        this.#answered = question
        if (name !== undefined) keep(name, value)
      } catch (error) {
        if (signal.aborted) return
        if (isAway(error)) this.#recall()
        else this.#dropOther()
        // The page's frame already reports a node that does not answer.
        const isTold = isAway(error) && this.value !== undefined
        this.error = isTold ? undefined : refusalOf(error)
      }
      this.#host.requestUpdate()
      const { restMs = 500, isCostly } = this.#options
      const earnedMs = isCostly ? Math.min(MAX_REST_MS, REST_PER_WORK * (performance.now() - startedMs)) : 0
      await new Promise((resolve) => setTimeout(resolve, Math.max(restMs, earnedMs)))
    }
    if (!signal.aborted) this.#isAsking = false
  }

  get #name(): string | undefined {
    const { kept } = this.#options
    return typeof kept === 'function' ? kept() : kept
  }

  #dropOther(): void {
    if (!this.isCurrent) this.value = this.#keptAs = undefined
  }

  /** Shows the stored value without waiting for an answer that may never come. */
  #recall(): void {
    this.#dropOther()
    const name = this.#name
    if (name === undefined || name === this.#keptAs) return
    const before = recall<T>(name)
    if (before === undefined) return
    this.#keptAs = name
    this.#answered = this.#question
    this.value = before.value
    this.#host.requestUpdate()
    events.show(before.at)
  }
}
