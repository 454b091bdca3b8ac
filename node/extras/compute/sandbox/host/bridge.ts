// Answers what a script of runtime 2 asks of Node. The other end is guest/host.js, and a script can tamper with it.
import type { JSValueHandle, QuickJS } from 'quickjs-wasi'
import { borrow } from '../cpu-time.ts'
import type { Script } from '../script.ts'
import { Codecs } from './codecs.ts'
import { cryptoCalls, fieldsOf, keyOf, type Conditions } from './crypto.ts'
import { compare, dateText, format, INTL_CALLS } from './intl.ts'
import { inSource } from './stack.ts'

const MAX_TEXT_CHARS = 2 ** 21
const CHECK_EVERY_MS = 10

interface Options extends Conditions {
  script: Script
  memoryBytes: number
  shouldStop(): boolean
}

type Calls = Record<string, (...args: never[]) => unknown>

/** A message is JSON, in which every value that JSON lacks, and every array, is a pair of a tag and its content. */
function unpack(value: unknown, blobs: readonly Uint8Array[]): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (!Array.isArray(value))
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, unpack(field, blobs)]))
  const [tag, content] = value
  if (tag === 'array') return content.map((item: unknown) => unpack(item, blobs))
  if (tag === 'bytes') return blobs[content]
  if (tag === 'key') return keyOf(content)
  if (tag === 'number') return Number(content)
  if (tag === 'bigint') return BigInt(content)
  return tag === 'symbol' ? Symbol() : undefined
}

function pack(value: unknown, blobs: Uint8Array[]): unknown {
  if (value === undefined) return []
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return ['array', value.map((item) => pack(item, blobs))]
  if (value instanceof ArrayBuffer) return ['buffer', blobs.push(new Uint8Array(value))]
  if (value instanceof Uint8Array) return ['bytes', blobs.push(value)]
  const key = fieldsOf(value)
  if (key !== undefined) return ['key', key]
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, pack(field, blobs)]))
}

export class Bridge {
  readonly #vm: QuickJS
  readonly #options: Options
  readonly #calls: Calls
  readonly #slowCalls: Calls
  /** A script keeps its further slow calls in its own memory. */
  #pending: { run(): unknown; resolve: JSValueHandle } | undefined
  #checkedAt = 0

  constructor(vm: QuickJS, options: Options) {
    const [codecs, { subtle, random }] = [new Codecs(vm), cryptoCalls(options)]
    this.#vm = vm
    this.#options = options
    this.#calls = { ...INTL_CALLS, ...codecs.calls, random }
    this.#slowCalls = { subtle, convert: codecs.convert }
  }

  get isBusy(): boolean {
    return this.#pending !== undefined
  }

  functions(): Record<string, (...args: JSValueHandle[]) => JSValueHandle> {
    const vm = this.#vm
    const guarded =
      (run: (...args: JSValueHandle[]) => JSValueHandle) =>
      (...args: JSValueHandle[]) => {
        try {
          return run(...args)
        } catch (error) {
          // A string, because an Error would carry the host's stack into the script.
          throw String((error as Error).message)
        }
      }
    const timed = (run: (...args: JSValueHandle[]) => JSValueHandle) =>
      guarded((...args) => (this.#checkTime(), run(...args)))
    return {
      inSource: guarded((stack) => vm.newString(inSource(this.#options.script, stack.toString()))),
      format: timed((how, value) => vm.newString(format(how.toString(), value.toNumber()))),
      dateText: timed((how, time, name) => vm.newString(dateText(how.toString(), time.toNumber(), name.toString()))),
      compare: timed((how, a, b) => vm.newNumber(compare(how.toString(), a.toString(), b.toString()))),
      ask: timed((...message) => {
        let outcome: object
        try {
          outcome = { value: this.#read(this.#calls, message)() }
        } catch (error) {
          outcome = failureOf(error)
        }
        return this.#write(outcome)
      }),
      begin: guarded((resolve, ...message) => {
        if (this.isBusy) throw new Error('the host is busy')
        this.#pending = { run: this.#read(this.#slowCalls, message), resolve: resolve.dup() }
        return vm.undefined
      }),
    }
  }

  /** Performs the pending slow call, and gives the script its outcome. */
  async finish(): Promise<void> {
    using resolve = this.#pending!.resolve
    const outcome = await borrow(async () => ({ value: await this.#pending!.run() })).catch(failureOf)
    this.#pending = undefined
    this.#checkTime()
    using answer = this.#write(outcome)
    this.#vm.callFunction(resolve, this.#vm.undefined, answer).dispose()
  }

  /** The engine asks whether to stop only after thousands of operations, each of which could be a costly call. */
  #checkTime(): void {
    // A job pays fuel for each question, and its time limit ends the thread anyway.
    if (this.#options.isJob || performance.now() - this.#checkedAt < CHECK_EVERY_MS) return
    if (this.#options.shouldStop()) throw new Error('interrupted')
    this.#checkedAt = performance.now()
  }

  #read(calls: Calls, [name, text, ...handles]: JSValueHandle[]): () => unknown {
    if (!text!.isString || text!.length > MAX_TEXT_CHARS) throw new RangeError('the arguments are larger than 2 MiB')
    let leftBytes = this.#options.memoryBytes
    const blobs = handles.map((handle) => {
      const bytes = handle.toUint8Array()
      if ((leftBytes -= bytes.length) < 0) throw new RangeError('out of memory')
      return bytes
    })
    const [key, json] = [name!.toString(), text!.toString()]
    if (!Object.hasOwn(calls, key)) throw new TypeError('there is no such call')
    return () => calls[key]!(...(unpack(JSON.parse(json), blobs) as never[]))
  }

  #write(outcome: object): JSValueHandle {
    const [vm, blobs] = [this.#vm, [] as Uint8Array[]]
    const answer = vm.newArray()
    vm.newString(JSON.stringify(pack(outcome, blobs))).consume((text) => answer.setProp('0', text))
    for (const [at, bytes] of blobs.entries())
      vm.newUint8Array(bytes).consume((blob) => answer.setProp(`${at + 1}`, blob))
    return answer
  }
}

function failureOf(error: unknown): object {
  const { name, message } = error as Error
  return { error: { name, message, isDom: error instanceof DOMException } }
}
