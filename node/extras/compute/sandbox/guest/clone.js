// oxlint-disable unicorn/no-new-array -- the copy of an array keeps its holes

/** Runs inside QuickJS. The engine's own extension turns boxed values into empty objects and cannot transfer. */
export default () => {
  const ERRORS = { EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError }
  const REFUSED = /^(Promise|Weak\w+|Symbol|URL|URLSearchParams|.*Generator|.*Iterator)$/
  const hidden = (value) => ({ value, writable: true, configurable: true })

  function refuse(what) {
    throw new DOMException(what + ' could not be cloned.', 'DataCloneError')
  }

  function shellOf(value, clone) {
    const tag = Object.prototype.toString.call(value).slice(8, -1)
    if (tag === 'CryptoKey' && Symbol.for('kairos.clone') in value) return value[Symbol.for('kairos.clone')]()
    if (Array.isArray(value)) return new Array(value.length)
    if (value instanceof Map) return new Map()
    if (value instanceof Set) return new Set()
    if (value instanceof Date) return new Date(value.getTime())
    if (value instanceof RegExp) return new RegExp(value.source, value.flags)
    if (value instanceof ArrayBuffer) return value.slice(0)
    if (value instanceof SharedArrayBuffer) return value
    if (ArrayBuffer.isView(value)) return new globalThis[tag](clone(value.buffer), value.byteOffset, value.length ?? value.byteLength)
    if (value instanceof DOMException) return new DOMException(value.message, value.name)
    if (value instanceof Error) return Object.defineProperty(new (ERRORS[value.name] ?? Error)(value.message), 'stack', hidden(value.stack))
    if ([Number, String, Boolean, BigInt].some((type) => value instanceof type)) return Object(value.valueOf())
    return REFUSED.test(tag) ? refuse(tag) : {}
  }

  function structuredClone(root, options) {
    const copies = new Map()
    function clone(value) {
      if (typeof value === 'function' || typeof value === 'symbol') refuse(String(value))
      if (typeof value !== 'object' || value === null) return value
      if (copies.has(value)) return copies.get(value)
      const copy = shellOf(value, clone)
      copies.set(value, copy)
      if (copy instanceof Map) for (const [key, item] of value) copy.set(clone(key), clone(item))
      else if (copy instanceof Set) for (const item of value) copy.add(clone(item))
      else if (copy instanceof Error && 'cause' in value) Object.defineProperty(copy, 'cause', hidden(clone(value.cause)))
      else if (Array.isArray(copy) || Object.getPrototypeOf(copy) === Object.prototype)
        for (const key of Object.keys(value)) Object.defineProperty(copy, key, { ...hidden(clone(value[key])), enumerable: true })
      return copy
    }
    const transferred = [...(options?.transfer ?? [])]
    if (!transferred.every((buffer) => buffer instanceof ArrayBuffer)) refuse('A transferred value that is no ArrayBuffer')
    const copy = clone(root)
    for (const buffer of transferred) buffer.transfer(0)
    return copy
  }
  return { structuredClone }
}
