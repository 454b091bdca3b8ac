import type uPlot from 'uplot'
import type { Forecast, showForecast } from '../../../../../ops/forecast/routes.ts'
import { get, type ApiError } from '../../api.ts'
import { t } from '../../words.ts'

/** @returns undefined while the series is too short for a forecast */
export function forecastOf(series: string, signal: AbortSignal): Promise<Forecast | undefined> {
  return get<typeof showForecast>('/api/v1/forecast', { series }, signal).catch((error: ApiError) => {
    if (error.code !== 'E_SHORT_HISTORY' && error.code !== 'E_NO_SERIES') throw error
    return undefined
  })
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
