// `readGuestCode` puts the value of FIELDS in place of that name.

/** Runs inside QuickJS. It makes `URL` and `URLSearchParams`, whose work runtime/url.ts does. */
export default ({ call }) => {
  const CUSTOM = Symbol.for('nodejs.util.inspect.custom')
  const text = (value) => ''.concat(value).toWellFormed()
  const parse = (url, base) => call('parseUrl', text(url), base === undefined ? null : text(base))
  const invalid = (input) => Object.assign(new TypeError('Invalid URL'), { code: 'ERR_INVALID_URL', input: text(input) })
  let bind

  function pairOf(given) {
    const pair = typeof given === 'object' ? [...given] : []
    if (pair.length !== 2) throw new TypeError('Each query pair must be an iterable [name, value] tuple')
    return pair.map(text)
  }

  class URLSearchParams {
    #pairs
    #onChange
    static {
      bind = (params, search, onChange) => {
        params.#pairs = call('parseQuery', search)
        params.#onChange = onChange
        return params
      }
    }
    constructor(init) {
      if (Object(init) !== init) this.#pairs = call('parseQuery', text(init ?? ''))
      else this.#pairs = Array.from(Symbol.iterator in init ? init : Object.entries(init), pairOf)
    }
    #change(pairs) {
      this.#pairs = pairs
      this.#onChange?.(this.toString())
    }
    #matcher(name, value) {
      const [wanted, only] = [text(name), value === undefined ? undefined : text(value)]
      return ([key, item]) => key === wanted && (only === undefined || item === only)
    }
    get size() { return this.#pairs.length }
    get(name) { return this.#pairs.find(this.#matcher(name))?.[1] ?? null }
    getAll(name) { return this.#pairs.filter(this.#matcher(name)).map(([, value]) => value) }
    has(name, value) { return this.#pairs.some(this.#matcher(name, value)) }
    append(name, value) {
      this.#pairs.push([text(name), text(value)])
      this.#change(this.#pairs)
    }
    delete(name, value) {
      const matches = this.#matcher(name, value)
      this.#change(this.#pairs.filter((pair) => !matches(pair)))
    }
    set(name, value) {
      const matches = this.#matcher(name)
      const first = this.#pairs.findIndex(matches)
      if (first < 0) return this.append(name, value)
      this.#change(this.#pairs.filter((pair, at) => at === first || !matches(pair)).with(first, [text(name), text(value)]))
    }
    sort() { this.#change(this.#pairs.toSorted(([a], [b]) => (a < b ? -1 : Number(a > b)))) }
    *entries() { for (let at = 0; at < this.#pairs.length; at++) yield [...this.#pairs[at]] }
    *keys() { for (const [name] of this) yield name }
    *values() { for (const [, value] of this) yield value }
    forEach(visit, self) { for (const [name, value] of this) visit.call(self, value, name, this) }
    toString() { return call('writeQuery', this.#pairs) }
    [Symbol.iterator]() { return this.entries() }
    [CUSTOM]() { return 'URLSearchParams { ' + this.#pairs.map((pair) => "'" + pair.join("' => '") + "'").join(', ') + ' }' }
    get [Symbol.toStringTag]() { return 'URLSearchParams' }
  }

  class URL {
    #parts
    #params
    static {
      for (const field of FIELDS) {
        const set = field === 'origin' ? undefined : function (value) { this.#set(field, text(value)) }
        Object.defineProperty(this.prototype, field, { get() { return this.#parts[field] }, set, enumerable: true, configurable: true })
      }
    }
    static canParse(url, base) { return parse(url, base) !== null }
    static parse(url, base) { return URL.canParse(url, base) ? new URL(url, base) : null }
    constructor(url, base) {
      if ((this.#parts = parse(url, base)) === null) throw invalid(url)
    }
    #set(field, value) {
      const parts = field === 'href' ? parse(value) : call('changeUrl', this.#parts.href, field, value)
      if (parts === null) throw invalid(value)
      this.#parts = parts
      if (this.#params !== undefined) this.#bind(this.#params)
    }
    #bind(params) {
      return bind(params, this.#parts.search, (search) => (this.#parts = call('changeUrl', this.#parts.href, 'search', search)))
    }
    get searchParams() { return (this.#params ??= this.#bind(new URLSearchParams())) }
    toString() { return this.#parts.href }
    toJSON() { return this.#parts.href }
    [CUSTOM]() { return { ...this.#parts, searchParams: this.searchParams } }
    get [Symbol.toStringTag]() { return 'URL' }
  }
  return { URL, URLSearchParams }
}
