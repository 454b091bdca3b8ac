import { CodedError } from '../../../protocols/shared/errors.ts'
import { alerts } from '../alerts/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { forecastOf, type Subject } from './document.ts'
import { showForecast } from './routes.ts'

const KINDS = new Map<string, Subject['kind']>([
  ['disk', 'disk'],
  ['filesystem', 'disk'],
  ['coherence', 'coherence'],
  ['own-coherence', 'coherence'],
])

export function create(node: NodeContext): RunningFeature {
  const handler = serve(showForecast, async ({ params: { series, forSeconds } }) => {
    const history = await (await node.load(alerts)).history(series)
    const kind = KINDS.get(series) ?? 'other'
    if (history !== undefined) return forecastOf({ ...history, kind }, forSeconds && 1000 * forSeconds)
    if (kind !== 'other') throw new CodedError('E_SHORT_HISTORY', `this node has no readings of ${series} yet`)
    throw new CodedError('E_NO_SERIES', `this node has no readings of ${series}, and there is no such file`, {
      hint: '`kairos forecast` lists the series',
    })
  })
  return { handlers: [handler] }
}
