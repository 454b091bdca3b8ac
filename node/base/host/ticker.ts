/** Repeats a check only while there is something to check, so that an idle node is not woken for it. */
export class Ticker {
  readonly #everyMs: number
  readonly #tick: () => void
  readonly #isNeeded: () => boolean
  #timer: NodeJS.Timeout | undefined
  #isStarted = false

  /** @param isNeeded - asked after each tick; when it returns false, the ticks pause until `wake` is called */
  constructor(everyMs: number, tick: () => void, isNeeded: () => boolean) {
    this.#everyMs = everyMs
    this.#tick = tick
    this.#isNeeded = isNeeded
  }

  start(): void {
    this.#isStarted = true
    this.wake()
  }

  /** Resumes the ticks. It does nothing before `start` and after `stop`. */
  readonly wake = (): void => {
    if (!this.#isStarted) return
    this.#timer ??= setInterval(() => {
      this.#tick()
      if (!this.#isNeeded()) this.#pause()
    }, this.#everyMs)
  }

  stop(): void {
    this.#isStarted = false
    this.#pause()
  }

  #pause(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}

/** Like `setInterval`, with the pauses of `sharedPauseMs`. It does not keep the process alive. @returns a function that ends it */
export function repeatShared(everyMs: number, run: () => void): () => void {
  let timer: NodeJS.Timeout | undefined
  const wait = (): void => {
    timer = setTimeout(() => {
      wait()
      run()
    }, sharedPauseMs(everyMs))
    // In the light node of a browser, a timer is only a number.
    timer.unref?.()
  }
  wait()
  return () => clearTimeout(timer)
}

/** Rounds a pause of a second or more so that it ends when the scheduler's tasks run, and the node wakes once for all. */
export function sharedPauseMs(pauseMs: number, now = performance.now()): number {
  return pauseMs < 1000 ? pauseMs : Math.round((now + pauseMs) / 1000) * 1000 - now
}
