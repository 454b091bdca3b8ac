import { html, nothing, type TemplateResult } from 'lit'
import uPlot from 'uplot'
import type { listSeries } from '../../../../../ops/watch/routes.ts'
import type { Forecast } from '../../../../../ops/forecast/routes.ts'
import { numberText } from '../../../../../ops/prediction/text.ts'
import { get, isAway } from '../../api.ts'
import { date, duration, shortTime } from '../../format.ts'
import { keep, recall } from '../../kept.ts'
import { Live } from '../../live.ts'
import { missing, problemOfPart, withCommands } from '../../room.ts'
import { locale, t } from '../../words.ts'
import { coverageText, drawBand, endOf, forecastOf, originText, type ShownForecast } from './band.ts'
import { PlotElement } from './plot-element.ts'

const MIB = 2 ** 20

/** The recent means of any watched series, with its forecast as a band. */
class ForecastChart extends PlotElement {
  static override properties = { isOptional: { attribute: false } }
  /** Whether the element stays empty until there is a forecast to draw. */
  declare isOptional: boolean
  #chosen: string | undefined
  readonly #shown = new Live(
    this,
    async (signal) => {
      const names = await listNames(signal)
      const name = this.#chosen ?? (names.includes('coherence') ? 'coherence' : names[0])
      const forecast = name === undefined ? undefined : await forecastOf(name, signal)
      return { names, name, forecast: forecast && inMebibytes(forecast) }
    },
    { everyMs: 15_000 },
  )

  /** The list of series outlasts a failed load, so that another one can be chosen. Its forecast must not. */
  get #forecast(): ShownForecast | undefined {
    const { name, forecast } = this.#shown.value ?? {}
    return name === (this.#chosen ?? name) ? forecast : undefined
  }

  override render(): TemplateResult | typeof nothing {
    const { names = [], name } = this.#shown.value ?? {}
    const forecast = this.#forecast
    const isOther = name !== (this.#chosen ?? name)
    const isIdle = this.isOptional && forecast === undefined && this.#chosen === undefined
    if (name === undefined || isIdle) return problemOfPart(this.#shown.error)
    return html`<section>
      <header class="head">
        <h2>${t('Forecast')}</h2>
        <select aria-label=${t('Series')} @change=${this.#choose}>
          ${names.map((one) => html`<option ?selected=${one === name}>${one}</option>`)}
        </select>
      </header>
      ${isOther ? missing(this.#shown.error) : problemOfPart(this.#shown.error)}
      <p class="quiet" ?hidden=${isOther}>
        ${forecast === undefined ? t('This node has not watched the series long enough for a forecast.') : summaryOf(forecast)}
      </p>
      ${forecast === undefined ? nothing : html`<div class="chart"><div class="forecast-plot"></div></div>`}
    </section>`
  }

  override updated(): void {
    this.draw()
  }

  protected draw(): void {
    this.plot?.destroy()
    this.plot = undefined
    const target = this.querySelector<HTMLElement>('.forecast-plot')
    const forecast = this.#forecast
    if (target !== null && forecast !== undefined) this.plot = plotOf(forecast, target)
  }

  #choose({ target }: Event): void {
    this.#chosen = (target as HTMLSelectElement).value
    this.#shown.refresh()
    this.requestUpdate()
  }
}

/** Without the node, these are the series that this browser has cached. */
async function listNames(signal: AbortSignal): Promise<string[]> {
  try {
    const names = (await get<typeof listSeries>('/api/v1/alerts/series', {}, signal)).series.map(({ name }) => name)
    keep('series', names)
    return names
  } catch (error) {
    if (!isAway(error)) throw error
    return (recall<string[]>('series')?.value ?? []).filter((name) => recall(`series ${name}`) !== undefined)
  }
}

function inMebibytes(forecast: Forecast): Forecast {
  if (forecast.unit !== 'bytes') return forecast
  const scaled = (path: number[]): number[] => path.map((bytes) => bytes / MIB)
  const { recent, point, lower, upper } = forecast
  return {
    ...forecast,
    recent: recent.map((bytes) => bytes && bytes / MIB),
    point: scaled(point),
    lower: scaled(lower),
    upper: scaled(upper),
  }
}

function summaryOf(forecast: ShownForecast): TemplateResult {
  const { point, lower, upper, stepS, unit, action } = forecast
  const text = (path: number[]): string =>
    Number(numberText(path.at(-1)!, upper.at(-1)! - lower.at(-1)!)).toLocaleString(locale, {
      maximumSignificantDigits: 15,
    }) + (unit === 'bytes' ? ' MiB' : '')
  const values = [text(point), text(lower), text(upper)] as const
  return html`${forecast.isMadeHere ? t('At {0}: about {1}, between {2} and {3}.', date(endOf(forecast)), ...values) : t('In {0}: about {1}, between {2} and {3}.', duration(stepS * point.length), ...values)}
  ${originText(forecast)} ${coverageText(forecast)}
  ${action === null ? nothing : html`<strong>${withCommands(action)}</strong>`}`
}

function plotOf(forecast: Forecast, target: HTMLElement): uPlot {
  const { recent, startMs, stepS, lower, upper } = forecast
  const { color, borderColor, accentColor } = getComputedStyle(target)
  const times = recent.map((_, at) => startMs / 1000 - (recent.length - at - 0.5) * stepS)
  const all = [...recent.filter((value) => value !== null), ...lower, ...upper]
  const line = { stroke: borderColor, width: 1 }
  const axis = { stroke: color, font: '12px system-ui, sans-serif', grid: line, ticks: line }
  const options: uPlot.Options = {
    width: target.clientWidth,
    height: 220,
    scales: {
      x: { range: () => [times[0]!, endOf(forecast) / 1000] },
      y: { range: () => uPlot.rangeNum(Math.min(...all), Math.max(...all), 0.1, true) },
    },
    axes: [
      { ...axis, space: 80, values: (_, ticks, __, ___, step) => ticks.map((at) => shortTime(at, step)) },
      { ...axis, size: 72 },
    ],
    series: [{}, { stroke: accentColor, width: 1.5, points: { show: false } }],
    legend: { show: false },
    cursor: { show: false },
    hooks: { draw: [(plot) => drawBand(plot, forecast, accentColor)] },
  }
  return new uPlot(options, [times, recent], target)
}

customElements.define('forecast-chart', ForecastChart)
