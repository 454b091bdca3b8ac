// A thread of the runner process. Each open request has a QuickJS instance to itself, so stopping one harms no other.
import type { JSValueHandle, QuickJS } from 'quickjs-wasi'
import { cpuMs, createEngine, link, settle, webOf, type WebNeeds, readGuestCode } from '../sandbox/index.ts'
import { CPU_MS, CPU_SHARE, LIMITS, LOAD_CPU_MS, MAX_BODY_BYTES, MEMORY_BYTES, PIECE_BYTES } from './limits.ts'
import type { Order, Program, Report } from './messages.ts'
import { redactorOf } from './redact.ts'
import { Turns } from './turns.ts'

const SANDBOXED_CODE = readGuestCode(new URL('guest/function.js', import.meta.url), { PIECE_BYTES })
const NAMESPACE_CODE = readGuestCode(new URL('guest/namespace.js', import.meta.url))

const MAX_IDLE = 32
/** An instance that has grown beyond this is not kept for another request. */
const SMALL_BYTES = 8 * 2 ** 20
const GARBAGE_BYTES = 32 * 2 ** 20
/** Bounds what a request has open: its timers, and the asks that the node has not answered. */
const [MAX_OPEN, MAX_OPEN_BYTES] = [256, MAX_BODY_BYTES + 2 ** 20]
/** A request may log this many lines, and one more for each second. */
const [MAX_LOGS, MAX_LOG_CHARS] = [100, 16_384]
/** Passing a message to the node costs as much as a small request, so reports wait this long for those that follow. */
const GATHER_MS = 2

interface Loaded extends Program {
  web: WebNeeds
  redact?: (text: string) => string
}

interface Instance {
  key: string
  vm: QuickJS
  drive: JSValueHandle
  bytes: number
}

interface Running {
  id: number
  program: Loaded
  instance?: Instance
  began: number
  /** The node's time minus `performance.now()`. */
  clockMs: number
  limitBytes: number
  leftMs: number
  logs: number
  isAnswered: boolean
  timers: Map<number, NodeJS.Timeout>
  /** The sizes of the open asks. */
  asks: Map<number, number>
}

const programs = new Map<string, Loaded>()
/** The requests that wait for their start, and that the node has not given up. */
const queued = new Set<number>()
const requests = new Map<number, Running>()
/** The most recently used comes last. */
const idle: Instance[] = []
let [totalBytes, garbageBytes] = [0, 0]
let turn: { running: Running; report: Report; deadlineMs: number; stop?: string }
/** Each program has a lane. */
const turns = new Turns()
const unsent: Report[] = []
let sendAt = Infinity

/** No report waits for a thread that has nothing to do. */
function send(report: Report): void {
  if (unsent.push(report) > 1) return flushIfDue()
  sendAt = performance.now() + GATHER_MS
  setImmediate(flush)
}

function flushIfDue(): void {
  if (performance.now() >= sendAt) flush()
}

function flush(): void {
  sendAt = Infinity
  if (unsent.length > 0) link.send(unsent.splice(0))
}

/** The engine cannot interrupt some of its built-in methods, so the runner watches the deadline too. */
function setDeadline(deadlineMs: number): void {
  turn.deadlineMs = deadlineMs
  link.watch(turn.running.id, deadlineMs)
}

function redacted({ program }: Running, text: string): string {
  return (program.redact ??= redactorOf(program.secrets))(text)
}

function setTimer({ id, program, timers }: Running, number: number, delayMs: number): void {
  const fire = (): void => enqueue(program.key, () => timers.delete(number) && step(id, false, { timer: number }))
  clearTimeout(timers.get(number))
  timers.set(number, setTimeout(fire, Math.min(Math.max(delayMs, 0) || 0, 2 * LIMITS.durationMs)))
}

