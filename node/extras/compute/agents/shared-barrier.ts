import { setImmediate as nextTurn } from 'node:timers/promises'

/** A read that hangs for lack of a quorum delays the next one only this long. */
const MAX_HOLD_MS = 100

/**
 * Lets concurrent callers share a read barrier. Each caller gets one that began after its call. A barrier costs a round
 * of Raft messages, so those who call while one is under way wait for it to end, and share the next.
 */
export function sharedBarrier(read: () => Promise<void>): () => Promise<void> {
  let next: Promise<void> | undefined
  let idle: Promise<unknown> = Promise.resolve()
  const begin = async (): Promise<void> => {
    await idle
    await nextTurn()
    next = undefined
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, MAX_HOLD_MS)
    idle = promise
    try {
      await read()
    } finally {
      clearTimeout(timer)
      resolve()
    }
  }
  return () => (next ??= begin())
}
