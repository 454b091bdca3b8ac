import { setImmediate } from 'node:timers/promises'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { createSlice, type Slice } from '../../../base/host/idle.ts'

/** A write of the cell takes several turns of the event loop, and each of them may wait this long. */
const TURN_MS = 0.5
/** On a node that is never idle, the index still gets a slice after this time. */
const MAX_IDLE_WAIT_MS = 2000

/** Lets other work go first after each `turnMs`. */
export function takingTurns(signal: AbortSignal, turnMs: number): Slice {
  let begunAt = performance.now()
  return async () => {
    signal.throwIfAborted()
    if (performance.now() - begunAt < turnMs) return
    await setImmediate()
    begunAt = performance.now()
  }
}

/** Indexing is idle work, except while a caller waits for it. */
export class Pace {
  #waiting = 0
  #hurry = new AbortController()

  async hurrying<T>(wait: () => Promise<T>): Promise<T> {
    this.#waiting += 1
    this.#hurry.abort()
    try {
      return await wait()
    } finally {
      if (--this.#waiting === 0) this.#hurry = new AbortController()
    }
  }

  sliceOf(signal: AbortSignal): Slice {
    const turn = takingTurns(signal, TURN_MS)
    let idle = { until: 0, hurry: this.#hurry, slice: turn }
    return async () => {
      const hurry = this.#hurry
      if (this.#waiting === 0) {
        if (performance.now() > idle.until || idle.hurry !== hurry) {
          const slice = createSlice(anySignal([signal, hurry.signal]), MAX_IDLE_WAIT_MS)
          idle = { until: performance.now() + MAX_IDLE_WAIT_MS, hurry, slice }
        }
        await idle.slice().catch(() => undefined)
      }
      await turn()
    }
  }

  /** An engine works in another process, where the event loop's load does not show, so it rests as long as it has worked. */
  rest(workedMs: number, signal: AbortSignal): Promise<void> {
    return rest(workedMs, anySignal([signal, this.#hurry.signal]))
  }
}
