/**
 * Connects a script of runtime 2 with host/bridge.ts. `ask` answers at once.
 * `later` is for the work of Node's thread pool, and its calls run one after another.
 */
export default ({ host }) => {
  const { parse, stringify } = JSON
  const ERRORS = { TypeError, RangeError, SyntaxError }
  const MAX_DEPTH = 4
  /** The parts of the runtime enter their keys and locales here, with the packed value that stands for each. */
  const packed = new WeakMap()
  const makers = {}
  let last = Promise.resolve()

  const isBuffer = (value) => value instanceof ArrayBuffer || ArrayBuffer.isView(value)
  function bytesOf(data) {
    if ((data.buffer ?? data).detached) return new Uint8Array()
    return ArrayBuffer.isView(data) ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength) : new Uint8Array(data)
  }

  function pack(value, blobs, isCopied, depth) {
    const type = typeof value
    if (type === 'string' || type === 'boolean' || value === null) return value
    if (type === 'number' || type === 'bigint') return [type, Object.is(value, -0) ? '-0' : String(value)]
    if (type === 'undefined' || type === 'symbol') return [type]
    if (packed.has(value)) return packed.get(value)
    if (isBuffer(value)) return ['bytes', blobs.push(isCopied ? bytesOf(value).slice() : bytesOf(value)) - 1]
    const inner = (item) => pack(item, blobs, isCopied, depth + 1)
    if ([Date, Number, String, Boolean].some((box) => value instanceof box)) return inner(value.valueOf())
    if (depth > MAX_DEPTH || type === 'function') return {}
    if (Symbol.iterator in value) return ['array', Array.from(value, inner)]
    // An option may be inherited, or be a getter of a class.
    const fields = Object.create(null)
    for (let owner = value; owner !== null && owner !== Object.prototype; owner = Object.getPrototypeOf(owner))
      for (const name of Object.getOwnPropertyNames(owner)) if (name !== 'constructor') fields[name] ??= inner(value[name])
    return fields
  }

  function unpack(value, blobs) {
    if (typeof value !== 'object' || value === null) return value
    if (!Array.isArray(value)) {
      for (const name of Object.keys(value)) value[name] = unpack(value[name], blobs)
      return value
    }
    const [tag, content] = value
    if (tag === 'array') return content.map((item) => unpack(item, blobs))
    return tag === 'bytes' ? blobs[content] : tag === 'buffer' ? blobs[content].buffer : makers[tag]?.(content)
  }

  function messageOf(name, args, isCopied) {
    const blobs = []
    return [name, stringify(pack(args, blobs, isCopied, 0)), ...blobs]
  }

  function resultOf(answer) {
    const { value, error } = unpack(parse(answer[0]), answer)
    if (error === undefined) return value
    throw error.isDom ? new DOMException(error.message, error.name) : new (ERRORS[error.name] ?? Error)(error.message)
  }

  const ask = (name, ...args) => resultOf(host.ask(...messageOf(name, args, false)))
  function later(name, ...args) {
    const message = messageOf(name, args, true)
    const answer = last.then(() => new Promise((resolve) => host.begin(resolve, ...message)))
    last = answer.then(() => {}, () => {})
    return answer.then(resultOf)
  }

  const abandoned = new FinalizationRegistry((id) => ask('close', id))
  /** Opens a decoder or a stream of zlib, which is closed at the latest when nothing refers to it. */
  function open(name, ...args) {
    const id = ask(name, ...args)
    const codec = { id, close: () => void (abandoned.unregister(codec) && ask('close', id)) }
    abandoned.register(codec, id, codec)
    return codec
  }
  return { ask, later, open, packed, makers, isBuffer, bytesOf }
}
