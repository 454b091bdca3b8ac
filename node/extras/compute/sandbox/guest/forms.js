/** Runs inside QuickJS. It makes `Blob`, `File` and `FormData`, and reads and writes multipart/form-data. */
export default ({ part }) => {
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

  const invalid = () => new TypeError('The body is not valid form data')
  // A decoder drops a byte order mark only at the start, and a form keeps it.
  const textOf = (bytes) => (bytes[0] === 0xef ? decode(join([Uint8Array.of(32), bytes])).slice(1) : decode(bytes))

  function find(bytes, text, from) {
    const wanted = toBytes(text)
    for (let at = from; (at = bytes.indexOf(wanted[0], at)) >= 0; at++)
      if (bytes[at + 1] === wanted[1] && wanted.every((byte, offset) => bytes[at + offset] === byte)) return at
    throw invalid()
  }

  function readPart(head, bytes) {
    const header = (name) => [...head.matchAll(new RegExp('\r\n[ \t]*' + name + '[ \t]*:([^\r\n]*)', 'gi'))].at(-1)?.[1].trim()
    const fields = new Map()
    for (const [, key, quoted, token] of (header('content-disposition') ?? '').matchAll(/;\s*([^\s;=]+)=\s*(?:"([^"]*)"(?=\s*(?:;|$))|("?[^;\s]*))/g)) {
      if (token?.[0] === '"') throw invalid()
      fields.set(key.toLowerCase(), quoted?.replace(/%(22|0D|0A)/gi, decodeURIComponent) ?? token)
    }
    const [name, filename] = ['name', 'filename'].map((key) => {
      const encoded = /^utf-8'[^']*'(.*)/i.exec(fields.get(key + '*') ?? '')?.[1]
      if (fields.has(key + '*') && !fields.has(key) && encoded === undefined) throw invalid()
      return encoded === undefined ? fields.get(key) : decodeURIComponent(encoded)
    })
    if (name === undefined) throw invalid()
    const isBase64 = header('content-transfer-encoding') === 'base64'
    const content = isBase64 ? Uint8Array.fromBase64(decode(bytes)) : bytes
    const type = (header('content-type') ?? 'text/plain').replace(/.*[^ -~].*/, '')
    return [name, filename === undefined ? textOf(content) : new File([content], filename, { type })]
  }

  function readForm(bytes, type) {
    const form = new FormData()
    if (/^application\/x-www-form-urlencoded/i.test(type)) {
      for (const [name, value] of new (part('url').URLSearchParams)(textOf(bytes))) form.append(name, value)
      return form
    }
    const given = [...type.matchAll(/;\s*([^\s;=]+)=(?:"((?:\\.|[^"\\])*)"|([^;]*))/g)].find(([, key]) => /^boundary$/i.test(key))
    const boundary = given?.[2]?.replace(/\\(.)/g, '$1') ?? given?.[3].trimEnd()
    if (!/^multipart\/form-data\s*;/i.test(type) || !boundary) throw new TypeError('The content type is not that of a form')
    const { length } = toBytes(boundary)
    for (let at = find(bytes, '--' + boundary, 0) + length + 2; bytes[at] !== 45 || bytes[at + 1] !== 45; ) {
      while (bytes[at] === 32 || bytes[at] === 9) at++
      // Anything else after a boundary means that a file holds the boundary, and has been cut there.
      if (bytes[at] !== 13 || bytes[at + 1] !== 10) throw invalid()
      const start = find(bytes, '\r\n\r\n', at) + 4
      const end = find(bytes, '\r\n--' + boundary, at)
      if (end < start - 2) throw invalid()
      // Without the file name on a folded line, the file would be read as text.
      const head = decode(bytes.subarray(at, start)).replace(/;\r\n[ \t]+/g, '; ')
      form.append(...readPart(head, bytes.subarray(start, end)))
      at = end + length + 4
    }
    return form
  }
  return { Blob, File, FormData, bytesOf, readForm, writeForm }
}
