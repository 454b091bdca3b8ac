import { html, type PropertyValues, type TemplateResult } from 'lit'
import uPlot, { type AlignedData, type Options, type Series } from 'uplot'
import type { Forecast } from '../../../../../ops/forecast/routes.ts'
import { chance, date, decimal, shortTime } from '../../format.ts'
import { drawBand, endOf } from './band.ts'
import { stretchesOf, type EpochMark, type Past, type Range, type Stretch } from './past.ts'
import { t } from '../../words.ts'
import { PlotElement } from './plot-element.ts'

const HEIGHT = 0.42

/**
 * Plots the T_sync of several nodes over time, with bands where each had reached the threshold, and describes the selected moment in words.
 */
class CoherenceChart extends PlotElement {
  static override properties = {
    pasts: { attribute: false },
    range: { attribute: false },
    epochs: { attribute: false },
    forecast: { attribute: false },
    at: { state: true },
  }
  declare pasts: readonly Past[]
  declare range: Range
  declare epochs: readonly EpochMark[]
  /** The forecast for the first node's line. It extends the chart beyond its range by at most a third. */
  declare forecast: Forecast | undefined
  /** The index of the time that the user is pointing at. */
  declare at: number | undefined
  #stretches: Stretch[][] = []
  #data: AlignedData = [[]]

  override willUpdate(changed: PropertyValues<this>): void {
    if (!changed.has('pasts')) return
    this.#stretches = this.pasts.map(stretchesOf)
    this.#data = dataOf(this.#stretches)
  }

