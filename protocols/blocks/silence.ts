import type { Stream } from '@libp2p/interface'
import { MAX_FRAME_MS } from './constants.ts'

/**
 * Measures how long a peer has sent nothing, so that a slow line is not taken for a dead one. Bytes stop counting when
 * their frame has taken MAX_FRAME_MS, because a peer that drips them could otherwise keep its reader waiting for ever.
 */
export class Silence {
  #awaitedMs = performance.now()
  #heardMs = this.#awaitedMs

  get ms(): number {
    return performance.now() - Math.min(this.#heardMs, this.#awaitedMs + MAX_FRAME_MS)
  }

  /** Some bytes have arrived. */
  readonly hear = (): void => {
    this.#heardMs = performance.now()
  }

  /** The wait for another frame begins. */
  restart(): void {
    this.#heardMs = this.#awaitedMs = performance.now()
  }
}

/** Waits for a frame. @throws what `silent` returns, once the stream has been silent for `limitMs` */
export async function unlessSilent<T>(
  frame: Promise<T>,
  stream: Stream,
  limitMs: number,
  silent: () => Error,
): Promise<T> {
  const [silence, { promise, reject }] = [new Silence(), Promise.withResolvers<never>()]
  const look = (): void => {
    const leftMs = limitMs - silence.ms
    if (leftMs > 0) timer = setTimeout(look, leftMs)
    else reject(silent())
  }
  let timer = setTimeout(look, limitMs)
  stream.addEventListener('message', silence.hear)
  try {
    return await Promise.race([frame, promise])
  } finally {
    clearTimeout(timer)
    stream.removeEventListener('message', silence.hear)
  }
}
