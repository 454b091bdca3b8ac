/** Runs inside QuickJS. Events have one target, so they neither bubble nor are captured. */
export default ({ host }) => {
  const captures = (options) => host !== undefined && Boolean(Object(options) === options ? options.capture : options)
  let dispatch, abort

  class Event {
    #isStopped = false
    defaultPrevented = false
    target = null
    currentTarget = null
    static {
      dispatch = (event, target, listeners) => {
        event.target = event.currentTarget = target
        for (const listener of listeners) {
          if (event.#isStopped) break
          try {
            listener(event)
          } catch (error) {
            Promise.reject(error)
          }
        }
        return !event.defaultPrevented
      }
    }
    constructor(type, { bubbles = false, cancelable = false, composed = false } = {}) {
      Object.assign(this, { type: String(type), bubbles, cancelable, composed, timeStamp: performance.now() })
    }
    preventDefault() { this.defaultPrevented = this.cancelable }
    stopPropagation() {}
    stopImmediatePropagation() { this.#isStopped = true }
  }

  class CustomEvent extends Event {
    constructor(type, options) {
      super(type, options)
      this.detail = options?.detail ?? null
    }
  }

  class EventTarget {
    #entries = []
    #find(type, listener, options) {
      return this.#entries.find((entry) => entry.type === type && entry.listener === listener && entry.capture === captures(options))
    }
    addEventListener(type, listener, options) {
      if (listener == null || this.#find(type, listener, options) || options?.signal?.aborted) return
      this.#entries.push({ type, listener, once: options?.once, capture: captures(options) })
      options?.signal?.addEventListener('abort', () => this.removeEventListener(type, listener, options))
    }
    removeEventListener(type, listener, options) {
      const found = this.#find(type, listener, options)
      this.#entries = this.#entries.filter((entry) => entry !== found)
    }
    dispatchEvent(event) {
      const calls = this.#entries.filter(({ type }) => type === event.type).map((entry) => () => {
        if (!this.#entries.includes(entry)) return
        if (entry.once) this.removeEventListener(entry.type, entry.listener, entry)
        typeof entry.listener === 'function' ? entry.listener.call(this, event) : entry.listener.handleEvent(event)
      })
      return dispatch(event, this, calls)
    }
  }

  class AbortSignal extends EventTarget {
    #reason
    static {
      abort = (signal, reason = new DOMException('This operation was aborted', 'AbortError')) => {
        if (signal.aborted) return signal
        signal.#reason = reason
        signal.addEventListener('abort', signal.onabort)
        signal.dispatchEvent(new Event('abort'))
        return signal
      }
    }
    static abort(reason) { return abort(new AbortSignal(), reason) }
    static timeout(ms) {
      const signal = new AbortSignal()
      // Jobs and agents have no timers, and their own time limits apply instead.
      globalThis.setTimeout?.(() => abort(signal, new DOMException('The operation timed out', 'TimeoutError')), ms)
      return signal
    }
    static any(signals) {
      const signal = new AbortSignal()
      for (const one of signals) one.aborted ? abort(signal, one.reason) : one.addEventListener('abort', () => abort(signal, one.reason))
      return signal
    }
    get aborted() { return this.#reason !== undefined }
    get reason() { return this.#reason }
    throwIfAborted() { if (this.aborted) throw this.#reason }
    get [Symbol.toStringTag]() { return 'AbortSignal' }
  }

  class AbortController {
    #signal = new AbortSignal()
    get signal() { return this.#signal }
    abort(reason) { abort(this.#signal, reason) }
  }
  return { Event, CustomEvent, EventTarget, AbortSignal, AbortController }
}
