import { forecastOf, KINDS } from '../../../../../ops/forecast/document.ts'
import { longestHorizon } from '../../../../../ops/prediction/mix.ts'
import type { Forecast } from '../../../../../ops/forecast/routes.ts'

export type CachedSeries = Pick<Forecast, 'series' | 'stepS' | 'startMs' | 'history'> & { horizon: number }

/**
 * Forecasts with the node's own code. The forecast begins where the cached series ends, and reaches as far past the
 * present as the node's did, if the series is long enough.
 */
export function forecastHere({ series, stepS, startMs, history = [], horizon }: CachedSeries): Forecast | undefined {
  const [values, stepMs] = [history.map((one) => one ?? NaN), 1000 * stepS]
  const steps = Math.min(longestHorizon(values), horizon + Math.max(0, Math.floor((Date.now() - startMs) / stepMs)))
  if (steps < 1) return undefined
  const subject = { name: series, kind: KINDS.get(series) ?? 'other', stepMs, endMs: startMs, values }
  // The advice would count its times from the end of the series, and not from now.
  return { ...forecastOf(subject, steps * stepMs), action: null }
}
