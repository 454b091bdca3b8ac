/** Runs inside QuickJS. The streams of the WHATWG standard, without readers that bring their own buffer. */
export const STREAMS = String.raw`({ part }) => {
  const ignore = () => {}
  const attempt = async (run) => run()
  function deferred() {
    const made = Promise.withResolvers()
    made.promise.catch(ignore)
    return made
  }

  function readable(source, { highWaterMark = source.type === 'bytes' ? 0 : 1, size = () => 1 }) {
    let [queue, reads, queued, state] = [[], [], 0, 'readable']
    let isStarted, isPulling, pullsAgain, isClosing, failure
    const closed = deferred()
    function pull() {
      if (!isStarted || isClosing || state !== 'readable' || (reads.length === 0 && queued >= highWaterMark)) return
      if (isPulling) return void (pullsAgain = true)
      isPulling = true
      attempt(() => source.pull?.(controller)).then(() => {
        const again = pullsAgain
        isPulling = pullsAgain = false
        if (again) pull()
      }, controller.error)
    }
    function close() {
      state = 'closed'
      for (const read of reads.splice(0)) read.resolve({ value: undefined, done: true })
      closed.resolve()
    }
    function checkOpen() {
      if (isClosing || state !== 'readable') throw new TypeError('The stream is closed')
    }
    const controller = {
      get desiredSize() { return state === 'errored' ? null : state === 'closed' ? 0 : highWaterMark - queued },
      enqueue(value) {
        checkOpen()
        if (reads.length > 0) reads.shift().resolve({ value, done: false })
        else queued += queue[queue.push([value, size(value)]) - 1][1]
        pull()
      },
      close() {
        checkOpen()
        isClosing = true
        if (queue.length === 0) close()
      },
      error(error) {
        if (state !== 'readable') return
        ;[state, failure, queue] = ['errored', error, []]
        for (const waiting of [...reads.splice(0), closed]) waiting.reject(error)
      },
    }
    Promise.resolve(source.start?.(controller)).then(() => ((isStarted = true), pull()), controller.error)
    const inner = {
      closed: closed.promise,
      read() {
        inner.isDisturbed = true
        if (state === 'errored') return Promise.reject(failure)
        if (state === 'closed') return Promise.resolve({ value: undefined, done: true })
        if (queue.length === 0) return new Promise((resolve, reject) => (reads.push({ resolve, reject }), pull()))
        const [value, weight] = queue.shift()
        queued -= weight
        isClosing && queue.length === 0 ? close() : pull()
        return Promise.resolve({ value, done: false })
      },
      async cancel(reason) {
        inner.isDisturbed = true
        if (state === 'errored') throw failure
        if (state === 'closed') return
        queue = []
        close()
        await source.cancel?.(reason)
      },
      release() {
        inner.isLocked = false
        for (const read of reads.splice(0)) read.reject(new TypeError('The reader was released'))
      },
    }
    return inner
  }

  const inners = new WeakMap()
  function unlocked(stream) {
    if (stream.locked) throw new TypeError('The stream is locked')
    return inners.get(stream)
  }
  const lock = (stream) => Object.assign(unlocked(stream), { isLocked: true })
  const released = () => Promise.reject(new TypeError('The lock was released'))

  class ReadableStreamDefaultReader {
    #inner
    constructor(stream) { this.#inner = lock(stream) }
    get closed() { return this.#inner?.closed ?? released() }
    read() { return this.#inner?.read() ?? released() }
    cancel(reason) { return this.#inner?.cancel(reason) ?? released() }
    releaseLock() { this.#inner = void this.#inner?.release() }
  }

  class ReadableStream {
    static from(items) {
      const iterator = (items[Symbol.asyncIterator] ?? items[Symbol.iterator]).call(items)
      async function pull(controller) {
        const { done, value } = await iterator.next()
        done ? controller.close() : controller.enqueue(await value)
      }
      return new ReadableStream({ pull, cancel: (reason) => iterator.return?.(reason) }, { highWaterMark: 0 })
    }
    constructor(source = {}, strategy = {}) { inners.set(this, readable(source, strategy)) }
    get locked() { return inners.get(this).isLocked === true }
    async cancel(reason) { return unlocked(this).cancel(reason) }
    getReader(options) {
      if (options?.mode !== undefined) throw new TypeError('Only the default reader is supported')
      return new ReadableStreamDefaultReader(this)
    }
    async *values({ preventCancel } = {}) {
      const reader = this.getReader()
      try {
        for (let step; !(step = await reader.read()).done; ) yield step.value
      } finally {
        if (!preventCancel) await reader.cancel().catch(ignore)
        reader.releaseLock()
      }
    }
    [Symbol.asyncIterator](options) { return this.values(options) }
    pipeThrough({ readable, writable }, options) {
      for (const stream of [this, writable]) unlocked(stream)
      this.pipeTo(writable, options).catch(ignore)
      return readable
    }
    async pipeTo(target, { preventClose, preventAbort, preventCancel, signal } = {}) {
      unlocked(target)
      const [reader, writer] = [this.getReader(), target.getWriter()]
      let failure, interrupt = ignore
      const stop = (error) => ((failure ??= { error }), interrupt(error))
      const unlessStopped = (run) => new Promise((resolve, reject) => (failure ? reject(failure.error) : run().then(resolve, (interrupt = reject))))
      writer.closed.catch(stop)
      signal?.aborted ? stop(signal.reason) : signal?.addEventListener('abort', () => stop(signal.reason))
      try {
        for (let step; !(step = await unlessStopped(() => reader.read())).done; ) await unlessStopped(() => writer.write(step.value))
        if (!preventClose) await writer.close()
      } catch (error) {
        await Promise.allSettled([preventAbort || writer.abort(error), preventCancel || reader.cancel(error)])
        throw error
      } finally {
        reader.releaseLock()
        writer.releaseLock()
      }
    }
    tee() {
      const [reader, open] = [this.getReader(), new Set()]
      const pull = () => reader.read().then(
        ({ done, value }) => open.forEach((one) => (done ? open.delete(one) && one.close() : one.enqueue(value))),
        (error) => open.forEach((one) => one.error(error)),
      )
      return [0, 1].map((own) => new ReadableStream({
        start: (controller) => open.add((own = controller)),
        pull,
        cancel: (reason) => open.delete(own) && open.size === 0 && reader.cancel(reason),
      }, { highWaterMark: 0 }))
    }
    get [Symbol.toStringTag]() { return 'ReadableStream' }
  }

  function writable(sink, { highWaterMark = 1, size = () => 1 }) {
    let [queued, ready, closed] = [0, undefined, deferred()]
    let failure, isClosing, aborter
    function fail(error) {
      failure ??= { error }
      for (const waiting of [ready, closed]) waiting?.reject(error)
    }
    const controller = { error: fail, get signal() { return (aborter ??= new (part('events').AbortController)()).signal } }
    let last = Promise.resolve(sink.start?.(controller)).catch(fail)
    function enqueue(run) {
      const done = last.then(() => (failure ? Promise.reject(failure.error) : run()))
      last = done.catch(fail)
      return done.then(ignore)
    }
    // Programs often do not await a write, and learn of a failure from the writer's other promises.
    const handled = (promise) => (promise.catch(ignore), promise)
    const refusal = () => Promise.reject(failure ? failure.error : new TypeError('The stream is closed'))
    const inner = {
      closed: closed.promise,
      desiredSize: () => (failure ? null : highWaterMark - queued),
      ready: () => (failure ? refusal() : queued < highWaterMark ? Promise.resolve() : (ready ??= deferred()).promise),
      write(chunk) {
        if (failure || isClosing) return handled(refusal())
        const weight = size(chunk)
        queued += weight
        return handled(enqueue(async () => {
          await sink.write?.(chunk, controller)
          if ((queued -= weight) < highWaterMark) ready = void ready?.resolve()
        }))
      },
      close() {
        if (failure || isClosing) return handled(refusal())
        isClosing = true
        return handled(enqueue(async () => closed.resolve(void (await sink.close?.()))))
      },
      async abort(reason) {
        if (failure || isClosing) return
        aborter?.abort(reason)
        fail(reason)
        await sink.abort?.(reason)
      },
    }
    return inner
  }

  class WritableStreamDefaultWriter {
    #inner
    constructor(stream) { this.#inner = lock(stream) }
    get closed() { return this.#inner?.closed ?? released() }
    get ready() { return this.#inner?.ready() ?? released() }
    get desiredSize() { return this.#inner.desiredSize() }
    write(chunk) { return this.#inner?.write(chunk) ?? released() }
    close() { return this.#inner?.close() ?? released() }
    abort(reason) { return this.#inner?.abort(reason) ?? released() }
    releaseLock() { this.#inner = void (this.#inner && (this.#inner.isLocked = false)) }
  }

  class WritableStream {
    constructor(sink = {}, strategy = {}) { inners.set(this, writable(sink, strategy)) }
    get locked() { return inners.get(this).isLocked === true }
    getWriter() { return new WritableStreamDefaultWriter(this) }
    async close() { return unlocked(this).close() }
    async abort(reason) { return unlocked(this).abort(reason) }
    get [Symbol.toStringTag]() { return 'WritableStream' }
  }

  class TransformStream {
    constructor(transformer = {}, writableStrategy, readableStrategy) {
      let output, input, demand = deferred()
      function stop(error) {
        input.error(error)
        demand.reject(error)
        demand = deferred()
        demand.reject(error)
      }
      const controller = {
        get desiredSize() { return output.desiredSize },
        enqueue(chunk) {
          output.enqueue(chunk)
          if (output.desiredSize <= 0) demand = (demand.resolve(), deferred())
        },
        error: (error) => (output.error(error), stop(error)),
        terminate: () => (output.close(), stop(new TypeError('The stream was terminated'))),
      }
      const guarded = (run) => attempt(run).catch((error) => (controller.error(error), Promise.reject(error)))
      const transform = (chunk) => (transformer.transform ? transformer.transform(chunk, controller) : controller.enqueue(chunk))
      this.readable = new ReadableStream({
        start: (given) => void (output = given),
        pull: () => demand.resolve(),
        cancel: (reason) => (stop(reason), transformer.cancel?.(reason)),
      }, readableStrategy ?? { highWaterMark: 0 })
      this.writable = new WritableStream({
        start: (given) => ((input = given), guarded(() => transformer.start?.(controller))),
        write: (chunk) => demand.promise.then(() => guarded(() => transform(chunk))),
        close: () => guarded(async () => (await transformer.flush?.(controller), output.close())),
        abort: (reason) => (controller.error(reason), transformer.cancel?.(reason)),
      }, writableStrategy)
    }
  }

  const pass = (controller, chunk) => void (chunk.length > 0 && controller.enqueue(chunk))

  class TextEncoderStream extends TransformStream {
    encoding = 'utf-8'
    constructor() {
      let held = ''
      const encode = (text) => new TextEncoder().encode(text.toWellFormed())
      function transform(chunk, controller) {
        const text = held + chunk
        held = /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(-1) : ''
        pass(controller, encode(text.slice(0, text.length - held.length)))
      }
      super({ transform, flush: (controller) => pass(controller, encode(held)) })
    }
  }

  class TextDecoderStream extends TransformStream {
    constructor(label, options) {
      const decoder = new TextDecoder(label, options)
      super({
        transform: (chunk, controller) => pass(controller, decoder.decode(chunk, { stream: true })),
        flush: (controller) => pass(controller, decoder.decode()),
      })
      this.encoding = decoder.encoding
    }
  }

  class CountQueuingStrategy {
    size = () => 1
    constructor({ highWaterMark }) { this.highWaterMark = highWaterMark }
  }
  class ByteLengthQueuingStrategy {
    size = (chunk) => chunk.byteLength
    constructor({ highWaterMark }) { this.highWaterMark = highWaterMark }
  }

  return {
    ReadableStream, ReadableStreamDefaultReader, WritableStream, WritableStreamDefaultWriter, TransformStream,
    TextEncoderStream, TextDecoderStream, CountQueuingStrategy, ByteLengthQueuingStrategy,
    isDisturbed: (stream) => inners.get(stream).isDisturbed === true,
  }
}`
