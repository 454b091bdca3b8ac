// What every script finds in its instance, whether it is a job, an agent or a function.
import { EvalFlags, type JSValueHandle, type QuickJS, type QuickJSOptions } from 'quickjs-wasi'
import { WEB_GLOBALS } from '../web.ts'
import { CLONE } from './clone.ts'
import { CONSOLE } from './console.ts'
import { formatValues } from './format.ts'
import { DESCRIBE } from './describe.ts'
import { EVENTS } from './events.ts'
import { FORMS } from './forms.ts'
import { HTTP } from './http.ts'
import { TO_JSON } from './json.ts'
import { STREAMS } from './streams.ts'
import { URL_CALLS, URL_CLASSES } from './url.ts'

/** A part is compiled when a script first uses it, so an instance pays only for what it needs. */
const PARTS: Record<string, string> = {
  clone: CLONE,
  console: CONSOLE,
  describe: DESCRIBE,
  events: EVENTS,
  forms: FORMS,
  http: HTTP,
  json: TO_JSON,
  streams: STREAMS,
  url: URL_CLASSES,
}

/** These take and return JSON values. They keep no state and reach nothing outside the thread. */
const CALLS: Record<string, (...args: never[]) => unknown> = { ...URL_CALLS, format: formatValues }
const MAX_CALL_CHARS = 8_388_608

/**
 * The code that starts a script calls `takeRuntime(print)` once, where `print(stream, text)` receives the console's lines.
 * It gets `toJson` and `checkJson` (json.ts), `show`, which formats any value, and `throwUnhandled`, which throws if a
 * promise was rejected and nothing has handled that. With the option `hasDataOnStdout`, plain data is printed there as JSON.
 */
const SETUP = String.raw`(load, callHost, unhandled) => {
  const { parse, stringify } = JSON
  const parts = {}
  const part = (name) => (parts[name] ??= load(name)(runtime))
  const runtime = {
    part,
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
  for (const [name, from] of [['console', 'console'], ['URL', 'url'], ['URLSearchParams', 'url'], ['structuredClone', 'clone']]) {
    const set = (value) => (Object.defineProperty(globalThis, name, { value, writable: true }), value)
    Object.defineProperty(globalThis, name, { configurable: true, get: () => set(part(from)[name]), set })
  }
  globalThis.takeRuntime = (print, { hasDataOnStdout = false } = {}) => {
    delete globalThis.takeRuntime
    return Object.assign(runtime, { print, hasDataOnStdout })
  }
  return part
}`

const WEB_SETUP = `(part) => {
  for (const [from, names] of Object.entries(${JSON.stringify(WEB_GLOBALS)}))
    for (const name of names) {
      const set = (value) => (Object.defineProperty(globalThis, name, { value, writable: true }), value)
      Object.defineProperty(globalThis, name, { configurable: true, get: () => set(part(from)[name]), set })
    }
  globalThis.self = globalThis
}`

/** The rejected promises that have no handler yet. A handle keeps each alive, so that no other gets its identity. */
export class Rejections {
  readonly #open = new Map<number, [promise: JSValueHandle, reason: JSValueHandle]>()

  readonly track: NonNullable<QuickJSOptions['onUnhandledRejection']> = (promise, reason, isHandled) => {
    for (const handle of this.#open.get(promise.identity) ?? []) handle.dispose()
    if (isHandled) this.#open.delete(promise.identity)
    else this.#open.set(promise.identity, [promise.dup(), reason.dup()])
  }

  /** Returns the reason of the first rejection, and forgets all of them. */
  takeFirst(): JSValueHandle | undefined {
    const [first, ...others] = this.#open.values()
    for (const handle of [first?.[0], ...others.flat()]) handle?.dispose()
    this.#open.clear()
    return first?.[1]
  }
}

function call(name: JSValueHandle, args: JSValueHandle): string {
  if (args.length > MAX_CALL_CHARS) throw 'the value is larger than 8 MiB, so it cannot be logged or parsed as a URL'
  try {
    return JSON.stringify(CALLS[name.toString()]!(...(JSON.parse(args.toString()) as never[])))
  } catch (error) {
    // A string, because an Error would carry the host's stack into the script.
    throw (error as Error).message
  }
}

export function installRuntime(vm: QuickJS, rejections: Rejections, hasWeb: boolean): void {
  const evaluate = (code: string): JSValueHandle => vm.evalCode(code, '<host>', EvalFlags.STRICT)
  // The engine copies the handle that a function returns, and nothing else would free the original.
  let returned: JSValueHandle | undefined
  const define = (name: string, run: (...args: JSValueHandle[]) => JSValueHandle): JSValueHandle =>
    vm.newFunction(`runtime.${name}`, (...args) => {
      returned?.dispose()
      return (returned = run(...args))
    })
  using load = define('load', (name) => evaluate(PARTS[name.toString()]!))
  using callHost = define('call', (name, args) => vm.newString(call(name, args)))
  using unhandled = define('unhandled', () => {
    const list = vm.newArray()
    using reason = rejections.takeFirst()
    if (reason !== undefined) list.setProp('0', reason)
    return list
  })
  using setup = evaluate(SETUP)
  using part = vm.callFunction(setup, vm.undefined, load, callHost, unhandled)
  if (hasWeb) evaluate(WEB_SETUP).consume((web) => vm.callFunction(web, vm.undefined, part).dispose())
}
