/** Runs inside QuickJS. The engine's own decoder is fast but knows only UTF-8, so the host decodes the rest. */
export default ({ part, Utf8Decoder }) => {
  const PIECE_BYTES = 2 ** 20

  function optionsOf(options) {
    if (options != null && Object(options) !== options) throw new TypeError('The options must be an object')
    return options ?? {}
  }

  class TextDecoder {
    #encoding
    #options
    #own
    #codec
    constructor(label = 'utf-8', options) {
      const { fatal, ignoreBOM } = optionsOf(options)
      this.#encoding = /^utf-?8$/i.test(label) ? 'utf-8' : part('host').ask('encodingOf', String(label))
      this.#options = { fatal: Boolean(fatal), ignoreBOM: Boolean(ignoreBOM) }
      if (this.#encoding === 'utf-8') this.#own = new Utf8Decoder('utf-8', this.#options)
    }
    get encoding() { return this.#encoding }
    get fatal() { return this.#options.fatal }
    get ignoreBOM() { return this.#options.ignoreBOM }
    decode(input = new Uint8Array(), options) {
      const stream = Boolean(optionsOf(options).stream)
      if (!ArrayBuffer.isView(input) && !(input instanceof ArrayBuffer) && !(input instanceof SharedArrayBuffer))
        throw new TypeError('The input must be an ArrayBuffer or a view of one')
      const bytes = input instanceof Uint8Array && input.length > 0 ? input : part('host').bytesOf(input)
      if (this.#own !== undefined) return this.#own.decode(bytes, { stream })
      const { ask, open } = part('host')
      const codec = (this.#codec ??= open('openDecoder', this.#encoding, this.#options))
      try {
        let [text, at] = ['', 0]
        do text += ask('decode', codec.id, bytes.subarray(at, (at += PIECE_BYTES)), stream || at < bytes.length)
        while (at < bytes.length)
        return text
      } finally {
        if (!stream) this.#codec = codec.close()
      }
    }
    get [Symbol.toStringTag]() { return 'TextDecoder' }
  }
  return { TextDecoder }
}
