/** Node's timers are objects with `unref`. A browser's `clearTimeout` takes such an object by its `valueOf`. */
export function setTimeout(run: (...details: unknown[]) => void, ms?: number, ...details: unknown[]) {
  const id = self.setTimeout(run, ms, ...details)
  const timer = { valueOf: () => id, unref: () => timer }
  return timer
}

export const setImmediate = (run: () => void): unknown => setTimeout(run)
