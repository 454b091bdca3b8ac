import { setImmediate as nextTurn } from 'node:timers/promises'

const TURN_MS = 20

/**
 * A command has nothing else to do, so it blocks for a file up to this size. Trips through the thread pool would cost ten
 * times as much as the calls. A node blocks for no file's bytes, unless its own program adds or gets a tree.
 */
export const SMALL_FILE_BYTES = 262_144

/** Returns a function to await between blocking calls. It gives the event loop its turns, however slow the disk is. */
export function shareEventLoop(): () => Promise<void> | undefined {
  let turnAt = performance.now()
  const noteTurn = (): void => void (turnAt = performance.now())
  return () => (performance.now() - turnAt < TURN_MS ? undefined : nextTurn().then(noteTurn))
}
