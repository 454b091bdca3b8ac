/** Runs inside QuickJS. It turns a list of values into the `Description` from which format.ts rebuilds them. */
export default ({ inSource = String }) => {
  const CUSTOM = Symbol.for('nodejs.util.inspect.custom')
  const MAX_VALUES = 20000
  const MAX_ITEMS = 1000
  const attempt = (read) => { try { return read() } catch {} }
  const first = (items) => Iterator.from(items).take(MAX_ITEMS).toArray()

  function contentOf(value, refer) {
    if (typeof value === 'function') {
      const isClass = /^class\b/.test(Function.prototype.toString.call(value))
      return { kind: isClass ? 'class' : 'function', text: String(value.name) }
    }
    if (Array.isArray(value)) return { kind: 'Array', size: value.length }
    if (value instanceof Map) return { kind: 'Map', size: value.size, items: first(value).flat().map(refer) }
    if (value instanceof Set) return { kind: 'Set', size: value.size, items: first(value).map(refer) }
    if (value instanceof Date) return { kind: 'Date', items: [refer(value.getTime())] }
    if (value instanceof RegExp) return { kind: 'RegExp', items: [value.source, value.flags].map(refer) }
    if (value instanceof Error) {
      const frames = inSource(String(value.stack ?? '')).split('\n').filter((line) => line.trim() !== '' && !/[( ]<\w+>:|\(native\)/.test(line))
      return { kind: 'Error', text: [Error.prototype.toString.call(value), ...frames].join('\n') }
    }
    if (value instanceof ArrayBuffer)
      return { kind: 'ArrayBuffer', size: value.byteLength, items: first(new Uint8Array(value)).map(refer) }
    if (ArrayBuffer.isView(value) && !(value instanceof DataView))
      return { kind: 'typed', text: value[Symbol.toStringTag], size: value.length, items: first(value).map(refer) }
    if ([Number, String, Boolean, BigInt].some((type) => value instanceof type)) return { kind: 'boxed', items: [refer(value.valueOf())] }
  }

  function keysOf(value, { kind, size }) {
    if (kind === 'typed' || kind === 'boxed') return []
    if (kind === 'Array' && size > MAX_ITEMS) return Array.from({ length: MAX_ITEMS }, (_, at) => String(at))
    const isShown = (key) => Object.prototype.propertyIsEnumerable.call(value, key) || (kind === 'Error' && (key === 'cause' || key === 'errors'))
    return Reflect.ownKeys(value).filter(isShown)
  }

  function objectOf(value, refer) {
    const custom = attempt(() => value[CUSTOM]?.(2, {}, String))
    if (typeof custom === 'string') return { kind: 'text', text: custom, fields: [] }
    const prototype = Object.getPrototypeOf(value)
    const name = prototype === null ? null : String(attempt(() => prototype.constructor.name) ?? '')
    if (typeof custom === 'object' && custom !== null) value = custom
    const content = attempt(() => contentOf(value, refer)) ?? { kind: 'Object' }
    const fields = keysOf(value, content).slice(0, MAX_VALUES).flatMap((key) => {
      const field = Object.getOwnPropertyDescriptor(value, key)
      if (field === undefined) return []
      return [[refer(key), 'value' in field ? refer(field.value) : ['accessor', field.get ? 'get' : 'set'], field.enumerable]]
    })
    return { ...content, name, fields }
  }

  return (values) => {
    const places = new Map()
    let count = 0
    function refer(value) {
      const type = typeof value
      count++
      if (type === 'string' || type === 'boolean' || value === null) return value
      if (type === 'symbol') return [type, value.description ?? '']
      if (type !== 'object' && type !== 'function') return [type, Object.is(value, -0) ? '-0' : String(value)]
      if (!places.has(value)) places.set(value, places.size)
      return places.get(value)
    }
    const [roots, objects] = [values.map(refer), []]
    // The loop also visits the objects that it adds, so the outer ones are described first.
    for (const value of places.keys())
      objects.push((count < MAX_VALUES && attempt(() => objectOf(value, refer))) || { kind: 'text', text: '[Object]', fields: [] })
    return { roots, objects }
  }
}
