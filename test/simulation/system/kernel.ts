/** One queue of events for all simulated processes. Only one thing happens at a time, so a seed fixes the whole run. */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { crc32 } from 'node:zlib'
import { Dice } from '../dice.ts'
import { Meter } from './meter.ts'

export const LOOPBACK = '127.0.0.1'

/** What the kernel knows of a machine. */
export interface Hardware {
  readonly name: string
  readonly host: string
  readonly meter: Meter
  clockErrorMs: number
  isPaused: boolean
  isOff: boolean
}

export const state = {
  nowMs: 0,
  calendarMs: 0,
  /** Draws the delays of the network and the disks, and what a power cut loses. */
  dice: new Dice(0),
  counts: {} as Record<string, number>,
  onTrace: undefined as ((line: string) => void) | undefined,
  onFailure: (_error: unknown): void => undefined,
}

/** The owner of events and resources: a simulated process, or the tester. No event of a dead task runs. */
export class Task {
  readonly machine: Hardware
  readonly startedMs = state.nowMs
  /** What the system closes when the task ends, with the function that closes it. */
  readonly held = new Map<unknown, () => unknown>()
  isDead = false
  isStopped = false
  hasOpenedStore = false
  /** Ends the task at a later call to the disk or the network. */
  trap: { callsLeft: number; spring(): void } | undefined

  constructor(machine: Hardware) {
    this.machine = machine
  }

  /** Counts a call to the disk or the network. @returns false if the task is dead, so that the call must have no effect */
  survivesCall(): boolean {
    if (this.trap !== undefined && --this.trap.callsLeft === 0) this.trap.spring()
    return !this.isDead
  }

  onUncaught(error: unknown, _origin?: string): void {
    state.onFailure(error)
  }
}

/** Unwinds the stack of a process that has died in a synchronous call. Whatever catches it can no longer have an effect. */
export const DEATH = Object.freeze({ name: 'Error', message: 'the simulated process has ended' })

export const running = new AsyncLocalStorage<Task>()
/** The code that has booted the system. No fault affects it. */
export const tester = new Task({
  name: 'tester',
  host: LOOPBACK,
  meter: new Meter(),
  clockErrorMs: 0,
  isPaused: false,
  isOff: false,
})
export const currentTask = (): Task => running.getStore() ?? tester

/** The task and the asynchronous context in which a callback was registered. */
export class Scope extends AsyncResource {
  readonly owner = currentTask()

  constructor() {
    super('simulated')
  }
}

export const testerScope = new Scope()

export interface PlannedEvent {
  atMs: number
  order: number
  kind: string
  /** Both are undefined once the event is cancelled. */
  scope: Scope | undefined
  run: (() => void) | undefined
}

const hash = new Uint32Array(2)

function addToDigest(value: number): void {
  hash[0] = Math.imul(hash[0]! ^ value, 0x9e3779b1) ^ (hash[1]! >>> 15)
  hash[1] = Math.imul(hash[1]! + hash[0], 0x85ebca6b) ^ (hash[0] >>> 13)
}

export const digest = (): string => Array.from(hash, (half) => half.toString(16).padStart(8, '0')).join('')

/** Adds bytes that a process has sent, stored or printed to the digest by which two runs are compared. */
export function trace(what: string, data: Uint8Array | string): void {
  const checksum = data.length === 0 ? 0 : crc32(data)
  addToDigest(checksum)
  state.onTrace?.(`  ${what} ${typeof data === 'string' ? JSON.stringify(data) : `${data.length} ${checksum}`}`)
}

export function count(name: string, amount = 1): void {
  state.counts[name] = (state.counts[name] ?? 0) + amount
}

/** Fails the whole run, because the program may catch the error and go on as no real node would. */
export function unsimulated(what: string): never {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 12
  const error = new Error(`${what} is not simulated (used on ${currentTask().machine.name})`)
  Error.stackTraceLimit = stackTraceLimit
  state.onFailure(error)
  throw error
}

