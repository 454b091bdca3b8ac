import { html, nothing, type TemplateResult } from 'lit'
import type {
  chartReadings,
  exportReadings,
  listKept,
  listSeries,
} from '../../../../../sensing/readings/read-routes.ts'
import type { ReadingsChart } from '../../../../../sensing/readings/read-routes.ts'
import { bytes, get } from '../../api.ts'
import { count } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { ended, problemOfPart } from '../../room.ts'
import { save } from '../../save.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'
import type { Range } from './past.ts'
import './readings-plot.ts'

const SPANS = [
  [t('Everything'), Infinity],
  [t('1 year'), 31_536_000_000],
  [t('1 week'), 604_800_000],
  [t('1 day'), 86_400_000],
  [t('1 hour'), 3_600_000],
  [t('1 minute'), 60_000],
] as const
/** The browser holds a download in memory, so a longer span is saved as means. */
const MAX_SAVED = 1_000_000
const ZOOM = 4

/** The kept readings of one signal at all of its sites. It stays empty while no signal is kept. */
class ReadingsSection extends PageElement {
  #chosen: string | undefined
  /** The series of the chosen signal. They are listed once, because that reads its whole index. */
  #series: { name: string; all: string[]; chosen: string | undefined } | undefined
  /** The length of a span that ends now, or a fixed range. */
  #view: number | Range = Infinity
  readonly #shown = new Live(this, (signal) => this.#load(signal), { everyMs: 10_000, restMs: 50 })
  readonly #saving = new Action(this)

  async #load(signal: AbortSignal): Promise<{ names: string[]; chart?: ReadingsChart }> {
    const { signals } = await get<typeof listKept>('/api/v1/readings', {}, signal)
    const names = signals.map(({ name }) => name)
    const name = names.find((one) => one === this.#chosen) ?? names[0]
    if (name === undefined) return { names }
    if (!signals.some((one) => one.name === name && one.hasSeries)) this.#series = undefined
    else if (this.#series?.name !== name || this.#series.all.length === 0) {
      const { series } = await get<typeof listSeries>(`/api/v1/readings/${name}/series`, {} as never, signal)
      const all = [...new Set(series.map((one) => one.series))].filter(Boolean)
      this.#series = { name, all, chosen: all[0] }
    }
    const [view, now] = [this.#view, Date.now()]
    const range = typeof view === 'object' ? view : view < Infinity ? { from: now - view, to: now } : {}
    const params = { ...range, where: this.#where }
    return { names, chart: await get<typeof chartReadings>(`/api/v1/readings/${name}/chart`, params as never, signal) }
  }

  get #where(): { series: string } | undefined {
    return this.#series?.chosen === undefined ? undefined : { series: this.#series.chosen }
  }

  #seriesChoice(): TemplateResult | typeof nothing {
    const series = this.#series
    if (series?.chosen === undefined) return nothing
    const choose = ({ target }: Event): void => {
      series.chosen = (target as HTMLSelectElement).value
      this.#shown.change()
    }
    return html`<select aria-label=${t('Series')} @change=${choose}>
      ${series.all.map((one) => html`<option .value=${one} ?selected=${one === series.chosen}>${one}</option>`)}
    </select>`
  }

  override render(): TemplateResult | typeof nothing {
    const { names = [], chart } = this.#shown.value ?? {}
    if (chart === undefined) return problemOfPart(this.#shown.error)
    const readings = countOf(chart)
    return html`<section>
      <header class="head">
        <h2>${t('Readings')}</h2>
        <div class="actions">
          <select aria-label=${t('Signal')} @change=${this.#choose}>
            ${names.map((one) => html`<option ?selected=${one === chart.name}>${one}</option>`)}
          </select>
          ${this.#seriesChoice()}
          <button @click=${() => this.#zoom(chart, 1 / ZOOM)}>${t('Zoom in')}</button>
          <button @click=${() => this.#zoom(chart, ZOOM)}>${t('Zoom out')}</button>
          ${readings === 0 ? nothing : this.#saving.button(readings > MAX_SAVED ? t('Download the means') : t('Download the readings'), () => this.#save(chart))}
        </div>
      </header>
      ${problemOfPart(this.#shown.error)} ${this.#saving.result} ${this.#choices()}
      <div class="chart">
        <readings-plot .chart=${chart} @range=${({ detail }: CustomEvent<Range>) => this.#show(detail)}></readings-plot>
      </div>
      <p class="quiet">${captionOf(chart)}</p>
      ${chart.missing.map((text) => html`<p class="problem">${ended(text)}</p>`)}
    </section>`
  }

  #choices(): TemplateResult {
    return html`<fieldset class="choices">
      <legend>${t('Span')}</legend>
      ${SPANS.map(
        ([name, span]) =>
          html`<label>
            <input type="radio" name="readings" .checked=${span === this.#view} @change=${() => this.#show(span)} />
            ${name}
          </label>`,
      )}
    </fieldset>`
  }

  #choose({ target }: Event): void {
    this.#chosen = (target as HTMLSelectElement).value
    this.#show(Infinity)
  }

  #zoom({ fromMs, toMs }: ReadingsChart, factor: number): void {
    const [middle, half] = [(fromMs + toMs) / 2, Math.max(0.5, (factor * (toMs - fromMs)) / 2)]
    this.#show({ from: Math.max(0, middle - half), to: Math.min(middle + half, Math.max(toMs, Date.now())) })
  }

  #show(view: number | Range): void {
    this.#view = view
    this.#shown.change()
  }

  async #save(chart: ReadingsChart): Promise<void> {
    const { name, fromMs, toMs, stepMs } = chart
    const span = this.#view === Infinity ? {} : { from: fromMs, to: toMs }
    // The page already shows which sites are away.
    const partial = chart.missing.length > 0 || undefined
    const params = {
      ...span,
      where: this.#where,
      partial,
      stepS: countOf(chart) > MAX_SAVED ? stepMs / 1000 : undefined,
    }
    const file = await bytes<typeof exportReadings>(`/api/v1/readings/${name}/export`, params as never)
    save(
      `${name}${partial ? '-incomplete' : ''}.csv`,
      new Blob([file as Uint8Array<ArrayBuffer>], { type: 'text/csv' }),
    )
  }
}

function countOf({ sites }: ReadingsChart): number {
  return sites.flatMap(({ points }) => points).reduce((sum, point) => sum + point.count, 0)
}

function captionOf(chart: ReadingsChart): string {
  const points = chart.sites.flatMap((site) => site.points)
  if (points.length === 0) return t('There are no readings in this span.')
  const has = (reason: string): boolean => points.some(({ sumsOnly }) => sumsOnly === reason)
  return [
    countOf(chart) === points.length
      ? t('Each dot is one reading.')
      : t('The lines show the means of {0} readings, and the bands the least and the greatest.', count(countOf(chart))),
    t('Shading marks gaps. Drag across the chart to zoom in.'),
    ...(has('expired') ? [t('Some of these readings have expired, and only their sums are drawn.')] : []),
    ...(has('unavailable') ? [t('Some of these readings cannot be reached now, and only their sums are drawn.')] : []),
  ].join(' ')
}

customElements.define('readings-section', ReadingsSection)
