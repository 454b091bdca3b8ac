import { html, type PropertyValues, type TemplateResult } from 'lit'
import uPlot from 'uplot'
import type { ChartPoint, ReadingsChart } from '../../../../../sensing/readings/read-routes.ts'
import { count, shortTime } from '../../format.ts'
import { locale, t } from '../../words.ts'
import type { Range } from './past.ts'
import { PlotElement } from './plot-element.ts'

const COLOURS = 6
const moment = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'medium' })
/** Six digits would cut the end off a meter's reading, so a large value keeps three decimals. */
const numberText = (value: number): string =>
  value.toLocaleString(locale, Math.abs(value) < 1000 ? { maximumSignificantDigits: 6 } : { maximumFractionDigits: 3 })
const widthOf = (labels: readonly string[] | null): number =>
  Math.max(64, ...(labels ?? []).map(({ length }) => 20 + 7.5 * length))
const middleOf = ({ fromMs, toMs }: ChartPoint): number => (fromMs + toMs) / 2

/** Draws each site as a line with a band, and says in words what the user points at. */
class ReadingsPlot extends PlotElement {
  static override properties = { chart: { attribute: false }, atMs: { state: true } }
  declare chart: ReadingsChart
  declare atMs: number | undefined

  override render(): TemplateResult {
    const { sites, fromMs, toMs } = this.chart
    return html`<ul class="key">
        ${sites.map(
          ({ name, series, points }, index) =>
            html`<li>
              <span class="swatch series-${index % COLOURS}" aria-hidden="true">■</span> ${name} ${series}
              <span class="quiet">${this.atMs === undefined ? summaryOf(points) : textAt(points, this.atMs)}</span>
            </li>`,
        )}
      </ul>
      <div class="forecast-plot"></div>
      <p class="quiet">${moment.formatRange(fromMs, toMs)}</p>`
  }

  override updated(changed: PropertyValues<this>): void {
    // A new plot would end a drag that is under way.
    if (changed.has('chart') && !this.matches(':active')) this.draw()
  }

  protected override fit(): void {
    if (this.plot?.width !== this.clientWidth) this.draw()
  }

  protected draw(): void {
    const target = this.querySelector<HTMLElement>('.forecast-plot')
    if (target === null || this.clientWidth === 0) return
    const { sites, fromMs, toMs } = this.chart
    const points = sites.flatMap((site) => site.points)
    const least = points.reduce((found, { min }) => Math.min(found, min), points[0]?.min ?? 0)
    const greatest = points.reduce((found, { max }) => Math.max(found, max), points[0]?.max ?? 1)
    const { color, borderColor } = getComputedStyle(target)
    const line = { stroke: borderColor, width: 1 }
    const axis = { stroke: color, font: '12px system-ui, sans-serif', grid: line, ticks: line }
    const options: uPlot.Options = {
      width: this.clientWidth,
      height: 300,
      scales: { y: { range: () => uPlot.rangeNum(least, greatest, 0.1, true) } },
      axes: [
        { ...axis, space: 90, values: (_, ticks, __, ___, step) => ticks.map((at) => tickText(at, step)) },
        { ...axis, size: (_, labels) => widthOf(labels), values: (_, ticks) => ticks.map(numberText) },
      ],
      series: [{}, { paths: () => null, points: { show: false } }],
      legend: { show: false },
      cursor: { y: false, points: { show: false }, drag: { setScale: false, x: true, y: false } },
      hooks: {
        draw: [(plot) => this.#drawSites(plot)],
        setCursor: [(plot) => (this.atMs = plot.cursor.left! < 0 ? undefined : timeAt(plot, plot.cursor.left!))],
        setSelect: [(plot) => this.#selected(plot)],
      },
    }
    this.plot?.destroy()
    this.plot = new uPlot(options, [Float64Array.of(fromMs / 1000, toMs / 1000), [least, greatest]], target)
  }

  #drawSites(plot: uPlot): void {
    const { ctx, bbox } = plot
    const { sites } = this.chart
    const swatches = this.querySelectorAll('.swatch')
    ctx.save()
    ctx.beginPath()
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height)
    ctx.clip()
    for (const [index, { points }] of sites.entries()) {
      ctx.fillStyle = ctx.strokeStyle = getComputedStyle(swatches[index]!).color
      const starts = points.flatMap(({ afterGap }, at) => (at === 0 || afterGap ? [at] : []))
      ctx.globalAlpha = 0.1
      for (const at of starts.slice(1)) {
        const [from, to] = [xOf(plot, points[at - 1]!.toMs), xOf(plot, points[at]!.fromMs)]
        ctx.fillRect(from, bbox.top, Math.max(uPlot.pxRatio, to - from), bbox.height)
      }
      for (const [k, at] of starts.entries()) drawStretch(plot, points.slice(at, starts[k + 1]))
    }
    ctx.restore()
  }

