import type { RunningFeature } from '../../../base/host/feature.ts'
import type { Slice } from '../../../base/host/idle.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { demand } from '../../../base/http/rights.ts'
import { serve } from '../../../base/http/serve.ts'
import type { SlotRollups } from '../../../sensing/signals/index.ts'
import { listRollups } from './routes.ts'
import { Rollups, SignalRollups } from './store.ts'

/** The history in memory reaches back at least 12 minutes, so a run must come within that time. */
const EVERY_MS = 300_000
const IDLE_WITHIN_MS = 120_000
const LATEST_TIME = 8.64e15

export function create({ store, history, clock, config, coherence }: NodeContext): RunningFeature<SlotRollups> {
  const series = { node: new Rollups(store('rollups'), 'node'), mesh: new Rollups(store('rollups'), 'mesh') }
  const signals = new SignalRollups(store('rollups'))
  const all = (): Rollups[] => [series.node, series.mesh, ...signals.all.values()]
  let since = 0
  async function addNew(slice: Slice): Promise<void> {
    const isKept = coherence.feed !== undefined && config.memory.coherence_history
    const points = isKept ? history.points({ since: Math.min(since, clock.now()), limit: Infinity }) : []
    since = points.at(-1)?.time ?? since
    for (const { time, t, global } of points) {
      // A silent signal is a gap. So is a mesh in which nobody reports, whose T is exactly 0.
      if (t !== null) series.node.take({ time, t })
      if (global && (global.t[0] !== 0 || global.t[1] !== 0)) series.mesh.take({ time, t: global.t })
    }
    for (const one of all()) await one.save(slice)
  }
  async function run(_signal: AbortSignal, slice: Slice): Promise<void> {
    await addNew(slice)
    for (const one of all()) await one.prune(clock.cutoff, slice)
  }
  return {
    provides: {
      take(signal, time, { re, im, value, least = value, greatest = value }) {
        if (Number.isFinite(value)) signals.of(signal).take({ time, t: [re, im], value, range: [least, greatest] })
      },
    },
    start: () => signals.open(),
    // If the store has failed, the node is stopping for that reason already.
    stop: async () => addNew(async () => undefined).catch(() => undefined),
    tasks: [{ name: 'roll up', everyMs: EVERY_MS, delayMs: EVERY_MS, idleWithinMs: IDLE_WITHIN_MS, run }],
    handlers: [
      serve(listRollups, async function* ({ params: { of, signal, step, from, to = LATEST_TIME }, caller }) {
        if (signal !== undefined) demand(caller, 'signal.read', signal)
        const asked = signal === undefined ? series[of] : signals.all.get(signal)
        for await (const row of asked?.list(step, from, to) ?? [])
          yield { ...row, from: new Date(row.from).toISOString() }
      }),
    ],
  }
}
