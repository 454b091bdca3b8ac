/**
 * Runs inside QuickJS. It makes `Headers`, `Request`, `Response` and `fetch`. A body stays text or bytes until a script
 * asks for its stream, so most requests never compile the streams. `runtime.send(request)` performs a `fetch`.
 */
export default (runtime) => {
  const { part } = runtime
  const CUSTOM = Symbol.for('nodejs.util.inspect.custom')
  const TOKEN = /^[\w!#$%&'*+.^|~\x60-]+$/
  const [encoder, decoder] = [new TextEncoder(), new runtime.Utf8Decoder()]
  const decode = (bytes) => decoder.decode(bytes)
  const toBytes = (data) => ArrayBuffer.isView(data) ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : data instanceof ArrayBuffer ? new Uint8Array(data) : encoder.encode(String(data))
  let pairsOf, headersFrom, take, share

  /** Runtime 1 let these mistakes pass. */
  function demand(isRight, message) {
    if (!isRight && runtime.host !== undefined) throw new TypeError(message)
  }

  function join(chunks) {
    const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0))
    chunks.reduce((at, chunk) => (bytes.set(chunk, at), at + chunk.length), 0)
    return bytes
  }

  function nameOf(name) {
    if (!TOKEN.test(name)) throw new TypeError('Invalid header name: ' + name)
    return String(name).toLowerCase()
  }

  function valueOf(name, value) {
    const text = String(value).replace(/^[\t\n\r ]+|(?<![\t\n\r ])[\t\n\r ]+$/g, '')
    if (/[\0\r\n]/.test(text)) throw new TypeError('Invalid value of the header ' + name)
    return text
  }

  class Headers {
    #pairs = []
    #sorted
    static {
      pairsOf = (headers) => headers.#pairs
      headersFrom = (pairs, headers = new Headers()) => ((headers.#pairs = pairs), headers)
    }
    constructor(init) {
      demand(init !== null, 'The headers must be an object or a list of pairs')
      if (init == null) return
      if (#pairs in init && !Object.hasOwn(init, Symbol.iterator)) this.#pairs = init.#pairs.slice()
      else for (const pair of init[Symbol.iterator] ? init : Object.entries(init)) {
        const [name, value, ...more] = pair
        demand(typeof pair === 'object' && pair.length !== 1 && more.length === 0, 'A header must be a pair of a name and a value')
        this.append(name, value)
      }
    }
    #all(name) { return this.#pairs.filter((pair) => pair[0] === name).map((pair) => pair[1]) }
    append(name, value) { this.#pairs.push([nameOf(name), valueOf(name, value)]) }
    set(name, value) {
      const pair = [nameOf(name), valueOf(name, value)]
      ;(this.#pairs = this.#pairs.filter(([key]) => key !== pair[0])).push(pair)
    }
    delete(name) {
      const unwanted = nameOf(name)
      this.#pairs = this.#pairs.filter(([key]) => key !== unwanted)
    }
    get(name) {
      const values = this.#all(nameOf(name))
      return values.length === 0 ? null : values.join(', ')
    }
    has(name) { return this.get(name) !== null }
    getSetCookie() { return this.#all('set-cookie') }
    /** A change replaces the pairs or adds one. */
    #list() {
      if (this.#sorted?.of === this.#pairs && this.#sorted.length === this.#pairs.length) return this.#sorted.list
      const names = [...new Set(this.#pairs.map(([name]) => name))].sort()
      const list = names.flatMap((name) => (name === 'set-cookie' ? this.#all(name) : [this.get(name)]).map((value) => [name, value]))
      return (this.#sorted = { of: this.#pairs, length: this.#pairs.length, list }).list
    }
    /** In runtime 1 an iterator did not see later changes. */
    *entries() {
      const fixed = runtime.host === undefined ? this.#list() : undefined
      for (let at = 0, pair; (pair = (fixed ?? this.#list())[at]); at++) yield [...pair]
    }
    keys() { return this.entries().map(([name]) => name) }
    values() { return this.entries().map(([, value]) => value) }
    forEach(visit, self) { for (const [name, value] of this) visit.call(self, value, name, this) }
    [Symbol.iterator]() { return this.entries() }
    [CUSTOM]() { return Object.fromEntries(this) }
    get [Symbol.toStringTag]() { return 'Headers' }
  }

  function extract(body) {
    if (typeof body === 'string') return [body, 'text/plain;charset=UTF-8']
    if (ArrayBuffer.isView(body) || body instanceof ArrayBuffer) return [toBytes(body).slice()]
    const tag = body[Symbol.toStringTag]
    if (tag === 'ReadableStream') {
      demand(!body.locked && !part('streams').isDisturbed(body), 'The stream of the body is locked or has been read')
      return [body]
    }
    if (tag === 'URLSearchParams') return [String(body), 'application/x-www-form-urlencoded;charset=UTF-8']
    if (tag === 'Blob' || tag === 'File') return [part('forms').bytesOf(body), body.type]
    if (tag === 'FormData') return part('forms').writeForm(body)
    return body[Symbol.asyncIterator] ? [part('streams').ReadableStream.from(body)] : extract(String(body))
  }

  const isStream = (source) => source !== null && typeof source === 'object' && !(source instanceof Uint8Array)

  class Body {
    #source = null
    #isUsed = false
    #headers
    static {
      take = (owner) => {
        if (owner.bodyUsed || owner.#source?.locked) throw new TypeError('The body has already been read')
        owner.#isUsed = owner.#source !== null
        return owner.#source
      }
      share = (owner, copy) => {
        const source = take(owner)
        owner.#isUsed = false
        ;[owner.#source, copy.#source] = isStream(source) ? source.tee() : [source, source?.slice() ?? null]
        return copy
      }
    }
    constructor(body, headers) {
      this.#headers = new Headers(headers ?? undefined)
      if (body == null) return
      const [source, type] = extract(body)
      this.#source = source
      if (type && !this.#headers.has('content-type')) pairsOf(this.#headers).push(['content-type', type])
    }
    get headers() { return this.#headers }
    get bodyUsed() { return this.#isUsed || (isStream(this.#source) && part('streams').isDisturbed(this.#source)) }
    get body() {
      if (this.#source === null || isStream(this.#source)) return this.#source
      this.#source = part('streams').streamOf(this.#isUsed ? undefined : toBytes(this.#source))
      if (this.#isUsed && runtime.host !== undefined) this.#source.getReader()
      return this.#source
    }
    async #all() {
      const source = take(this) ?? ''
      if (!isStream(source)) return source
      const [reader, chunks] = [source.getReader(), []]
      for (let step; !(step = await reader.read()).done; chunks.push(toBytes(step.value)))
        demand(step.value instanceof Uint8Array, 'The stream of a body must hold Uint8Arrays')
      if (runtime.host === undefined) reader.releaseLock()
      return join(chunks)
    }
    async bytes() { return toBytes(await this.#all()) }
    async arrayBuffer() { return (await this.bytes()).slice().buffer }
    async text() {
      const all = await this.#all()
      if (typeof all !== 'string') return decode(all)
      return (all[0] === '\ufeff' && runtime.host !== undefined ? all.slice(1) : all).toWellFormed()
    }
    async json() { return JSON.parse(await this.text()) }
    async blob() { return new (part('forms').Blob)([await this.#all()], { type: this.#headers.get('content-type') ?? '' }) }
    async formData() { return part('forms').readForm(await this.bytes(), this.#headers.get('content-type') ?? '') }
  }

  // The host has checked what a request with this mark is made of.
  const TRUSTED = Symbol()
  /** The values of each option of a request. The first is the default. */
  const CHOICES = {
    cache: ['default', 'no-store', 'reload', 'no-cache', 'force-cache', 'only-if-cached'],
    credentials: ['same-origin', 'omit', 'include'],
    duplex: ['half'],
    mode: ['cors', 'same-origin', 'no-cors'],
    priority: ['auto', 'high', 'low'],
    redirect: ['follow', 'manual', 'error'],
    referrerPolicy: ['', 'no-referrer', 'no-referrer-when-downgrade', 'same-origin', 'origin', 'strict-origin',
      'origin-when-cross-origin', 'strict-origin-when-cross-origin', 'unsafe-url'],
  }
  const DEFAULTS = { integrity: '', keepalive: false, referrer: 'about:client', destination: '', isHistoryNavigation: false, isReloadNavigation: false }

  function optionsOf(init, inherited) {
    const options = { ...inherited }
    for (const name of [...Object.keys(CHOICES), 'integrity', 'referrer']) {
      if (init?.[name] == null) continue
      options[name] = String(init[name])
      demand(CHOICES[name]?.includes(options[name]) ?? true, 'Invalid value of the option ' + name + ': ' + options[name])
    }
    if (init?.keepalive !== undefined) options.keepalive = Boolean(init.keepalive)
    demand(init?.window == null, 'The option window must be null')
    demand(options.cache !== 'only-if-cached' || options.mode === 'same-origin', 'only-if-cached needs the mode same-origin')
    return options
  }

  class Request extends Body {
    #fields
    static {
      for (const name of Object.keys({ ...CHOICES, ...DEFAULTS })) {
        const get = function () { return this.#fields.options?.[name] ?? DEFAULTS[name] ?? CHOICES[name][0] }
        // A script of runtime 1 may keep values of its own under these names.
        if (runtime.host !== undefined || name === 'redirect') Object.defineProperty(this.prototype, name, { get, configurable: true })
      }
    }
    constructor(input, init) {
      if (input === TRUSTED) {
        super(init.body, headersFrom(init.headers))
        this.#fields = init
        return
      }
      const base = input instanceof Request ? input : undefined
      const method = String(init?.method ?? base?.method ?? 'GET').replace(/^(get|head|post|put|delete|options)$/i, (name) => name.toUpperCase())
      if (!TOKEN.test(method)) throw new TypeError('Invalid method: ' + method)
      demand(!/^(connect|trace|track)$/i.test(method), 'The method ' + method + ' is not allowed')
      const [url, options] = [base ? undefined : new (part('url').URL)(input), optionsOf(init, base?.#fields.options)]
      demand(!url?.username && !url?.password, 'The URL of a request cannot hold a user or a password; send the header Authorization')
      const body = init?.body ?? (base && take(base))
      if (body != null && (method === 'GET' || method === 'HEAD')) throw new TypeError('A GET or HEAD request cannot have a body')
      super(body, init?.headers ?? base?.headers)
      const signal = init?.signal ?? base?.signal
      this.#fields = { url: base?.url ?? url.href, method, options, signalOf: signal && (() => signal) }
    }
    get url() { return this.#fields.url }
    get method() { return this.#fields.method }
    get signal() { return (this.#fields.signal ??= this.#fields.signalOf?.() ?? new (part('events').AbortController)().signal) }
    clone() { return share(this, new Request(TRUSTED, { ...this.#fields, body: null, headers: pairsOf(this.headers) })) }
    [CUSTOM]() { return { method: this.method, url: this.url, headers: this.headers } }
    get [Symbol.toStringTag]() { return 'Request' }
  }

  const EMPTY = [204, 205, 304]
  let responseFrom

  class Response extends Body {
    #fields
    static {
      responseFrom = (fields, body) => {
        const response = new Response(EMPTY.includes(fields.status) ? null : body, { headers: fields.headers })
        response.#fields = fields
        return response
      }
    }
    static json(value, init) {
      const [text, headers] = [JSON.stringify(value), new Headers(init?.headers ?? undefined)]
      if (text === undefined) throw new TypeError('The value is not JSON')
      if (!headers.has('content-type')) headers.set('content-type', 'application/json')
      return new Response(text, { status: init?.status, statusText: init?.statusText, headers })
    }
    static redirect(url, status = 302) {
      if (![301, 302, 303, 307, 308].includes(status)) throw new RangeError('Invalid status of a redirect: ' + status)
      return new Response(null, { status, headers: { location: new (part('url').URL)(url).href } })
    }
    static error() { return responseFrom({ status: 0, type: 'error' }, null) }
    constructor(body, init) {
      const status = Math.trunc(init?.status ?? 200)
      if (!(status >= 200 && status <= 599)) throw new RangeError('The status must be between 200 and 599')
      if (body != null && body !== '' && EMPTY.includes(status)) throw new TypeError('A response with the status ' + status + ' cannot have a body')
      demand(init?.statusText == null || !/[^\t\x20-\x7e\x80-\xff]/.test(init.statusText), 'Invalid status text')
      super(EMPTY.includes(status) ? null : body, init?.headers)
      this.#fields = { status, statusText: init?.statusText }
    }
    get status() { return this.#fields.status }
    get statusText() { return String(this.#fields.statusText ?? '') }
    get ok() { return this.status >= 200 && this.status < 300 }
    get url() { return this.#fields.url ?? '' }
    get redirected() { return this.#fields.redirected ?? false }
    get type() { return this.#fields.type ?? 'default' }
    clone() { return share(this, responseFrom({ ...this.#fields, headers: this.headers }, null)) }
    [CUSTOM]() { return { status: this.status, headers: this.headers } }
    get [Symbol.toStringTag]() { return 'Response' }
  }

  async function fetch(input, init) {
    const request = new Request(input, init)
    request.signal.throwIfAborted()
    if (runtime.send === undefined) throw new TypeError('a job has no network; pass the data as an input')
    if (runtime.host !== undefined) applyOptions(request)
    return runtime.send(request)
  }

  /** A script has no origin, cookies or cache, so the other options have nothing to act on. */
  function applyOptions({ cache, headers, integrity, referrer }) {
    demand(integrity === '', 'fetch does not support the option integrity; compare a digest of the body instead')
    demand(referrer === '' || referrer === DEFAULTS.referrer, 'fetch does not support the option referrer; send the header Referer instead')
    demand(cache !== 'only-if-cached', 'fetch has no cache')
    const added = cache === 'no-cache' ? { 'cache-control': 'max-age=0' }
      : cache === 'no-store' || cache === 'reload' ? { 'cache-control': 'no-cache', pragma: 'no-cache' } : {}
    for (const name in added) if (!headers.has(name)) headers.set(name, added[name])
  }

  const requestFrom = (fields) => new Request(TRUSTED, fields)
  return { Headers, Request, Response, fetch, requestFrom, responseFrom, pairsOf, take, isStream, toBytes, join, decode }
}
