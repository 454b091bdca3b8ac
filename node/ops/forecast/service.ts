import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { alerts } from '../alerts/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { forecastOf, type Subject } from './document.ts'
import { keptSeries } from './kept.ts'
import { showForecast } from './routes.ts'

const KINDS = new Map<string, Subject['kind']>([
  ['disk', 'disk'],
  ['filesystem', 'disk'],
  ['coherence', 'coherence'],
  ['own-coherence', 'coherence'],
])

export function create(node: NodeContext): RunningFeature {
  const handler = serve(showForecast, async (call) => {
    const { series, forSeconds, readings } = call.params
    const forMs = forSeconds && 1000 * forSeconds
    if (readings === true) return forecastOf(await keptSeries(node, call, series), forMs)
    try {
      return forecastOf(await watchedSeries(node, series), forMs)
    } catch (error) {
      if (KINDS.has(series) || !/^E_(SHORT_HISTORY|NO_SERIES)$/.test(codeOf(error))) throw error
      // The kept readings may reach further back than this node has watched, for example after an import.
      return keptSeries(node, call, series, node.clock.now())
        .then((kept) => forecastOf(kept, forMs))
        .catch(() => Promise.reject(error as Error))
    }
  })
  return { handlers: [handler] }
}

async function watchedSeries(node: NodeContext, series: string): Promise<Subject> {
  const history = await (await node.load(alerts)).history(series)
  const kind = KINDS.get(series) ?? 'other'
  if (history !== undefined) return { ...history, kind }
  if (kind !== 'other') throw new CodedError('E_SHORT_HISTORY', `this node has no readings of ${series} yet`)
  throw new CodedError('E_NO_SERIES', `this node has no readings of ${series}, and there is no such file`, {
    hint: '`kairos forecast` lists the series, and --readings uses the kept readings of a signal',
  })
}
