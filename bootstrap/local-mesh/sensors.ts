import type { SignalComparison } from '../../node/sensing/signals/routes.ts'
import { messageOf } from '../../protocols/shared/errors.ts'
import { rest } from '../../protocols/shared/pause.ts'
import { askNode, documentAt } from './client.ts'
import { SIGNAL, type Sensor } from './plan.ts'
import type { PlacedNode } from './prepare.ts'
import { readingsOf, readTemperatures, rhythmHzOf } from './replay.ts'
import { say } from './say.ts'

const ROUTE = `signals/${SIGNAL}`
/** A sensor begins this far in the past, so that nobody waits for its site to warm up. */
const BACKLOG_MS = 50_000
/** The readings of this span fit into one request at any speed. */
const BATCH_MS = 10_000
const PUSH_MS = 500
/** A refusal that lasts for this many tries is reported, once. */
const PATIENT_TRIES = 60

/** Replays the recording at every site until `stop`. It never rejects, and outlasts a restart of a node. */
export async function runSensors(
  nodes: readonly PlacedNode[],
  daysPerSecond: number,
  stop: AbortSignal,
): Promise<void> {
  const temperatures = readTemperatures()
  async function run({ name, path }: PlacedNode, sensor: Sensor): Promise<void> {
    let [sentUntilMs, hasSignal, failures] = [0, false, 0]
    while (!stop.aborted) {
      const fromMs = Math.max(sentUntilMs, Date.now() - BACKLOG_MS)
      const toMs = Math.min(Date.now(), fromMs + BATCH_MS)
      try {
        if (!hasSignal) await addSignal(name, path, rhythmHzOf(daysPerSecond), stop)
        const readings = readingsOf(temperatures, { sensor, daysPerSecond }, fromMs, toMs)
        // A busy node would still take a request that has timed out, and would then get its readings twice.
        if (readings.values.length > 0) await askNode(path, `${ROUTE}/readings`, readings, { signal: stop })
        ;[sentUntilMs, hasSignal, failures] = [toMs, true, 0]
      } catch (error) {
        if (++failures === PATIENT_TRIES && !hasSignal) say(`${name} takes no readings yet: ${messageOf(error)}`)
      }
      if (failures > 0 || toMs < fromMs + BATCH_MS) await rest(PUSH_MS, stop)
    }
  }
  await Promise.all(nodes.flatMap((node) => (node.sensor === null ? [] : run(node, node.sensor))))
}

/** Does what `kairos signal add weather --push --rhythm 1s --times utc --chain` does, unless an earlier run has. */
async function addSignal(site: string, path: string, rhythmHz: number, signal: AbortSignal): Promise<void> {
  const known = await documentAt<SignalComparison>(path, ROUTE)
  if (known?.input) {
    const own = known.sites.find(({ name }) => name === site)
    if (Math.abs((own?.rhythmHz ?? 0) / rhythmHz - 1) < 1e-6) return
    await askNode(path, ROUTE, undefined, { method: 'DELETE', signal })
  }
  await askNode(path, ROUTE, { push: true, rhythmHz, times: 'utc', chain: true }, { method: 'PUT', signal })
}
