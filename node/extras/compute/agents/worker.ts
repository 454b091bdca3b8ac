// A thread of the runner process that holds the QuickJS instances of agents.
import { getRandomValues } from 'node:crypto'
import type { JSValueHandle, QuickJS } from 'quickjs-wasi'
import {
  cpuMs,
  createEngine,
  isMarked,
  link,
  needsWeb,
  settle,
  webOf,
  type Script,
  type WebNeeds,
  readGuestCode,
} from '../sandbox/index.ts'
import { SMALL_INSTANCE_BYTES, STEP_CPU_MS, STEP_MEMORY_BYTES } from './limits.ts'
import type { Order, Report, Turn } from './worker-messages.ts'

const SANDBOXED_CODE = readGuestCode(new URL('guest/agent.js', import.meta.url))

const MAX_OUTPUT_CHARS = 524_288
const MAX_LOG_LINES = 100
/** Some operations of the engine cannot be interrupted, so a turn that takes this much processor time ends its worker. */
const MAX_TURN_CPU_MS = 3000
/** Less memory in discarded instances is not worth a collection. */
const GARBAGE_BYTES = 16_777_216

interface Instance {
  vm: QuickJS
  drive: JSValueHandle
  /** The processor time of the current step in its earlier turns. */
  usedMs: number
  bytes: number
}

const scripts = new Map<string, { script: Script; web: WebNeeds | undefined }>()
const instances = new Map<number, Instance>()
let totalBytes = 0
let garbageBytes = 0
let peakBytes = 0
let limitBytes = Infinity
let turn = { now: 0, deadlineMs: Infinity, isOver: false, logs: [] as string[] }

async function open({ instance: id, open: given }: Turn): Promise<Instance> {
  const { script, web } = scripts.get(given!.code)!
  const vm = await createEngine({
    script,
    memoryBytes: STEP_MEMORY_BYTES,
    shouldStop: () => (turn.isOver ||= cpuMs() > turn.deadlineMs),
    nowMs: () => turn.now,
    web,
  })
  using log = vm.newFunction('log', (line) => {
    if (turn.logs.length < MAX_LOG_LINES && line?.isString) turn.logs.push(line.toString().slice(0, 1000))
    return vm.undefined
  })
  const seed = [...getRandomValues(new Int32Array(4))]
  using opening = vm.newString(JSON.stringify({ ...given!.opening, main: script.main, seed }))
  using sandboxed = vm.evalCode(SANDBOXED_CODE, '<agent>')
  const instance = { vm, drive: vm.callFunction(sandboxed, vm.undefined, log, opening), usedMs: 0, bytes: 0 }
  instances.set(id, instance)
  return instance
}

/** The garbage collector frees the instance's memory. Disposing of a damaged instance could hang. */
function discard(id: number): void {
  const bytes = instances.get(id)?.bytes ?? 0
  totalBytes -= bytes
  garbageBytes += bytes
  instances.delete(id)
}

/** An idle thread would never collect, and a job may need the memory. */
function collect(): void {
  if (garbageBytes < Math.max(GARBAGE_BYTES, Math.min(totalBytes / 4, limitBytes - totalBytes))) return
  garbageBytes = 0
  globalThis.gc?.()
}

/** Only a slow collection also shrinks the heap, so it waits until half of the instances' memory has been given up. */
function shrink(): void {
  peakBytes = Math.max(peakBytes, totalBytes)
  if (peakBytes - totalBytes < Math.max(2 * GARBAGE_BYTES, totalBytes)) return
  peakBytes = totalBytes
  garbageBytes = 0
  globalThis.gc?.({ type: 'major', flavor: 'last-resort' })
}

function drive({ vm, drive: sandboxed }: Instance, input: string): string {
  using argument = vm.newString(input)
  using result = vm.callFunction(sandboxed, vm.undefined, argument)
  if (!result.isString) return ''
  if (result.length > MAX_OUTPUT_CHARS) throw new RangeError('the step’s changes and reply are far over 224 KiB')
  return result.toString()
}

async function run(order: Turn): Promise<string> {
  const instance = order.open === undefined ? instances.get(order.instance)! : await open(order)
  if (order.isFirst) instance.usedMs = 0
  const began = cpuMs()
  turn.deadlineMs = began + STEP_CPU_MS - instance.usedMs
  drive(instance, order.input)
  await settle(instance.vm)
  const output = drive(instance, '{}')
  instance.usedMs += cpuMs() - began
  if (turn.isOver) throw new Error('interrupted')
  const bytes = instance.vm._getMemory().buffer.byteLength
  totalBytes += bytes - instance.bytes
  instance.bytes = bytes
  limitBytes = order.limitBytes
  if (totalBytes > limitBytes && bytes > SMALL_INSTANCE_BYTES) discard(order.instance)
  return output
}

async function handle(order: Order): Promise<void> {
  if (order.type === 'discard') return discard(order.instance)
  if (order.type === 'script') {
    const { code, script } = order
    if (script === undefined) return void scripts.delete(code)
    return void scripts.set(code, { script, web: isMarked(script) || needsWeb(script) ? webOf(script) : undefined })
  }
  turn = { now: order.now, deadlineMs: Infinity, isOver: false, logs: [] }
  link.watch(1, cpuMs() + MAX_TURN_CPU_MS)
  const result = await run(order).then(
    (output) => ({ output }),
    (error: Error) => {
      const isOverdue = turn.isOver
      discard(order.instance)
      return { failure: String(error.message).slice(0, 1000), isOverdue }
    },
  )
  link.watch(0, 0)
  const bytes = instances.get(order.instance)?.bytes
  link.send({ ...result, isAwake: bytes !== undefined, bytes: bytes ?? 0, logs: turn.logs } satisfies Report)
}

let queue = Promise.resolve()
link.onMessage((orders: Order[]) => {
  for (const order of orders) queue = queue.then(() => handle(order)).then(collect)
  queue = queue.then(shrink)
})