let heap: PlannedEvent[] = []
/** The events that became due while their task was paused. */
const postponed: PlannedEvent[] = []
let lastOrder = 0

const compareEvents = (a: PlannedEvent, b: PlannedEvent): number => a.atMs - b.atMs || a.order - b.order
const isLive = ({ scope }: PlannedEvent): boolean => scope !== undefined && !scope.owner.isDead

function enqueue(event: PlannedEvent): PlannedEvent {
  let place = heap.length
  while (place > 0) {
    const parent = (place - 1) >> 1
    if (compareEvents(event, heap[parent]!) > 0) break
    heap[place] = heap[parent]!
    place = parent
  }
  heap[place] = event
  planSteps()
  return event
}

function takeFirst(): PlannedEvent {
  const first = heap[0]!
  const last = heap.pop()!
  let place = 0
  for (let child = 1; child < heap.length; child = 2 * place + 1) {
    if (child + 1 < heap.length && compareEvents(heap[child + 1]!, heap[child]!) < 0) child++
    if (compareEvents(last, heap[child]!) < 0) break
    heap[place] = heap[child]!
    place = child
  }
  if (first !== last) heap[place] = last
  return first
}

export function after(ms: number, kind: string, run: () => void, scope = new Scope()): PlannedEvent {
  const event = { atMs: state.nowMs + ms, order: ++lastOrder, kind, run, scope }
  return scope.owner.isDead ? event : enqueue(event)
}

/** Does synchronous work after a virtual delay, as Node's thread pool would. */
export function later<T>(ms: number, kind: string, work: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    after(ms, kind, () => {
      try {
        resolve(work())
      } catch (error) {
        if (error !== DEATH) reject(error)
      }
    })
  })
}

/** Call this when a pause ends. The events of tasks that are still paused are postponed again. */
export function releasePostponed(): void {
  for (const event of postponed.splice(0)) enqueue(event)
}

/** A timer of a dead process would keep all its memory until it is due. A sorted array is a valid heap. */
export function dropDeadEvents(): void {
  heap = heap.filter(isLive).sort(compareEvents)
}

/** Node runs all microtasks between two immediates, so many steps can share a turn of its event loop. */
const STEPS_PER_TURN = 32
const realImmediate = setImmediate
let plannedSteps = 0
let isWaitingOutside = false

function planSteps(): void {
  if (plannedSteps > 0 || isWaitingOutside || heap.length === 0) return
  testerScope.runInAsyncScope(() => {
    for (; plannedSteps < STEPS_PER_TURN; plannedSteps++) realImmediate(step)
  })
}

function step(): void {
  plannedSteps--
  planSteps()
  while (!isWaitingOutside && heap.length > 0) {
    const event = takeFirst()
    if (!isLive(event)) continue
    const { owner } = event.scope!
    if (!owner.isStopped && !owner.machine.isPaused) return runEvent(event, owner)
    postponed.push(event)
  }
}

function runEvent({ atMs, order, kind, scope, run }: PlannedEvent, owner: Task): void {
  state.nowMs = Math.max(state.nowMs, atMs)
  count(kind)
  addToDigest(order ^ (state.nowMs * 1000))
  state.onTrace?.(`${state.nowMs.toFixed(3)} ${owner.machine.name} ${kind}`)
  try {
    scope!.runInAsyncScope(run!)
  } catch (error) {
    owner.onUncaught(error)
  }
}

/** Makes an asynchronous call to the real system after a virtual delay. Everything else stands still until it ends. */
export function outside<T>(ms: number, kind: string, call: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    after(ms, kind, async () => {
      isWaitingOutside = true
      try {
        resolve(await call())
      } catch (error) {
        reject(error)
      }
      isWaitingOutside = false
      planSteps()
    })
  })
}

/** Drops all events, so that the real process can end. */
export function halt(): void {
  heap = []
}
