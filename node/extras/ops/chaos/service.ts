import { Readable } from 'node:stream'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve } from '../../../base/http/serve.ts'
import { Experiment } from './experiment.ts'
import { injectFault, stopFault, type ChaosRow } from './routes.ts'

export function create(node: NodeContext, config: { enabled: boolean }): RunningFeature {
  const stopped = new AbortController()
  let current: Experiment | undefined
  let running: Promise<unknown> | undefined
  const faults = (): string[] => (current?.until === undefined ? [] : [`${current.fault.text} until ${current.until}`])
  const gauge = node.metrics.gauge('kairos_chaos_faults_entries', 'Faults that `chaos` injects now')
  node.metrics.beforeScrape(() => gauge.set(faults().length))
  return {
    async stop() {
      stopped.abort()
      await running
    },
    handlers: [
      serve(injectFault, async function* ({ params, signal }) {
        if (!config.enabled) throw chaosOff()
        if (current !== undefined)
          throw new CodedError('E_CHAOS_BUSY', 'another fault is under way', {
            hint: `${kairos('chaos stop')} ends it`,
          })
        const experiment = (current = new Experiment(node, params))
        const rows = new Readable({ objectMode: true, read: () => undefined })
        signal.addEventListener('abort', () => experiment.cancel())
        const result = experiment.run((row) => rows.push(row), stopped.signal)
        running = Promise.allSettled([result]).then(() => {
          current = undefined
          rows.push(null)
        })
        yield* rows as AsyncIterable<ChaosRow>
        await result
      }),
      serve(stopFault, () => {
        const fault = current?.until === undefined ? null : current.fault.text
        current?.cancel()
        return { fault }
      }),
    ],
    status: () => (config.enabled ? [{ label: 'chaos', text: faults()[0] ?? 'enabled; no fault is under way' }] : []),
  }
}

function chaosOff(): CodedError {
  return new CodedError('E_CHAOS_OFF', 'faults are not enabled on this node', {
    hint: `run ${kairos('config set chaos.enabled true')}, and restart the node`,
  })
}
