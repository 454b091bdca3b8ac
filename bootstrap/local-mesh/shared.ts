import { spanText } from '../../node/sensing/coherence/slots/text.ts'
import type { SignalComparison } from '../../node/sensing/signals/routes.ts'
import { documentAt } from './client.ts'

const MAX_COLUMNS = 80

/** What the nodes share besides the chain, as one of them sees it. */
export interface Shared {
  /** The name of that node. */
  seenBy: string
  signal: SignalComparison | undefined
  time: { state: string; boundMs: number | null } | undefined
}

export async function sharedOf({ name, path }: { name: string; path: string }): Promise<Shared> {
  const [signal, time] = await Promise.all([
    documentAt<Shared['signal']>(path, 'signals/default'),
    documentAt<Shared['time']>(path, 'time'),
  ])
  return { seenBy: name, signal, time }
}

/** A line is empty while there is nothing to show. */
export function sharedLines(shared: Shared | undefined): string[] {
  return shared === undefined ? [] : [signalLine(shared), clockLine(shared)].map((line) => line.slice(0, MAX_COLUMNS))
}

/** Names the site that is furthest from the reference. */
function signalLine({ signal }: Shared): string {
  if (signal === undefined) return ''
  const { together, compared, sites, reference } = signal
  if (together === null) return 'SIGNAL  the sites have not exchanged enough slots yet'
  const lags = sites.flatMap(({ name, lag }) => (lag === null ? [] : [{ name, ms: lag.ms }]))
  const [far] = lags.toSorted((a, b) => Math.abs(b.ms) - Math.abs(a.ms))
  const lag = far && `; ${far.name} ${far.ms < 0 ? 'leads' : 'lags'} ${reference} by ${spanText(Math.abs(far.ms))}`
  return `SIGNAL  together ${together.toFixed(3)} at ${compared} of ${sites.length} sites${lag ?? ''}`
}

function clockLine({ time, seenBy }: Shared): string {
  if (time === undefined) return ''
  const bound = time.boundMs === null ? '' : `, within ${Number(time.boundMs.toPrecision(2))} ms of the mesh`
  return `CLOCK   ${seenBy}: ${time.state}${bound}`
}
