/** Runs inside QuickJS. It makes `Intl` and the locale methods of the built-in types, whose work host/intl.ts does. */
export default ({ part, host }) => {
  const { ask, packed } = part('host')
  const hows = new WeakMap()
  const define = (owner, name, value) => Object.defineProperty(owner, name, { value, writable: true, configurable: true })
  const primitive = (value) => (Object(value) !== value || value instanceof Date ? value : typeof value.valueOf() === 'object' ? String(value) : value.valueOf())
  const Intl = {}

  function segment(how, text) {
    const input = String(text)
    const starts = JSON.parse(ask('intlSegments', how, input))
    function segmentAt(at) {
      const { index, isWordLike } = starts[at]
      return { segment: input.slice(index, starts[at + 1]?.index), index, input, ...(isWordLike !== undefined && { isWordLike }) }
    }
    return {
      *[Symbol.iterator]() { for (let at = 0; at < starts.length; at++) yield segmentAt(at) },
      containing: (at = 0) => (at >= 0 && at < input.length ? segmentAt(starts.findLastIndex(({ index }) => index <= at)) : undefined),
    }
  }

  function use(kind, how, name, args) {
    if (name === 'compare') return host.compare(how, String(args[0]), String(args[1]))
    if (name === 'segment') return segment(how, args[0])
    // The host's clock is not the script's.
    if (kind === 'DateTimeFormat' && args[0] === undefined && !name.includes('Range')) args = [Date.now()]
    // These are the most frequent calls, and a direct call is ten times as fast as a message.
    if (name === 'format' && kind === 'NumberFormat' && typeof args[0] === 'number') return host.format(how, args[0])
    const isTime = kind === 'DateTimeFormat' && (typeof args[0] === 'number' || args[0] instanceof Date)
    if (name === 'format' && isTime && Math.abs(args[0]) <= 8.64e15) return host.format(how, Number(args[0]))
    const value = ask('intlUse', how, name, ...(kind === 'ListFormat' || kind === 'DurationFormat' ? args : args.map(primitive)))
    return name === 'maximize' || name === 'minimize' ? new Intl.Locale(value) : value
  }

  function classOf(kind, members) {
    const isCallable = ['Collator', 'DateTimeFormat', 'NumberFormat'].includes(kind)
    function Made(locales, options) {
      if (new.target === undefined && !isCallable) throw new TypeError('Constructor Intl.' + kind + " requires 'new'")
      if (new.target === undefined) return new Made(locales, options)
      hows.set(this, ask('intlNew', kind, locales, options))
      if (kind === 'Locale') packed.set(this, this.toString())
    }
    for (const [name, isGetter] of members) {
      const run = function (...args) { return use(kind, hows.get(this), name, args) }
      const bound = function () { return (...args) => run.call(this, ...args.slice(0, name === 'format' ? 1 : 2)) }
      if (isGetter) Object.defineProperty(Made.prototype, name, { get: kind === 'Locale' ? run : bound, configurable: true })
      else define(Made.prototype, name, run)
    }
    define(Made.prototype, Symbol.toStringTag, 'Intl.' + kind)
    if (kind !== 'Locale') define(Made, 'supportedLocalesOf', (locales, options) => ask('intlSupported', kind, locales, options))
    return define(Made, 'name', kind)
  }

  for (const [kind, members] of ask('intlShapes')) define(Intl, kind, classOf(kind, members))
  define(Intl, 'getCanonicalLocales', (locales) => ask('intlCanonical', locales))
  define(Intl, 'supportedValuesOf', (key) => ask('intlValues', key))
  define(Intl, Symbol.toStringTag, 'Intl')

  // A sort or a table uses a few locales and options many times.
  const known = new Map()
  function howOf(kind, locales, options) {
    const isPlain = Object(locales) !== locales && (options === undefined || Object.getPrototypeOf(options ?? 0) === Object.prototype)
    if (!isPlain) return ask('intlNew', kind, locales, options)
    const key = options === undefined && typeof locales === 'string' ? kind + ' ' + locales : kind + JSON.stringify({ locales, options })
    if (known.size > 32) known.clear()
    if (!known.has(key)) known.set(key, ask('intlNew', kind, locales, options))
    return known.get(key)
  }

  function dateText(name, date, locales, options) {
    const time = Date.prototype.getTime.call(date)
    if (Number.isNaN(time)) return 'Invalid Date'
    if (options?.[{ toLocaleDateString: 'timeStyle', toLocaleTimeString: 'dateStyle' }[name] ?? Symbol()] !== undefined)
      throw new TypeError(name + ' does not take this style; use toLocaleString')
    return host.dateText(howOf('DateTimeFormat', locales, options), time, name)
  }

  const number = (type) => (_, value, locales, options) =>
    use('NumberFormat', howOf('NumberFormat', locales, options), 'format', [type.prototype.valueOf.call(value)])
  const list = (name, items, locales, options) => Array.from(items, (item) => item?.[name](locales, options) ?? '').join(',')
  const methods = {
    Date: dateText,
    String: (name, text, first, locales, options) => name === 'localeCompare'
      ? host.compare(howOf('Collator', locales, options), String(text), String(first))
      : ask('changeCase', name === 'toLocaleUpperCase', String(text), first),
    Number: number(Number),
    BigInt: number(BigInt),
    Array: list,
    TypedArray: list,
  }
  return { Intl, methods }
}
