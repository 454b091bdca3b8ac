/**
 * Runs inside QuickJS, and calls the script's default export with the `job` object. It returns the promise of that call,
 * and the check for unhandled rejections.
 */
export default (host, main, given) => {
  const print = (stream, line) => host[stream](encode(line + '\n'))
  const { toJson, throwUnhandled, Utf8Decoder } = takeRuntime(print, { hasDataOnStdout: true })
  const encode = (data, place) => typeof data === 'string' ? new TextEncoder().encode(data)
    : ArrayBuffer.isView(data) ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : data instanceof ArrayBuffer ? new Uint8Array(data) : encode(toJson(data, place, 'output') + '\n')
  function write(path, data) {
    if (data === undefined) throw new TypeError('the data for ' + path + " is undefined; pass '' for an empty file")
    return Promise.resolve(host.write(String(path), encode(data, 'the data for ' + path)))
  }
  const read = (path, { offset = 0, length = Infinity } = {}) => host.read(String(path), offset, length)
  const decode = (bytes) => new Utf8Decoder().decode(bytes)
  const job = {
    ...JSON.parse(given),
    read: async (path, range) => read(path, range),
    text: async (path) => decode(read(path)),
    size: async (path) => host.size(String(path)),
    list: async (path = '.') => JSON.parse(host.list(String(path))),
    stdin: async () => decode(host.stdin()),
    write,
  }
  async function start() {
    const { default: run } = await import(main)
    if (typeof run !== 'function') throw new TypeError(main.slice(2) + ' must have a function as its default export')
    const value = await run(job)
    const line = typeof value === 'string' && !value.endsWith('\n') ? value + '\n' : value
    if (value !== undefined) host.stdout(encode(line, 'the result'))
  }
  return { promise: start(), throwUnhandled }
}
