import type { NodeContext } from '../../base/host/node-context.ts'
import { clocks } from '../../sensing/clocks/index.ts'
import { JOURNAL_PACE_S, magnitude } from '../../sensing/phase/index.ts'
import { callEntry } from './call-entry.ts'
import type { Journal } from './journal.ts'
import type { CallState } from './schemas.ts'

const COUNT_MS = 60_000

type Begun = Omit<CallState, 'after'> & { isPaired: boolean }

/**
 * Records each call with the state in which it happened. With a sensor, one call in each period of the phase entries also
 * gets such an entry on both sides.
 *
 * @returns a function to call periodically, which records how many calls were left out
 */
export function watchCalls(node: NodeContext, say: Journal['say'], notePhase: () => void): (isLast?: boolean) => void {
  const { coherence, chain } = node
  let [pairedAt, countedAt] = [-Infinity, performance.now()]
  let leftOut = { writes: 0, reads: 0 }
  const readSync = (source: CallState['source']): number | null => {
    if (source === 'clocks') return node.ifRunning(clocks)?.own().tSync ?? null
    return coherence.isLive ? magnitude(coherence.engine.own.t) : null
  }
  node.api.watchCalls({
    begin(): Begun {
      const isPaired = coherence.isLive && performance.now() - pairedAt >= 1000 * JOURNAL_PACE_S
      if (isPaired) pairedAt = performance.now()
      if (isPaired) notePhase()
      const source = coherence.isLive ? 'sensor' : 'clocks'
      return { source, before: readSync(source), epoch: chain.state.height, isPaired }
    },
    skip({ policy, method }) {
      if (policy !== 'none') leftOut[policy === 'admin' && method !== 'GET' ? 'writes' : 'reads'] += 1
    },
  })
  node.onCall((call) => {
    const begun = call.before as Begun | undefined
    say(callEntry(call, begun && { ...begun, after: readSync(begun.source) }))
    if (begun?.isPaired) notePhase()
  })
  return (isLast = false) => {
    // Reads wait for the next entry, because a reader or an open page must not make the journal grow.
    if (leftOut.writes === 0 || (!isLast && performance.now() - countedAt < COUNT_MS - 1000)) return
    const seconds = Math.round((performance.now() - countedAt) / 1000)
    say({ kind: 'event', type: 'calls', data: { ...leftOut, seconds } }, true)
    ;[leftOut, countedAt] = [{ writes: 0, reads: 0 }, performance.now()]
  }
}
