import { executionAsyncResource } from 'node:async_hooks'
import type { performance as nodePerformance } from 'node:perf_hooks'
import v8 from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isOwnProcess } from './own-process.ts'

const SCAVENGE_AFTER_BYTES = 4 * 1_048_576
/** Buffers are in a burst while they fill that size again within this time. */
const BURST_MS = 1000
/**
 * A process is calm while it stays below these shares of a core and of its event loop's time. The loop shows the work of a
 * starved process, which gets little CPU time. The young generation of a calm process stops growing beyond this size.
 */
const CALM = { cpuShare: 0.25, loopShare: 0.8, youngBytes: 6 * 1_048_576, smoothingMs: 2000 }
/**
 * A calm process shrinks its heap when it has grown by so many bytes and by this share, and at most this often. A larger
 * heap is left to V8, because the pause could cost the cell its leader.
 */
const SHRINK = { bytes: 8 * 1_048_576, share: 0.05, everyMs: 60_000, lookMs: 10_000, maxHeapBytes: 256 * 1_048_576 }
/** A shrink also drops compiled code, which the next burst would need, so it waits for a longer calm. */
const SHRINK_AFTER_MS = 20_000

let gc: NodeJS.GCFunction | undefined
let bufferBytes = 0
let [scavengedAt, burstAt] = [-Infinity, -Infinity]
let onBurst: (() => void) | undefined
let postponedAt = -Infinity
const kept: { tick?: object } = {}

const isGiven = (name: string): boolean => process.execArgv.some((flag) => flag.includes(name))

/** Keeps one task of `process.nextTick` alive, without which a shrink would slow down all later ones (workarounds.md). */
export function keepTickShape(): void {
  process.nextTick(() => (kept.tick = executionAsyncResource()))
}

/** Tunes V8's garbage collector, unless Node was started with these flags (workarounds.md). */
export function tuneHeap(): void {
  // V8 would let the heap grow by a factor of 1.1 (too little to move blocks) to 4 (too much to load a large state).
  if (!isGiven('heap-growing-percent')) v8.setFlagsFromString('--heap-growing-percent=100')
  // After one burst of requests V8 would treat the objects of all later requests as long-lived.
  if (!isGiven('allocation-site-pretenuring')) v8.setFlagsFromString('--no-allocation-site-pretenuring')
}

/**
 * Lets the heap grow freely only while the process is busy. V8 doubles the young generation whenever enough objects
 * have survived, however long that took, so a trickle of requests would take it to 128 MiB. When the process is calm
 * again, it gives back what it has gained.
 *
 * @param isSmall - `keepHeapSmall` has set the flags for good
 * @returns the function to call about once a second
 */
export function fitHeapToLoad(isSmall = false): () => void {
  const flags = new Map<string, number>()
  const set = (name: string, value: number): void => {
    if (flags.get(name) !== value && !isSmall && !isGiven(name)) v8.setFlagsFromString(`--${name}=${value}`)
    flags.set(name, value)
  }
  let [before, load] = [readTimes(), 0]
  let shrunk = { at: -Infinity, bytes: process.memoryUsage.rss() }
  let lookedAt = -Infinity
  // The load shows a transfer only after seconds, and until then V8 would collect the whole heap for every 10 MB of it.
  onBurst = () => set('heap-growing-percent', 100)
  return () => {
    const now = readTimes()
    const passedMs = Math.max(1, now.at - before.at)
    const workMs = Math.max((now.cpuMs - before.cpuMs) / CALM.cpuShare, (now.loopMs - before.loopMs) / CALM.loopShare)
    before = now
    // The average smooths out a single costly request, and a short pause in a burst.
    load += (workMs / passedMs - load) * (1 - Math.exp(-passedMs / CALM.smoothingMs))
    const isCalm = load < 1
    set('semi-space-growth-factor', isCalm && youngBytes() >= CALM.youngBytes ? 1 : 2)
    set('heap-growing-percent', isCalm && now.at - burstAt > BURST_MS ? 20 : 100)
    if (!isCalm) postponeShrink()
    if (now.at - postponedAt < SHRINK_AFTER_MS || now.at - shrunk.at < SHRINK.everyMs) return
    if (now.at - lookedAt < SHRINK.lookMs) return
    lookedAt = now.at
    const bytes = process.memoryUsage.rss()
    shrunk.bytes = Math.min(shrunk.bytes, bytes)
    if (bytes - shrunk.bytes < Math.max(SHRINK.bytes, SHRINK.share * shrunk.bytes)) return
    if (v8.getHeapStatistics().used_heap_size > SHRINK.maxHeapBytes) return
    shrinkHeap()
    // The pause is no work, and must not let the heap grow again.
    before = readTimes()
    shrunk = { at: now.at, bytes: process.memoryUsage.rss() }
  }
}

/** A shrink stops the process for a tenth of a second or more, so work that must be punctual keeps postponing it. */
export function postponeShrink(): void {
  postponedAt = performance.now()
}

function readTimes(): { at: number; cpuMs: number; loopMs: number } {
  const { user, system } = process.cpuUsage()
  // The page's type check reaches this file too, and knows only the browser's `performance`.
  const { active } = (performance as unknown as typeof nodePerformance).eventLoopUtilization()
  return { at: performance.now(), cpuMs: (user + system) / 1000, loopMs: active }
}

/** Counts both halves of the young generation. `space_size` omits the second half after a collection of the whole heap. */
function youngBytes(): number {
  const half = v8.getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')
  return half === undefined ? 0 : 2 * (half.space_used_size + half.space_available_size)
}

/**
 * Makes V8 use less memory and more time, for `footprint: small`. The young generation stays small, the heap is
 * collected sooner, and the optimising compilers stay unloaded.
 */
export function keepHeapSmall(): void {
  for (const flag of [
    '--semi-space-growth-factor=1',
    '--heap-growing-percent=20',
    '--max-optimized-bytecode-size=0',
    '--no-maglev',
  ])
    v8.setFlagsFromString(flag)
}

function collect(options: NodeJS.GCOptions): void {
  gc ??= globalThis.gc ?? exposeGc()
  gc(options)
}

/** Collects the whole heap, for a caller that learns from weak references what is still in use. */
export function collectGarbage(): void {
  collect({ type: 'major' })
}

/** Collects the whole heap and returns its empty pages, also those of the young generation, to the system. */
export function shrinkHeap(): void {
  collect({ type: 'major', flavor: 'last-resort' })
}

/**
 * Counts bytes that pass through short-lived buffers, and frees these while they are young.
 *
 * Buffers take almost no room in the young generation, so V8 would let them pile up until it collects the whole heap.
 */
export function countBuffers(bytes: number): void {
  if (!isOwnProcess()) return
  bufferBytes += bytes
  if (bufferBytes < SCAVENGE_AFTER_BYTES) return
  bufferBytes = 0
  const now = performance.now()
  if (now - scavengedAt < BURST_MS) noteBurst()
  scavengedAt = now
  collect({ type: 'minor' })
}

/** Lets the heap grow freely while blocks are being moved. */
export function noteBurst(): void {
  burstAt = performance.now()
  onBurst?.()
}

function exposeGc(): NodeJS.GCFunction {
  v8.setFlagsFromString('--expose-gc')
  const exposed = runInNewContext('gc') as NodeJS.GCFunction
  v8.setFlagsFromString('--no-expose-gc')
  return exposed
}
