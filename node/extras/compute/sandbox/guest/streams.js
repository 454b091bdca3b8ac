// `readGuestCode` puts the value of PIECE_BYTES in place of that name.

/** Runs inside QuickJS. It adds the streams for text and compression, and those of bodies. */
export default ({ part, host }) => {
  const classes = { ...part('polyfill') }
  const { ReadableStream, TransformStream, WritableStreamDefaultWriter } = classes
  const pass = (controller, chunk) => void (chunk.length > 0 && controller.enqueue(chunk))

  // Runtime 1 took any chunk as bytes, left its buffer with the script, iterated over a text, and let a write fail unheeded.
  if (host === undefined) {
    classes.ReadableStream = new Proxy(ReadableStream, {
      construct: (_, [source, strategy], made) => Reflect.construct(ReadableStream, source?.type === undefined ? [source, strategy]
        : [Object.create(source, { type: { value: undefined } }), { highWaterMark: 0, ...strategy }], made),
    })
    const { from } = ReadableStream
    ReadableStream.from = (items) => from(typeof items === 'string' ? [...items] : items)
    Object.defineProperty(classes.ByteLengthQueuingStrategy.prototype, 'size', { value: (chunk) => chunk.byteLength ?? 0, writable: true })
    for (const name of ['write', 'close']) {
      const run = WritableStreamDefaultWriter.prototype[name]
      WritableStreamDefaultWriter.prototype[name] = function (chunk) {
        const promise = run.call(this, chunk)
        return (promise.catch(() => {}), promise)
      }
    }
  }

  class Pair {
    #stream
    constructor(transformer) { this.#stream = new TransformStream(transformer) }
    get readable() { return this.#stream.readable }
    get writable() { return this.#stream.writable }
  }

  class TextEncoderStream extends Pair {
    constructor() {
      let held = ''
      const encode = (text) => new TextEncoder().encode(text.toWellFormed())
      function transform(chunk, controller) {
        const text = held.concat(chunk)
        held = /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(-1) : ''
        pass(controller, encode(text.slice(0, text.length - held.length)))
      }
      super({ transform, flush: (controller) => pass(controller, encode(held)) })
    }
    get encoding() { return 'utf-8' }
  }

  class TextDecoderStream extends Pair {
    #decoder
    constructor(label, options) {
      const decoder = new TextDecoder(label, options)
      super({
        transform: (chunk = null, controller) => pass(controller, decoder.decode(chunk, { stream: true })),
        flush: (controller) => pass(controller, decoder.decode()),
      })
      this.#decoder = decoder
    }
    get encoding() { return this.#decoder.encoding }
    get fatal() { return this.#decoder.fatal }
    get ignoreBOM() { return this.#decoder.ignoreBOM }
  }

  function zipper(format, direction) {
    const { open, later, isBuffer, bytesOf } = part('host')
    const codec = open('openZip', String(format), direction)
    const size = PIECE_BYTES[direction]
    const convert = async (controller, bytes) => pass(controller, await later('convert', codec.id, bytes))
    async function transform(chunk, controller) {
      if (!isBuffer(chunk)) throw new TypeError('A chunk must be an ArrayBuffer or a view of one')
      const bytes = bytesOf(chunk)
      for (let at = 0; at < bytes.length; at += size) await convert(controller, bytes.subarray(at, at + size))
    }
    return { transform, flush: (controller) => convert(controller).finally(codec.close), cancel: codec.close }
  }
  class CompressionStream extends Pair { constructor(format) { super(zipper(format, 'compress')) } }
  class DecompressionStream extends Pair { constructor(format) { super(zipper(format, 'decompress')) } }

  /** A stream of the bytes that 'next' returns until it returns nothing. The stream takes over their buffers. */
  const byteStream = (next, cancel) => new ReadableStream({
    type: 'bytes',
    async pull(controller) {
      let bytes
      do bytes = await next()
      while (bytes?.length === 0)
      if (bytes) return controller.enqueue(bytes)
      controller.close()
      controller.byobRequest?.respond(0)
    },
    cancel,
  })
  const streamOf = (...chunks) => byteStream(() => chunks.shift()?.slice())

  // The standard gives no public way to ask this.
  const isDisturbed = (stream) => stream._disturbed
  return { ...classes, TextEncoderStream, TextDecoderStream, CompressionStream, DecompressionStream, byteStream, streamOf, isDisturbed }
}