  override render(): TemplateResult {
    const time = this.at === undefined ? undefined : this.#data[0][this.at]
    const when = time === undefined ? '' : date(time * 1000)
    const values = this.pasts.map(({ name, rows, error }, k) => ({
      name,
      text: time === undefined ? (error?.message ?? summary(rows)) : valueAt(this.#stretches[k]!, time * 1000),
      hint: error?.hint ?? '',
    }))
    return html`<ul class="key">
        ${values.map(
          ({ name, text, hint }, index) =>
            html`<li>
              <span class="swatch series-${index}" aria-hidden="true">■</span> ${name}
              <span class="quiet">${text} ${hint}</span>
            </li>`,
        )}
      </ul>
      <div class="plot"></div>
      <label class="moment">
        ${t('Moment')}
        <input
          type="range"
          min="0"
          max=${Math.max(0, this.#data[0].length - 1)}
          .value=${String(this.at ?? 0)}
          aria-valuetext=${`${when}: ${values.map(({ name, text }) => `${name} ${text}`).join('; ')}`}
          @input=${this.#slide}
        />
        <span class="quiet">${when || t('move the slider, or point at the chart')}</span>
      </label>`
  }

  override updated(changed: PropertyValues<this>): void {
    if (!changed.has('pasts') && !changed.has('epochs') && !changed.has('range')) return
    const names = (pasts: readonly Past[] = []) => pasts.map(({ name }) => name).join('\n')
    const isOther = changed.has('pasts') && names(changed.get('pasts')) !== names(this.pasts)
    // Creating a new plot would lose the cursor's position.
    if (this.plot === undefined || isOther) this.draw()
    else this.plot.setData(this.#data)
  }

  picture(): Promise<Blob | null> {
    const { promise, resolve } = Promise.withResolvers<Blob | null>()
    const drawn = this.plot!.ctx.canvas
    const canvas = document.createElement('canvas')
    Object.assign(canvas, { width: drawn.width, height: drawn.height })
    const ctx = canvas.getContext('2d')!
    ctx.fillStyle = getComputedStyle(this).backgroundColor
    ctx.fillRect(0, 0, canvas.width, canvas.height)
    ctx.drawImage(drawn, 0, 0)
    canvas.toBlob(resolve)
    return promise
  }

  protected draw(): void {
    const target = this.querySelector<HTMLElement>('.plot')
    if (target === null || this.clientWidth === 0) return
    this.plot?.destroy()
    const plot = new uPlot({ ...this.#size(), ...this.#options() }, this.#data, target)
    // The plot follows a mouse by itself, but follows a finger only when it taps.
    plot.over.addEventListener('pointermove', ({ pointerType, offsetX }) => {
      if (pointerType === 'touch') plot.setCursor({ left: offsetX, top: 0 })
    })
    this.plot = plot
  }

  #size(): { width: number; height: number } {
    const width = this.clientWidth
    return { width, height: Math.round(Math.min(Math.max(width * HEIGHT, 260), window.innerHeight * 0.62)) }
  }

  protected override fit(): void {
    if (this.plot === undefined) this.draw()
    else this.plot.setSize(this.#size())
  }

  #options(): Omit<Options, 'width' | 'height'> {
    const { color } = getComputedStyle(this)
    const line = getComputedStyle(this).borderColor
    const font = '12px system-ui, sans-serif'
    const axis = { stroke: color, font, grid: { stroke: line, width: 1 }, ticks: { stroke: line, width: 1 } }
    return {
      scales: {
        x: { range: () => [this.range.from / 1000, this.#end() / 1000] },
        y: { range: [0, 1] },
      },
      axes: [
        { ...axis, space: 80, values: (_, times, __, ___, step) => times.map((at) => shortTime(at, step)) },
        { ...axis, size: 44 },
      ],
      series: [{}, ...this.#series()],
      legend: { show: false },
      cursor: { y: false, drag: { setScale: false, x: true, y: false } },
      hooks: {
        drawClear: [(plot) => this.#behind(plot)],
        draw: [(plot) => this.forecast && drawBand(plot, rootOf(this.forecast), colourOf(this, 0))],
        setCursor: [({ cursor }) => (this.at = cursor.idx ?? undefined)],
        setSelect: [(plot) => this.#selected(plot)],
      },
    }
  }

  #end(): number {
    const { from, to } = this.range
    return this.forecast === undefined ? to : Math.max(to, Math.min(endOf(this.forecast), to + (to - from) / 3))
  }

  #series(): Series[] {
    return this.pasts.map((_, index) => ({
      stroke: colourOf(this, index),
      width: 1.5,
      spanGaps: false,
      points: { show: false },
    }))
  }

  /** Bands where nodes had reached the threshold, each node in its own lane, and a mark at the foot for each epoch. */
  #behind({ ctx, bbox, valToPos }: uPlot): void {
    const at = (ms: number) => Math.min(Math.max(valToPos(ms / 1000, 'x', true), bbox.left), bbox.left + bbox.width)
    const lane = bbox.height / this.#stretches.length
    ctx.save()
    ctx.globalAlpha = 0.12
    for (const [index, stretches] of this.#stretches.entries()) {
      ctx.fillStyle = colourOf(this, index)
      for (const { from, to, row } of stretches)
        if ((row?.collapsed ?? 0) >= 0.5) ctx.fillRect(at(from), bbox.top + index * lane, at(to) - at(from), lane)
    }
    ctx.globalAlpha = 0.8
    ctx.fillStyle = getComputedStyle(this).color
    for (const { time } of this.epochs) ctx.fillRect(at(time), bbox.top + bbox.height - 8, 1, 8)
    ctx.restore()
  }

  #slide(event: InputEvent): void {
    const time = this.#data[0][(event.target as HTMLInputElement).valueAsNumber]
    if (time !== undefined) this.plot?.setCursor({ left: this.plot.valToPos(time, 'x'), top: 0 })
  }

  #selected(plot: uPlot): void {
    const { left, width } = plot.select
    if (width < 4) return
    const [from, to] = [left, left + width].map((x) => Math.round(plot.posToVal(x, 'x') * 1000))
    this.dispatchEvent(new CustomEvent<Range>('range', { detail: { from: from!, to: to! } }))
  }
}

/** The node forecasts the square of T_sync. */
function rootOf(forecast: Forecast): Forecast {
  const root = (squares: number[]): number[] => squares.map((square) => Math.sqrt(Math.max(0, square)))
  return { ...forecast, point: root(forecast.point), lower: root(forecast.lower), upper: root(forecast.upper) }
}

/** Builds one column of times for all nodes, because their stretches begin at different times. */
function dataOf(all: readonly Stretch[][]): AlignedData {
  if (all.length === 0) return [[]]
  const tables = all.map((stretches): AlignedData => {
    return [stretches.map(({ from }) => from / 1000), stretches.map(({ row }) => (row ? Math.sqrt(row.mean) : null))]
  })
  return tables.length === 1 ? tables[0]! : uPlot.join(tables)
}

/** A coherence is always shown with its false-alarm rate (docs/internals/coherence.md P5). */
function valueAt(stretches: readonly Stretch[], time: number): string {
  const row = stretches.findLast(({ from }) => from <= time)?.row
  if (row === undefined) return t('no data')
  const { mean, falseAlarm } = row
  const value = `T_sync ${decimal(Math.sqrt(mean), 2)}`
  return falseAlarm === null ? value : t('{0}, by chance: {1}', value, chance(falseAlarm))
}

function summary(rows: Past['rows']): string {
  const values = rows.reduce((sum, { count }) => sum + count, 0)
  if (values === 0) return t('no data')
  const part = (of: (row: Past['rows'][number]) => number) =>
    rows.reduce((sum, row) => sum + of(row) * row.count, 0) / values
  return t(
    'mean {0}, in step {1} % of the time',
    decimal(
      part(({ mean }) => Math.sqrt(mean)),
      2,
    ),
    Math.round(part(({ collapsed }) => collapsed) * 100),
  )
}

/** Style sheets do not apply to a canvas, so the colour is read from the node's box in the list. */
function colourOf(chart: HTMLElement, index: number): string {
  const swatch = chart.querySelectorAll('.swatch')[index]
  return swatch == null ? 'gray' : getComputedStyle(swatch).color
}

customElements.define('coherence-chart', CoherenceChart)
export type { CoherenceChart }