  #selected(plot: uPlot): void {
    const { left, width } = plot.select
    if (width < 4) return
    const [from, to] = [timeAt(plot, left), timeAt(plot, left + width)]
    this.dispatchEvent(new CustomEvent<Range>('range', { detail: { from, to: Math.max(to, from + 1) } }))
  }
}

const xOf = (plot: uPlot, ms: number): number => plot.valToPos(ms / 1000, 'x', true)
const timeAt = (plot: uPlot, left: number): number => Math.max(0, 1000 * plot.posToVal(left, 'x'))

/** Draws points that have no gap between them. */
function drawStretch(plot: uPlot, points: readonly ChartPoint[]): void {
  const { ctx } = plot
  const yOf = (value: number): number => plot.valToPos(value, 'y', true)
  const ends = points.flatMap((point) => [point.fromMs, point.toMs].map((ms) => ({ x: xOf(plot, ms), ...point })))
  ctx.globalAlpha = 0.25
  ctx.beginPath()
  for (const { x, max } of ends) ctx.lineTo(x, yOf(max))
  for (const { x, min } of ends.toReversed()) ctx.lineTo(x, yOf(min))
  ctx.fill()
  ctx.globalAlpha = 1
  ctx.lineWidth = 1.5 * uPlot.pxRatio
  ctx.beginPath()
  for (const point of points) ctx.lineTo(xOf(plot, middleOf(point)), yOf(point.mean))
  ctx.stroke()
  const areSingle = points.every((point) => point.count === 1)
  for (const point of areSingle || points.length === 1 ? points : []) {
    ctx.beginPath()
    ctx.arc(xOf(plot, middleOf(point)), yOf(point.mean), 2 * uPlot.pxRatio, 0, 2 * Math.PI)
    ctx.fill()
  }
}

function tickText(seconds: number, step: number): string {
  const isMidnight = new Date(1000 * seconds).toTimeString().startsWith('00:00:00')
  if (step >= 1) return shortTime(seconds, isMidnight ? Math.max(step, 86_400) : step)
  const format = { minute: '2-digit', second: '2-digit', fractionalSecondDigits: 3 } as const
  return new Date(Math.round(1000 * seconds)).toLocaleTimeString(locale, format)
}

function summaryOf(points: readonly ChartPoint[]): string {
  if (points.length === 0) return t('no data')
  const readings = points.reduce((sum, point) => sum + point.count, 0)
  const [least, greatest] = [Math.min(...points.map(({ min }) => min)), Math.max(...points.map(({ max }) => max))]
  const gaps = points.filter(({ afterGap }) => afterGap).length
  return t('readings: {0}, from {1} to {2}; gaps: {3}', count(readings), numberText(least), numberText(greatest), gaps)
}

function textAt(points: readonly ChartPoint[], ms: number): string {
  const next = points.findIndex(({ toMs }) => toMs >= ms)
  const [before, after] = [points[next - 1], points[next]]
  if (after === undefined || (ms < after.fromMs && (before === undefined || after.afterGap))) return t('no data')
  const point = before !== undefined && ms - before.toMs < after.fromMs - ms ? before : after
  const when = moment.format(point.fromMs)
  if (point.count === 1) return `${when}: ${point.mean.toLocaleString(locale, { maximumSignificantDigits: 17 })}`
  return `${when}: ${t('mean {0}, from {1} to {2}', ...[point.mean, point.min, point.max].map(numberText))}`
}

customElements.define('readings-plot', ReadingsPlot)
