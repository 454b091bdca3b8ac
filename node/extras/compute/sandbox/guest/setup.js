/**
 * The code that starts a script calls `takeRuntime(print)` once, where `print(stream, text)` receives the console's lines.
 * It gets `toJson` and `checkJson` (json.js), `show`, which formats any value, and `throwUnhandled`, which throws if a
 * promise was rejected and nothing has handled that. With the option `hasDataOnStdout`, plain data is printed there as JSON.
 */
export default (load, callHost, unhandled, globals) => {
  const { parse, stringify } = JSON
  const parts = {}
  const part = (name) => (parts[name] ??= load(name)(runtime))
  const runtime = {
    part,
    Utf8Decoder: TextDecoder,
    call: (name, ...args) => parse(callHost(name, stringify(args))),
    format: (style, values) => runtime.call('format', style, part('describe')(values)),
    show: (value) => (typeof value === 'string' ? value : runtime.format('log', [value])),
    checkJson: (value, place, use) => part('json')(value, place, use),
    toJson: (value, place, use) => (runtime.checkJson(value, place, use), stringify(value)),
    throwUnhandled() {
      for (const reason of unhandled()) {
        const { name = 'Error', message = runtime.show(reason), stack = '' } = reason instanceof Error ? reason : {}
        throw Object.assign(new Error(message + ' (in a promise that nothing awaited)'), { name, stack })
      }
    },
  }
  for (const [from, names] of Object.entries(parse(globals)))
    for (const name of names) {
      const set = (value) => (Object.defineProperty(globalThis, name, { value, writable: true }), value)
      Object.defineProperty(globalThis, name, { configurable: true, get: () => set(part(from)[name]), set })
    }
  if ('Request' in globalThis) globalThis.self = globalThis
  globalThis.takeRuntime = (print, { hasDataOnStdout = false } = {}) => {
    delete globalThis.takeRuntime
    return Object.assign(runtime, { print, hasDataOnStdout })
  }
  return runtime
}
