import { unlessAborted } from './unless-aborted.ts'

/** `setTimeout` fires at once for a longer time than this, which is 24.8 days. */
const LONGEST_TIMER_MS = 2 ** 31 - 1

/** Like `setTimeout`, for a time of any length. @returns a function that cancels the timer */
export function setLongTimeout(run: () => void, ms: number, { ref = true } = {}): () => void {
  let timer: ReturnType<typeof setTimeout>
  const wait = (leftMs: number): void => {
    timer =
      leftMs > LONGEST_TIMER_MS
        ? setTimeout(() => wait(leftMs - LONGEST_TIMER_MS), LONGEST_TIMER_MS)
        : setTimeout(run, leftMs)
    if (!ref) timer.unref()
  }
  wait(ms)
  return () => clearTimeout(timer)
}

/** Waits for a time. @throws the signal's reason */
export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  const pause = new Pause()
  return unlessAborted(pause.for(ms), signal).finally(() => pause.end())
}

/** Waits for a time, or until the signal aborts. It never throws. */
export const rest = (ms: number, signal: AbortSignal): Promise<void> => sleep(ms, signal).catch(() => undefined)

/** A wait that can be ended early. */
export class Pause {
  #end = () => {}

  for(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = setLongTimeout(resolve, ms)
      this.#end = () => {
        cancel()
        resolve()
      }
    })
  }

  end(): void {
    this.#end()
  }
}
