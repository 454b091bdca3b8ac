import { unlessAborted } from './unless-aborted.ts'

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
      const timer = setTimeout(resolve, ms)
      this.#end = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  end(): void {
    this.#end()
  }
}
