import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { alerts } from '../watch/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve } from '../../../base/http/serve.ts'
import { forecastOf, KINDS, type Subject } from './document.ts'
import { keptSeries } from './kept.ts'
import { showForecast, type Forecast } from './routes.ts'

export function create(node: NodeContext): RunningFeature {
  const handler = serve(showForecast, async (call) => {
    const { series, forSeconds, readings, history } = call.params
    const forMs = forSeconds && 1000 * forSeconds
    const answer = (subject: Subject): Forecast => ({
      ...forecastOf(subject, forMs),
      ...(history && { history: subject.values.slice(-history).map((one) => (Number.isFinite(one) ? one : null)) }),
    })
    if (readings === true) return answer(await keptSeries(node, call, series))
    try {
      return answer(await watchedSeries(node, series))
    } catch (error) {
      if (KINDS.has(series) || !/^E_(SHORT_HISTORY|NO_SERIES)$/.test(codeOf(error))) throw error
      // The kept readings may reach further back than this node has watched, for example after an import.
      return keptSeries(node, call, series, node.clock.now())
        .then(answer)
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
    hint: `${kairos('forecast')} lists the series, and --readings uses the kept readings of a signal`,
  })
}
