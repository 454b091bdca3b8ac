// What every script finds in its instance, whether it is a job, an agent or a function.
import { EvalFlags, type JSValueHandle, type QuickJS, type QuickJSOptions } from 'quickjs-wasi'
import type { Bridge } from '../host/bridge.ts'
import { PIECE_BYTES } from '../host/codecs.ts'
import { METHODS } from '../host/crypto.ts'
import { HOST_GLOBALS, WEB_GLOBALS } from '../web.ts'
import { formatValues } from './format.ts'
import { readGuestCode } from './guest-code.ts'
import { polyfill } from './streams.ts'
import { FIELDS, URL_CALLS } from './url.ts'

/** A part is compiled when a script first uses it, so an instance pays only for what it needs. */
const PARTS = new Set('clone console crypto describe encoding events forms host http intl json streams url'.split(' '))
const CONSTANTS: Record<string, Record<string, unknown>> = {
  crypto: { METHODS },
  streams: { PIECE_BYTES },
  url: { FIELDS },
}

let texts: Map<string, string> | undefined

/**
 * The first call reads all files, because an upgrade may replace them under a running thread.
 *
 * @param name - a file of ../guest, without its extension
 */
export function readRuntimeCode(name: string): string {
  const read = (one: string): string => readGuestCode(new URL(`../guest/${one}.js`, import.meta.url), CONSTANTS[one])
  texts ??= new Map([...PARTS, 'setup', 'host-setup', 'job'].map((one) => [one, read(one)]))
  return texts.get(name)!
}

function readPart(name: string): string {
  if (name === 'polyfill') return polyfill()
  if (!PARTS.has(name)) throw 'the runtime has no such part'
  return readRuntimeCode(name)
}

/** These take and return JSON values. They keep no state and reach nothing outside the thread. */
const CALLS: Record<string, (...args: never[]) => unknown> = { ...URL_CALLS, format: formatValues }
const MAX_CALL_CHARS = 8_388_608

const BASIC = { console: ['console'], url: ['URL', 'URLSearchParams'], clone: ['structuredClone'] }
const GLOBALS = {
  basic: JSON.stringify(BASIC),
  web: JSON.stringify({ ...BASIC, ...WEB_GLOBALS }),
  hosted: JSON.stringify({
    ...BASIC,
    ...WEB_GLOBALS,
    ...HOST_GLOBALS,
    streams: [...WEB_GLOBALS.streams, ...HOST_GLOBALS.streams],
  }),
}

const bytecodes = new Map<string, Uint8Array>()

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

interface Options {
  rejections: Rejections
  hasWeb: boolean
  isJob: boolean
  /** Only a script of runtime 2 has one. */
  bridge: Bridge | undefined
}

export function installRuntime(vm: QuickJS, { rejections, hasWeb, isJob, bridge }: Options): void {
  function evaluate(code: string): JSValueHandle {
    // A job must use the same memory whether or not its thread has run another one before.
    if (isJob) return vm.evalCode(code, '<host>', EvalFlags.STRICT)
    return vm.evalBytecode(bytecodes.getOrInsertComputed(code, () => vm.compile(code, '<host>', EvalFlags.STRICT)))
  }
  // The engine copies the handle that a function returns, and nothing else would free the original.
  let returned: JSValueHandle | undefined
  const define = (name: string, run: (...args: JSValueHandle[]) => JSValueHandle): JSValueHandle =>
    vm.newFunction(`runtime.${name}`, (...args) => {
      returned?.dispose()
      returned = undefined
      return (returned = run(...args))
    })
  using load = define('load', (name) => evaluate(readPart(name.toString())))
  using callHost = define('call', (name, args) => vm.newString(call(name, args)))
  using unhandled = define('unhandled', () => {
    const list = vm.newArray()
    using reason = rejections.takeFirst()
    if (reason !== undefined) list.setProp('0', reason)
    return list
  })
  using setup = evaluate(readRuntimeCode('setup'))
  using globals = vm.newString(GLOBALS[bridge !== undefined ? 'hosted' : hasWeb ? 'web' : 'basic'])
  using runtime = vm.callFunction(setup, vm.undefined, load, callHost, unhandled, globals)
  if (bridge === undefined) return
  using host = vm.newObject()
  for (const [name, run] of Object.entries(bridge.functions()))
    define(name, run).consume((made) => host.setProp(name, made))
  evaluate(readRuntimeCode('host-setup')).consume((more) =>
    vm.callFunction(more, vm.undefined, runtime, host).dispose(),
  )
}
