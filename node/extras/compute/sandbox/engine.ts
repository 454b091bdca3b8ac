import { randomFillSync } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { QuickJS, type JSException, type QuickJSOptions } from 'quickjs-wasi'
import { Bridge } from './host/bridge.ts'
import { NEEDS_RANDOM } from './host/crypto.ts'
import { BUNDLE } from './host/stack.ts'
import { installRuntime, Rejections } from './runtime/install.ts'
import { resolveImport, SOURCE_MAP, type Script } from './script.ts'
import { Stop } from './task.ts'
import { isHosted, type WebNeeds } from './web.ts'

/** Allows about 1000 nested calls. */
const MAX_STACK_BYTES = 256 * 1024
/** The state in which `Math.random` of a repeatable script begins. Stored results were made with its sequence. */
const RANDOM_STATE = 0x69d5159f2d86e13cn

export interface EngineOptions {
  /** The code that the host evaluates can import `./MAIN`. */
  script: Script
  memoryBytes: number
  /** QuickJS calls this about every 10 000 operations, at the same points in every run. True stops the script. */
  shouldStop?: () => boolean
  /** The script's clock. */
  nowMs?: () => number
  /** Adds the web APIs to a script of runtime 1. */
  web?: WebNeeds | undefined
  /** A job pays with fuel and may run for long, whereas a request or a step has a short time. */
  isJob?: boolean
  /** Every run must give the same result, so the script gets no secret randomness. */
  isRepeatable?: boolean
}

const bridges = new WeakMap<QuickJS, Bridge>()
const compiled: Record<string, WebAssembly.Module> = {}

function compile(name: string): WebAssembly.Module {
  const read = (): Uint8Array => readFileSync(createRequire(import.meta.url).resolve(`quickjs-wasi/${name}`))
  return (compiled[name] ??= new WebAssembly.Module(read()))
}

/**
 * Creates a QuickJS instance with the globals of runtime/install.ts, in UTC, that can reach nothing outside itself.
 * The caller must discard the instance after any error that is not a `JSException`.
 */
export async function createEngine(options: EngineOptions): Promise<QuickJS> {
  const { script, memoryBytes, shouldStop = () => false, nowMs = () => 0, web } = options
  const { isJob = false, isRepeatable = false } = options
  let isMade = false
  const extensions = web?.hasCrypto ? ['encoding', 'crypto'] : ['encoding']
  const rejections = new Rejections()
  const vm = await QuickJS.create({
    wasm: compile('quickjs.wasm'),
    extensions: extensions.map((name) => ({ name, wasm: compile(`${name}.so`) })),
    memoryLimit: memoryBytes,
    maxStackSize: MAX_STACK_BYTES,
    timezoneOffset: 0,
    interruptHandler: shouldStop,
    onUnhandledRejection: rejections.track,
    moduleLoader: loaderOf(script),
    wasi: (memory) => ({
      clock_time_get(_clock: number, _precision: bigint, at: number) {
        new DataView(memory.buffer).setBigUint64(at, BigInt(Math.floor(nowMs())) * 1_000_000n, true)
        return 0
      },
      random_get(at: number, length: number) {
        const bytes = new Uint8Array(memory.buffer, at, length)
        // The engine takes its seeds when it starts, with eight bytes for `Math.random`. After that, only the `crypto` of runtime 1 asks.
        if (!isRepeatable) randomFillSync(bytes)
        else if (isMade) throw new Stop('exception', NEEDS_RANDOM)
        else if (length === 8) new DataView(memory.buffer).setBigUint64(at, RANDOM_STATE, true)
        else bytes.fill(0x5a)
        return 0
      },
    }),
  })
  isMade = true
  if (isHosted(script)) bridges.set(vm, new Bridge(vm, { script, memoryBytes, shouldStop, isJob, isRepeatable }))
  installRuntime(vm, { rejections, hasWeb: web !== undefined, isJob, bridge: bridges.get(vm) })
  return vm
}

/** Runs a script until it waits for something other than the host's cryptography and compression. */
export async function settle(vm: QuickJS): Promise<void> {
  const bridge = bridges.get(vm)
  vm.executePendingJobs()
  while (bridge?.isBusy) {
    await bridge.finish()
    vm.executePendingJobs()
  }
}

function loaderOf({ main, files }: Script): NonNullable<QuickJSOptions['moduleLoader']> {
  return {
    normalize(from, specifier) {
      const name = resolveImport(from, specifier, (candidate) => Object.hasOwn(files, candidate))
      // A string, because an Error would carry the host's stack into the script.
      if (name === undefined) throw `cannot import "${specifier}": it is not one of the script's files`
      return name === main && Object.hasOwn(files, SOURCE_MAP) ? BUNDLE : name
    },
    load: (name) => files[name === BUNDLE ? main : name]!,
  }
}

/** One line such as `count.ts:3: TypeError: not a function`. It prefers the script's own files to packages and to the host's `<...>`. */
export function describeException({ name, message, stack }: Pick<JSException, 'name' | 'message' | 'stack'>): string {
  const frames = (stack ?? '').matchAll(/^\s*at (?:.*\()?([^<\s(][^(\n]*?:\d+)(?::\d+)?\)?$/gm)
  const places = Array.from(frames, ([, found]) => found!)
  const place = places.find((one) => !one.includes('node_modules/')) ?? places[0]
  return `${place === undefined ? '' : `${place}: `}${name}: ${message}`
}
