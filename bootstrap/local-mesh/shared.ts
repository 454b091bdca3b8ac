import type { SignalComparison } from '../../node/sensing/signals/routes.ts'
import { documentAt } from './client.ts'
import { SIGNAL } from './plan.ts'

/** What the nodes share besides the chain, as one of them sees it. */
export interface Shared {
  signal: SignalComparison | undefined
  time: { state: string; boundMs: number | null } | undefined
}

export async function sharedOf({ path }: { path: string }): Promise<Shared> {
  const [signal, time] = await Promise.all([
    documentAt<Shared['signal']>(path, `signals/${SIGNAL}`),
    documentAt<Shared['time']>(path, 'time'),
  ])
  return { signal, time }
}
