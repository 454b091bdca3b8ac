import v8 from 'node:v8'
import { runInNewContext } from 'node:vm'

const SCAVENGE_AFTER_BYTES = 2 * 1_048_576
const GROWTH_FLAG = '--heap-growing-percent'

let gc: NodeJS.GCFunction | undefined
let bufferBytes = 0

/**
 * Has the whole heap collected when it has doubled, unless Node was told otherwise. V8's own choice is between 1.1 and 4
 * times: the first while blocks are moved, ten collections a second; the second while a large state is loaded.
 */
export function fixHeapGrowth(): void {
  if (!process.execArgv.some((flag) => flag.startsWith(GROWTH_FLAG))) v8.setFlagsFromString(`${GROWTH_FLAG}=100`)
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
