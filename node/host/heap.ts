import v8 from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isOwnProcess } from './own-process.ts'

const SCAVENGE_AFTER_BYTES = 4 * 1_048_576

let gc: NodeJS.GCFunction | undefined
let bufferBytes = 0

/** Sets V8's collector for a running node, unless Node was told otherwise (docs/dependencies.md, "Node"). */
export function tuneHeap(): void {
  const isGiven = (name: string): boolean => process.execArgv.some((flag) => flag.includes(name))
  // V8's own choice is between 1.1 and 4 times: the first while blocks are moved, the second while a large state is loaded.
  if (!isGiven('heap-growing-percent')) v8.setFlagsFromString('--heap-growing-percent=100')
  // After one burst of requests V8 would take all later ones for long-lived.
  if (!isGiven('allocation-site-pretenuring')) v8.setFlagsFromString('--no-allocation-site-pretenuring')
}

/** @param type - `minor` for young objects alone */
export function collectGarbage(type: 'major' | 'minor'): void {
  gc ??= globalThis.gc ?? exposeGc()
  gc({ type })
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
  collectGarbage('minor')
}

function exposeGc(): NodeJS.GCFunction {
  v8.setFlagsFromString('--expose-gc')
  const exposed = runInNewContext('gc') as NodeJS.GCFunction
  v8.setFlagsFromString('--no-expose-gc')
  return exposed
}
