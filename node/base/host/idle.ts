import { performance } from 'node:perf_hooks'
import { setImmediate } from 'node:timers/promises'
import { rest } from '../../../protocols/shared/pause.ts'

/** The node counts as idle while its event loop is busy for less than this share of the time. */
const IDLE_UTILISATION = 0.3
const LOOK_MS = 100
const SLICE_MS = 10

type Utilisation = ReturnType<typeof performance.eventLoopUtilization>

/**
 * Resolves when the node is idle, when `withinMs` have passed, or when the signal aborts.
 *
 * @param since - an earlier reading; if the node has been idle since then, there is no wait at all
 */
export async function untilIdle(signal: AbortSignal, withinMs: number, since?: Utilisation): Promise<void> {
  const deadline = performance.now() + withinMs
  let before = since
  while (!signal.aborted && performance.now() < deadline) {
    if (before !== undefined && performance.eventLoopUtilization(before).utilization < IDLE_UTILISATION) return
    before = performance.eventLoopUtilization()
    // The deadline may have passed just now, and Node prints a warning for a negative delay.
    const leftMs = Math.max(0, deadline - performance.now())
    await rest(Math.min(LOOK_MS, leftMs), signal)
  }
}

/** Long work awaits this between its steps. It throws when the work is to stop. */
export type Slice = () => Promise<void>

/** After each 10 ms of work, waits until the node is idle. After `withinMs` it only lets waiting work go first. */
export function createSlice(signal: AbortSignal, withinMs: number): Slice {
  let begunAt = performance.now()
  const deadline = begunAt + withinMs
  return async () => {
    signal.throwIfAborted()
    if (performance.now() - begunAt < SLICE_MS) return
    await setImmediate()
    await untilIdle(signal, deadline - performance.now())
    signal.throwIfAborted()
    begunAt = performance.now()
  }
}
