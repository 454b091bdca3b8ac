// `readGuestCode` puts the value of PIECE_BYTES in place of that name.

/**
 * The code that runs inside QuickJS beside a function's script. It evaluates to a function that takes the host's
 * `post(op, number, text, bytes)` and the JSON of the script's name and environment, and returns the function through which
 * the worker passes in events. An instance serves one request at a time.
 */
export default (post, opening, namespaceOf) => {
  const { parse, stringify } = JSON
  const { main, env: values, hasAssets, kv = {} } = parse(opening)
  const runtime = takeRuntime((_, text) => post('log', 0, text))
  const http = runtime.part('http')
  const [waiting, timers] = [new Map(), new Map()]
  let count = 0
  let handler, current

  const ask = (op, args = null, bytes) => new Promise((resolve, reject) => {
    post(op, ++count, stringify(args), bytes)
    waiting.set(count, { resolve, reject })
  })
  const streamOf = (next, cancel) => runtime.part('streams').byteStream(next, cancel)
  const signalOf = (own) => (own.aborter ??= new (runtime.part('events').AbortController)()).signal

  function schedule(number, delay) {
    post('timer', number, String(Number(delay)))
    return number
  }
  const timer = (isRepeated) => (run, delay = 0, ...args) =>
    (timers.set(++count, { run, delay, args, isRepeated }), schedule(count, delay))
  const clear = (number) => void (timers.delete(number) && post('untimer', number, ''))
  Object.assign(globalThis, { setTimeout: timer(false), setInterval: timer(true), clearTimeout: clear, clearInterval: clear })

  // Libraries such as hono/adapter choose their way to read variables by the start of this text.
  if (runtime.host !== undefined) globalThis.navigator = { userAgent: 'Cloudflare-Workers (compatible; Kairos)' }

  runtime.send = async (request, op = 'fetch') => {
    const { url, method, headers, redirect, signal } = request
    const bytes = method === 'GET' || method === 'HEAD' ? undefined : await request.bytes()
    signal.throwIfAborted()
    const asked = ask(op, { url, method, redirect, headers: Object.fromEntries(headers) }, bytes)
    const number = count
    if (request.keepalive) current.later.push(asked.catch(() => {}))
    const drop = () => ask('drop', number)
    signal.addEventListener('abort', drop)
    const failed = (error) => Promise.reject(signal.aborted ? signal.reason : Object.assign(new TypeError(error.message), { code: error.code }))
    const head = await asked.catch(failed)
    return http.responseFrom(head, head.hasBody ? streamOf(() => ask('pull', number).catch(failed), drop) : null)
  }

  const env = {
    ...(hasAssets && { ASSETS: { fetch: async (input, init) => runtime.send(new http.Request(input, init), 'asset') } }),
    ...values,
    call: async (skill, params = {}) => ask('call', { skill, params: parse(runtime.toJson(params, 'the parameters of ' + skill, 'output')) }),
  }

  // Twelve of the largest values stay within what a request may have open. Further calls wait in the script's own memory.
  const MAX_KV_CALLS = 12
  async function askInTurn(op, args) {
    const own = current
    if (++own.kvCalls > MAX_KV_CALLS) await new Promise((resolve) => own.kvQueue.push(resolve))
    try {
      return await ask(op, args)
    } finally {
      own.kvCalls--
      own.kvQueue.shift()?.()
    }
  }

  for (const [name, prefix] of Object.entries(kv)) env[name] = namespaceOf(prefix, askInTurn, http.Response)

  async function write(chunk) {
    if (typeof chunk !== 'string' && !ArrayBuffer.isView(chunk) && !(chunk instanceof ArrayBuffer))
      throw new TypeError('the stream of a response must hold bytes or text')
    const bytes = http.toBytes(chunk)
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) await ask('write', null, bytes.subarray(at, at + PIECE_BYTES))
  }

  async function respond(own, response, isHead) {
    if (!(response instanceof http.Response) || response.status === 0)
      throw new TypeError('fetch must return a Response, but it returned ' + runtime.show(response))
    const source = http.take(response)
    const head = { status: response.status, headers: http.pairsOf(response.headers) }
    if (http.isStream(source)) {
      const reader = (own.reader = source.getReader())
      await ask('head', head)
      if (isHead || own.isAborted) await reader.cancel()
      for (let step; !(step = await reader.read()).done; ) await write(step.value)
    } else {
      const bytes = source === null ? undefined : http.toBytes(source)
      if (!(bytes?.length > PIECE_BYTES)) return post('whole', 0, stringify(head), bytes)
      await ask('head', { ...head, length: bytes.length })
      if (!isHead) await write(bytes)
    }
    post('close', 0, 'null')
  }

  async function load() {
    const { default: exported } = await import('./' + main)
    if (typeof exported?.fetch !== 'function')
      throw new TypeError(main + ' must have a default export with the method fetch(request, env)')
    handler = exported
    post('loaded', 0, '')
  }

  async function serve(head) {
    const own = (current = { later: [], kvCalls: 0, kvQueue: [] })
    try {
      if (handler === undefined) await load()
      if (head !== null) {
        const body = head.hasBody ? streamOf(() => ask('read')) : null
        const request = http.requestFrom({ ...head, body, signalOf: () => signalOf(own) })
        const waitUntil = (promise) => void own.later.push(Promise.resolve(promise).catch(console.error))
        await respond(own, await handler.fetch(request, env, { waitUntil, passThroughOnException() {} }), head.method === 'HEAD')
      }
    } catch (error) {
      post('fail', 0, runtime.show(error))
    }
    for (const promise of own.later) await promise
    if (own === current) post('done', 0, '')
  }

  function handle({ request, answer, value, error, timer, isAborted }, bytes) {
    if (request !== undefined) {
      waiting.clear()
      timers.clear()
      serve(request)
    } else if (answer !== undefined) {
      const asked = waiting.get(answer)
      waiting.delete(answer)
      if (error === undefined) asked?.resolve(bytes ?? value)
      else asked?.reject(Object.assign(new Error(error.message), { code: error.code }))
    } else if (timer !== undefined) {
      const { run, delay, args, isRepeated } = timers.get(timer)
      isRepeated ? schedule(timer, delay) : timers.delete(timer)
      run(...args)
    } else if (isAborted) {
      current.isAborted = true
      signalOf(current)
      current.aborter.abort()
      current.reader?.cancel().catch(console.error)
    } else runtime.throwUnhandled()
  }

  return (text, bytes) => {
    try {
      handle(parse(text), bytes)
    } catch (error) {
      console.error(error)
    }
  }
}
