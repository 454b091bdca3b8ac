// oxlint-disable kairos/no-english-match -- the text is from QuickJS

/** Runs inside QuickJS. It makes `console`, which passes its lines to the runtime's `print`. */
export default (runtime) => {
  const [counts, timers] = [new Map(), new Map()]
  let indent = ''

  // Other programs parse a job's stdout, so plain data stays JSON there.
  function asData(value) {
    if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return
    try {
      return runtime.toJson(value, 'value', 'shown')
    } catch {}
  }

  function show(stream, value) {
    if (typeof value === 'bigint') return value + (stream === 'stdout' && runtime.hasDataOnStdout ? '' : 'n')
    if (value === null || (typeof value !== 'object' && typeof value !== 'function')) return String(value)
    return (stream === 'stdout' && runtime.hasDataOnStdout && asData(value)) || runtime.show(value)
  }

  function format(stream, values) {
    const isTemplate = values.length > 1 && typeof values[0] === 'string' && /%[sdifjoOc%]/.test(values[0])
    if (!isTemplate) return values.map((value) => show(stream, value)).join(' ')
    // The host sees only copies without methods, so the conversions that call methods happen here.
    const kinds = values[0].match(/%[sdifjoOc%]/g).filter((kind) => kind !== '%%')
    const converted = values.map((value, at) => {
      const kind = typeof value === 'object' && value !== null ? kinds[at - 1] : undefined
      if (kind === '%d') return Number(value)
      const hasOwnText = kind === '%s' && typeof value.toString === 'function' && !String(value.toString).includes('[native code]')
      return hasOwnText ? String(value) : value
    })
    return runtime.format('log', converted)
  }

  const write = (stream, text) => void runtime.print(stream, indent === '' ? text : text.replace(/^/gm, indent))
  const log = (...values) => write('stdout', format('stdout', values))
  const error = (...values) => write('stderr', format('stderr', values))
  const headed = (head, values) => error(values.length === 0 ? head : head + ': ' + format('stderr', values))

  function group(...values) {
    if (values.length > 0) log(...values)
    indent += '  '
  }

  function timeLog(label = 'default', ...values) {
    if (timers.has(label)) log('%s: %dms', label, Date.now() - timers.get(label), ...values)
    else error('No such label ' + label + ' for console.time()')
  }

  const console = {
    log,
    info: log,
    dirxml: log,
    error,
    warn: error,
    debug: error,
    dir: (value) => write('stdout', runtime.format('dir', [value])),
    table: (rows, columns) => write('stdout', runtime.format('table', [rows, columns])),
    assert: (holds, ...values) => void (holds || headed('Assertion failed', values)),
    trace: (...values) => error(Object.assign(new Error(format('stderr', values)), { name: 'Trace' })),
    group,
    groupCollapsed: group,
    groupEnd: () => void (indent = indent.slice(2)),
    count: (label = 'default') => log('%s: %d', label, counts.set(label, (counts.get(label) ?? 0) + 1).get(label)),
    countReset: (label = 'default') => void counts.delete(label),
    time: (label = 'default') => void timers.set(label, Date.now()),
    timeLog,
    timeEnd: (label = 'default') => void (timeLog(label), timers.delete(label)),
    clear() {},
  }
  return { console }
}
