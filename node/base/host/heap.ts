import v8 from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isOwnProcess } from './own-process.ts'

const SCAVENGE_AFTER_BYTES = 4 * 1_048_576

let gc: NodeJS.GCFunction | undefined
let bufferBytes = 0

/** Tunes V8's garbage collector, unless Node was started with these flags (docs/dependencies.md, "Node"). */
export function tuneHeap(): void {
  const isGiven = (name: string): boolean => process.execArgv.some((flag) => flag.includes(name))
  // V8 would let the heap grow by a factor of 1.1 (too little to move blocks) to 4 (too much to load a large state).
  if (!isGiven('heap-growing-percent')) v8.setFlagsFromString('--heap-growing-percent=100')
  // After one burst of requests V8 would treat the objects of all later requests as long-lived.
  if (!isGiven('allocation-site-pretenuring')) v8.setFlagsFromString('--no-allocation-site-pretenuring')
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
  collect({ type: 'minor' })
}

function exposeGc(): NodeJS.GCFunction {
  v8.setFlagsFromString('--expose-gc')
  const exposed = runInNewContext('gc') as NodeJS.GCFunction
  v8.setFlagsFromString('--no-expose-gc')
  return exposed
}
