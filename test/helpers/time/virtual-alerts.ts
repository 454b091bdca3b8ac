import { AlertTracker } from '../../../node/extras/ops/watch/tracker.ts'
import { SignalFacts } from '../../../node/extras/ops/watch/signal-facts.ts'
import { compareSites } from '../../../node/sensing/signals/compare.ts'
import { SlotSeries } from '../../../node/sensing/signals/sites.ts'

/** The sites of a signal with slots of one second, as the first of them judges them. */
export function virtualSites(names: string[], { forMs = 10_000, maxLagMs = undefined } = {}) {
  const all = names.map(() => new SlotSeries({ omega: 2 * Math.PI, slotUs: 1e6 }))
  const sites = () => all.map((series, at) => ({ ...series, peerId: names[at], name: names[at], isOwn: at === 0 }))
  const signals = { compare: (name, reference) => ({ ...compareSites(name, sites(), reference), input: null }) }
  const facts = new SignalFacts({ forMs, maxLagMs, startedMs: 0 })
  const tracker = new AlertTracker(forMs)
  let second = 0
  /** @param phases - of each site at a time; undefined for a stalled site @returns what fired and resolved */
  return function run(seconds: number, phases: (second: number) => (number | undefined)[]) {
    const changes = []
    for (let after = 1; after <= seconds; after++) {
      const nowMs = 1000 * ++second
      for (const [at, phase] of phases(second).entries()) {
        all[at].isStalled = phase === undefined
        if (phase === undefined) continue
        all[at].newest = { number: second, re: Math.cos(phase), im: Math.sin(phase), value: 1, boundMs: 0 }
        all[at].slots.set(second, all[at].newest)
      }
      const { conditions, unknown } = facts.judge(signals, 'mains', new Map(), nowMs)
      for (const { change, entry } of tracker.step({ nowMs, conditions, unknown: new Set(unknown) }))
        if (change === 'firing' || change === 'resolved')
          changes.push({ change, id: entry.id, text: entry.text, after })
    }
    return changes
  }
}
