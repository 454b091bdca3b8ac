import type uPlot from 'uplot'
import type { Forecast, showForecast } from '../../../../../ops/forecast/routes.ts'
import { get, isAway, type ApiError } from '../../api.ts'
import { date } from '../../format.ts'
import { keep, recall } from '../../kept.ts'
import { t } from '../../words.ts'
import type { CachedSeries } from './own-forecast.ts'

/** Three days at the usual step. */
const CACHED_STEPS = 864

export type ShownForecast = Forecast & { isMadeHere?: true }

/** Without its node, the page forecasts from the series that it has cached. @returns undefined if that is too short */
export async function forecastOf(series: string, signal: AbortSignal): Promise<ShownForecast | undefined> {
  try {
    const forecast = await get<typeof showForecast>('/api/v1/forecast', { series, history: CACHED_STEPS }, signal)
    const { stepS, startMs, history = [], point } = forecast
    keep(`series ${series}`, { series, stepS, startMs, history, horizon: point.length } satisfies CachedSeries)
    return forecast
  } catch (error) {
    if (/^E_(SHORT_HISTORY|NO_SERIES)$/.test((error as ApiError).code)) return undefined
    const cached = isAway(error) ? recall<CachedSeries>(`series ${series}`) : undefined
    if (cached === undefined) throw error
    const forecast = (await import('./own-forecast.ts')).forecastHere(cached.value)
    return forecast && { ...forecast, isMadeHere: true }
  }
}

export function originText({ isMadeHere, startMs }: ShownForecast): string {
  return isMadeHere ? t('This browser made the forecast, from the readings up to {0}.', date(startMs)) : ''
}

export function endOf({ startMs, stepS, point }: Forecast): number {
  return startMs + 1000 * stepS * point.length
}

export function coverageText({ coverage: { held, of } }: Forecast): string {
  return of === 0
    ? t('The band is a forecast. The history is too short to check it.')
    : t(
        'The band is a 95 % forecast. In {1} checks against the past, {0} % of the values fell within it.',
        Math.round((100 * held) / of),
        of,
      )
}

/** Draws the interval as a band, and the expected values as a dashed line. Each value holds for its whole step. */
export function drawBand({ ctx, bbox, valToPos }: uPlot, forecast: Forecast, colour: string): void {
  const { startMs, stepS, point, lower, upper } = forecast
  const corners = (path: number[]): [number, number][] =>
    path.flatMap((value, at) =>
      [at, at + 1].map((step): [number, number] => [
        valToPos(startMs / 1000 + step * stepS, 'x', true),
        valToPos(value, 'y', true),
      ]),
    )
  const trace = (points: [number, number][]): void => {
    ctx.beginPath()
    for (const [x, y] of points) ctx.lineTo(x, y)
  }
  ctx.save()
  ctx.beginPath()
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height)
  ctx.clip()
  Object.assign(ctx, { fillStyle: colour, strokeStyle: colour, globalAlpha: 0.25, lineWidth: devicePixelRatio })
  trace([...corners(upper), ...corners(lower).reverse()])
  ctx.fill()
  ctx.globalAlpha = 1
  ctx.setLineDash([4, 4])
  trace(corners(point))
  ctx.stroke()
  ctx.restore()
}
