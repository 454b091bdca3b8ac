import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** Bytes that the process still holds after a full collection: of its heap, and of the buffers beside it. */
export function heldBytes(): number {
  collect()
  collect()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

/** Objects of which a test wants to know whether the process still holds them. */
export class Watched {
  readonly #seen: WeakRef<object>[] = []

  add<T extends object>(object: T): T {
    this.#seen.push(new WeakRef(object))
    return object
  }

  /** How many of them are still there after a full collection. */
  async held(): Promise<number> {
    // What was looked at in this turn stays until its end.
    await new Promise((resolve) => setImmediate(resolve))
    collect()
    return this.#seen.filter((one) => one.deref() !== undefined).length
  }
}

function collect(): void {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  collectGarbage()
}
