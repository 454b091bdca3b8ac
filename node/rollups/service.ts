import type { RunningFeature } from '../host/feature.ts'
import type { Slice } from '../host/idle.ts'
import type { NodeContext } from '../host/node-context.ts'
import { serve } from '../http/serve.ts'
import { listRollups } from './routes.ts'
import { Rollups } from './store.ts'

/** The history in memory reaches back at least 12 minutes, so a run must come within that time. */
const EVERY_MS = 300_000
const IDLE_WITHIN_MS = 120_000
const LATEST_TIME = 8.64e15

export function create({ store, history, clock, config }: NodeContext): RunningFeature {
  const series = { node: new Rollups(store('rollups'), 'node'), mesh: new Rollups(store('rollups'), 'mesh') }
  const isKept = config.signal.source !== 'none' && config.memory.coherence_history
  let since = 0
  async function addNew(slice: Slice): Promise<void> {
    const points = history.points({ since: Math.min(since, clock.now()), limit: Infinity })
    since = points.at(-1)?.time ?? since
    // A silent signal is a gap. So is a mesh in which nobody reports, whose T is exactly 0.
    const own = points.flatMap(({ time, t }) => (t === null ? [] : [{ time, t }]))
    const mesh = points.flatMap(({ time, global: { t } }) => (t[0] === 0 && t[1] === 0 ? [] : [{ time, t }]))
    await series.node.add(own, slice)
    await series.mesh.add(mesh, slice)
  }
  async function run(_signal: AbortSignal, slice: Slice): Promise<void> {
    await addNew(slice)
    for (const one of Object.values(series)) await one.prune(clock.now(), slice)
  }
  return {
    // If the store has failed, the node is stopping for that reason already.
    stop: async () => (isKept ? addNew(async () => undefined).catch(() => undefined) : undefined),
    tasks: isKept ? [{ name: 'roll up', everyMs: EVERY_MS, delayMs: EVERY_MS, idleWithinMs: IDLE_WITHIN_MS, run }] : [],
    handlers: [
      serve(listRollups, async function* ({ params: { of, step, from, to = LATEST_TIME } }) {
        for await (const row of series[of].list(step, from, to))
          yield { ...row, from: new Date(row.from).toISOString() }
      }),
    ],
  }
}