function post(op: string, number: number, text: JSValueHandle, data: JSValueHandle | undefined): void {
  const { running, report } = turn
  const line = (): string => redacted(running, text.toString().slice(0, MAX_LOG_CHARS))
  if (op === 'log') {
    if (running.logs >= MAX_LOGS + (performance.now() - running.began) / 1000) return
    running.logs++
    report.logs.push(line())
  } else if (op === 'fail') report.failure = line()
  else if (op === 'done') report.isDone = true
  else if (op === 'loaded') setDeadline(Math.min(turn.deadlineMs, cpuMs() + running.program.cpuMs))
  else if (op === 'timer') setTimer(running, number, Number(text.toString()))
  else if (op === 'untimer') {
    clearTimeout(running.timers.get(number))
    running.timers.delete(number)
  } else {
    const ask = { op, number, args: text.toString(), bytes: data?.isObject ? data.toUint8Array() : undefined }
    running.asks.set(number, (running.asks.get(number) ?? 0) + ask.args.length + (ask.bytes?.length ?? 0))
    running.isAnswered ||= op === 'head' || op === 'whole'
    if (running.asks.values().reduce((sum, size) => sum + size) > MAX_OPEN_BYTES)
      turn.stop ??= 'the request sends more than 16 MiB at once'
    report.asks.push(ask)
  }
  if (Math.max(running.timers.size, running.asks.size, report.asks.length) > MAX_OPEN)
    turn.stop ??= `the request has more than ${MAX_OPEN} open calls or timers`
}

function shouldStop(): boolean {
  // A script that computes must not hold back the answers of earlier ones.
  flushIfDue()
  if (cpuMs() > turn.deadlineMs) turn.stop ??= 'the request used up its processor time; raise the limit with --cpu'
  return turn.stop !== undefined
}

async function open({ key, script, env, hasAssets, kv, web }: Loaded): Promise<Instance> {
  const nowMs = (): number => turn.running.clockMs + performance.now()
  const vm = await createEngine({ script, memoryBytes: MEMORY_BYTES, shouldStop, nowMs, web })
  using host = vm.newFunction('post', (op, number, text, data) => {
    try {
      if (turn.stop === undefined) post(op.toString(), number.toNumber(), text, data)
    } catch {
      turn.stop ??= 'the script has damaged its environment'
    }
    return vm.undefined
  })
  using opening = vm.newString(JSON.stringify({ main: script.main, env, hasAssets, kv }))
  using sandboxed = vm.evalCode(SANDBOXED_CODE, '<function>')
  using namespaceOf = vm.evalCode(kv === undefined ? '0' : NAMESPACE_CODE, '<namespace>')
  return { key, vm, drive: vm.callFunction(sandboxed, vm.undefined, host, opening, namespaceOf), bytes: 0 }
}

/** The garbage collector frees the instance's memory. Disposing of a damaged instance could hang. */
function discard({ bytes }: Instance): void {
  totalBytes -= bytes
  garbageBytes += bytes
}

function release({ id, instance, timers }: Running, isSound: boolean): void {
  requests.delete(id)
  for (const timer of timers.values()) clearTimeout(timer)
  timers.clear()
  if (instance === undefined) return
  if (isSound && instance.bytes <= 2 * SMALL_BYTES && programs.has(instance.key)) idle.push(instance)
  else discard(instance)
  if (idle.length > MAX_IDLE) discard(idle.shift()!)
}

async function drive(instance: Instance, event: object, bytes?: Uint8Array): Promise<void> {
  const { vm } = instance
  using text = vm.newString(JSON.stringify(event))
  using data = bytes === undefined ? vm.undefined : vm.newUint8Array(bytes)
  vm.callFunction(instance.drive, vm.undefined, text, data).dispose()
  await settle(vm)
}

function measure(instance: Instance, { limitBytes }: Running): void {
  const grown = instance.vm._getMemory().buffer.byteLength - instance.bytes
  instance.bytes += grown
  totalBytes += grown
  const isOver = (): boolean => totalBytes > Math.max(limitBytes, SMALL_BYTES)
  while (isOver() && idle.length > 0) discard(idle.shift()!)
  if (grown === 0 || !isOver()) return
  turn.stop ??= 'the node has no memory left for the request'
  turn.report.isFull = true
}

