/** Runs inside QuickJS. It makes `Blob`, `File` and `FormData`, and reads and writes multipart/form-data. */
export const FORMS = String.raw`({ part }) => {
  const { toBytes, join, decode } = part('http')
  let bytesOf

  class Blob {
    #bytes
    #type
    static { bytesOf = (blob) => blob.#bytes }
    constructor(parts = [], options) {
      const isNative = (one) => typeof one === 'string' && options?.endings === 'native'
      this.#bytes = join(Array.from(parts, (one) => (one instanceof Blob ? one.#bytes : toBytes(isNative(one) ? one.replace(/\r\n?/g, '\n') : one))))
      this.#type = String(options?.type ?? '').toLowerCase()
    }
    get size() { return this.#bytes.length }
    get type() { return this.#type }
    slice(start, end, type) { return new Blob([this.#bytes.subarray(start, end)], { type }) }
    async bytes() { return this.#bytes.slice() }
    async arrayBuffer() { return this.#bytes.slice().buffer }
    async text() { return decode(this.#bytes) }
    stream() { return part('streams').streamOf(this.#bytes) }
    get [Symbol.toStringTag]() { return 'Blob' }
  }

  class File extends Blob {
    constructor(parts, name, options) {
      super(parts, options)
      Object.assign(this, { name: String(name), lastModified: options?.lastModified ?? Date.now() })
    }
    get [Symbol.toStringTag]() { return 'File' }
  }

  function entryOf(name, value, filename) {
    if (!(value instanceof Blob)) return [String(name), String(value)]
    const isKept = value instanceof File && filename === undefined
    return [String(name), isKept ? value : new File([value], filename ?? 'blob', { type: value.type })]
  }

  class FormData {
    #entries = []
    append(...given) { this.#entries.push(entryOf(...given)) }
    set(name, ...given) {
      const first = this.#entries.findIndex(([key]) => key === String(name))
      this.delete(name)
      this.#entries.splice(first < 0 ? Infinity : first, 0, entryOf(name, ...given))
    }
    delete(name) { this.#entries = this.#entries.filter(([key]) => key !== String(name)) }
    getAll(name) { return this.#entries.filter(([key]) => key === String(name)).map(([, value]) => value) }
    get(name) { return this.getAll(name)[0] ?? null }
    has(name) { return this.get(name) !== null }
    *entries() { for (const entry of this.#entries) yield [...entry] }
    *keys() { for (const [name] of this) yield name }
    *values() { for (const [, value] of this) yield value }
    forEach(visit, self) { for (const [name, value] of this) visit.call(self, value, name, this) }
    [Symbol.iterator]() { return this.entries() }
    get [Symbol.toStringTag]() { return 'FormData' }
  }

  function writeForm(form) {
    const boundary = '----form' + Math.random().toString(36).slice(2) + Math.random().toString(36).slice(2)
    const quoted = (text) => '"' + text.replace(/["\r\n]/g, encodeURIComponent) + '"'
    const parts = [...form].flatMap(([name, value]) => [
      '--' + boundary + '\r\nContent-Disposition: form-data; name=' + quoted(name),
      value instanceof File ? '; filename=' + quoted(value.name) + '\r\nContent-Type: ' + (value.type || 'application/octet-stream') : '',
      '\r\n\r\n', value, '\r\n',
    ])
    return [bytesOf(new Blob([...parts, '--' + boundary + '--\r\n'])), 'multipart/form-data; boundary=' + boundary]
  }

  function find(bytes, text, from) {
    const wanted = toBytes(text)
    for (let at = from; (at = bytes.indexOf(wanted[0], at)) >= 0; at++)
      if (bytes[at + 1] === wanted[1] && wanted.every((byte, offset) => bytes[at + offset] === byte)) return at
    throw new TypeError('The body is not valid form data')
  }

  function readForm(bytes, type) {
    const form = new FormData()
    if (/^application\/x-www-form-urlencoded/i.test(type)) {
      for (const [name, value] of new (part('url').URLSearchParams)(decode(bytes))) form.append(name, value)
      return form
    }
    const boundary = /^multipart\/form-data.*;\s*boundary="?([^";]+)/i.exec(type)?.[1]
    if (boundary === undefined) throw new TypeError('The content type is not that of a form')
    for (let at = find(bytes, '--' + boundary, 0) + boundary.length + 2; bytes[at] !== 45; ) {
      const start = find(bytes, '\r\n\r\n', at) + 4
      const end = find(bytes, '\r\n--' + boundary, start)
      const [head, content] = [decode(bytes.subarray(at, start)), bytes.subarray(start, end)]
      const [name, filename] = [/;\s*name=(?:"([^"]*)"|([^;\s]+))/i, /;\s*filename=(?:"([^"]*)"|([^;\s]+))/i]
        .map((field) => field.exec(head)?.slice(1).join('').replace(/%(22|0D|0A)/g, decodeURIComponent))
      if (name === undefined) throw new TypeError('The body is not valid form data')
      const options = { type: /^content-type:\s*(.*)/im.exec(head)?.[1] ?? 'text/plain' }
      form.append(name, filename === undefined ? decode(content) : new File([content], filename, options))
      at = end + boundary.length + 4
    }
    return form
  }
  return { Blob, File, FormData, bytesOf, readForm, writeForm }
}`
