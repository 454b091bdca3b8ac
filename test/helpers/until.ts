import { setTimeout as delay } from 'node:timers/promises'

type Seen<T> = T | undefined | false

/** Looks until the result is truthy. The time limit keeps the loop from outliving its test. */
export async function until<T>(look: () => Seen<T> | Promise<Seen<T>>, timeoutMs = 60_000): Promise<T> {
  for (const deadline = performance.now() + timeoutMs; ; await delay(5)) {
    const seen = await look()
    if (seen) return seen
    if (performance.now() > deadline) throw new Error(`never became true: ${look.toString()}`)
  }
}