/** Runs a script until it waits. */
async function step(id: number, isReply: boolean, event: object, bytes?: Uint8Array): Promise<void> {
  const running = requests.get(id)
  const report: Report = { id, isReply, asks: [], logs: [], isDone: running === undefined }
  if (running === undefined) return send(report)
  const isLoaded = running.instance !== undefined
  const earnedMs = CPU_SHARE * (performance.now() - running.began)
  turn = { running, report, deadlineMs: 0 }
  const { cpuMs: limitMs } = running.program
  const usedMs = cpuMs()
  setDeadline(usedMs + (isLoaded ? Math.min(limitMs, running.leftMs + earnedMs) : LOAD_CPU_MS + limitMs - CPU_MS))
  try {
    const instance = (running.instance ??= await open(running.program))
    const began = isLoaded ? usedMs : cpuMs()
    await drive(instance, event, bytes)
    await drive(instance, {})
    running.leftMs -= Math.max(0, cpuMs() - began - (isLoaded ? 0 : LOAD_CPU_MS))
    measure(instance, running)
  } catch (error) {
    turn.stop ??= `the script was stopped: ${redacted(running, String((error as Error).message).slice(0, 1000))}`
  }
  link.watch(0, 0)
  const isWaiting = running.isAnswered || running.timers.size + running.asks.size > 0
  if (!report.isDone && !isWaiting && report.failure === undefined)
    turn.stop ??= 'the request waits for a promise that nothing can settle'
  if (turn.stop !== undefined) Object.assign(report, { isDone: true, asks: [], failure: turn.stop })
  if (report.isDone) release(running, turn.stop === undefined)
  if (isReply || report.isDone || report.failure !== undefined || report.asks.length + report.logs.length > 0)
    send(report)
}

async function start({ id, key, request, now, limitBytes }: Order & { type: 'start' }): Promise<void> {
  if (!queued.delete(id)) return step(id, true, {})
  const [began, program] = [performance.now(), programs.get(key)!]
  const at = idle.findLastIndex((instance) => instance.key === key)
  const own = { id, program, began, clockMs: now - began, limitBytes, leftMs: program.cpuMs }
  const fresh = { logs: 0, isAnswered: false, timers: new Map(), asks: new Map() }
  requests.set(id, { ...own, ...fresh, ...(at >= 0 && { instance: idle.splice(at, 1)[0]! }) })
  await step(id, true, { request })
}

async function handle(order: Order): Promise<unknown> {
  if (order.type === 'load')
    return programs.set(order.program.key, { ...order.program, web: webOf(order.program.script) })
  if (order.type === 'unload') {
    for (const instance of idle.splice(0))
      if (instance.key === order.key) discard(instance)
      else idle.push(instance)
    return programs.delete(order.key)
  }
  if (order.type === 'start') return start(order)
  const running = requests.get(order.id)
  if (order.type === 'end') {
    if (running !== undefined) release(running, false)
    return step(order.id, true, {})
  }
  if ('answer' in order.input) running?.asks.delete(order.input.answer)
  return step(order.id, true, order.input, order.bytes)
}

/** An idle thread would never collect. */
function collect(): void {
  if (garbageBytes < GARBAGE_BYTES) return
  garbageBytes = 0
  globalThis.gc?.()
}

function enqueue(key: string, run: () => unknown): void {
  turns.add(key, () => Promise.resolve(run()).then(collect))
}

link.onMessage((orders: Order[]) => {
  for (const order of orders) {
    if (order.type === 'start') queued.add(order.id)
    if (order.type === 'end') queued.delete(order.id)
    enqueue(order.type === 'load' ? order.program.key : order.key, () => handle(order))
  }
})
