import { html, nothing, type TemplateResult } from 'lit'
import type { Forecast } from '../../../../../ops/forecast/routes.ts'
import type { showPeerOverview } from '../../../../../../mesh/network/routes.ts'
import type { listSignals, removeSignal, SignalComparison } from '../../../../../../sensing/signals/routes.ts'
import type { showId, showStatus } from '../../../../../../ops/status/routes.ts'
import type { journalHistory } from '../../../../../../records/journal/routes.ts'
import { get, list, post, type ApiError } from '../../api.ts'
import { showDialog } from '../../dialog.ts'
import { icon } from '../../icons.ts'
import { save } from '../../save.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { may, mayFor, readSelf } from '../../rights.ts'
import { isExcluded, missing, problem, problemOfPart, Room } from '../../room.ts'
import { followSync } from '../../sync.ts'
import { coverageText, forecastOf } from './band.ts'
import './chart.ts'
import './forecast.ts'
import './signal-plot.ts'
import type { CoherenceChart } from './chart.ts'
import { csvOf, epochsIn, pastOf, type EpochMark, type Past, type Range } from './past.ts'
import { meshView } from './now.ts'
import './readings.ts'
import { recordedPart } from './recorded.ts'
import { signalView } from './signals.ts'
import { t } from '../../words.ts'

const SPANS = [
  [t('10 minutes'), 600_000],
  [t('1 hour'), 3_600_000],
  [t('1 day'), 86_400_000],
  [t('1 week'), 604_800_000],
  [t('1 year'), 31_536_000_000],
] as const
/** Only this many colours can be told apart. */
const MAX_NODES = 6
const WRITERS = ['signal.write', 'signal.push']

interface Shown {
  range: Range
  pasts: Past[]
  epochs: EpochMark[] | undefined
}

/** How well the mesh keeps step now, and how steady its sensors were in any range that a journal here knows. */
export default class CoherenceRoom extends Room {
  /** The length of a range that ends now; undefined if the user has chosen a fixed range. */
  #span: number | undefined = SPANS[0][1]
  #range: Range = { from: 0, to: 0 }
  #nodes: string[] = []
  readonly #names = new Live(
    this,
    async (signal) => {
      const [self, { peers }] = await Promise.all([
        get<typeof showId>('/api/v1/id', {}, signal),
        get<typeof showPeerOverview>('/api/v1/peers/overview', { limit: 1000 }, signal),
      ])
      const others = peers.filter(({ role }) => role === 'full' || role === 'light').map(({ name }) => name)
      return [self.name, ...others.toSorted()]
    },
    { kept: 'names' },
  )
  readonly #shown: Live<Shown> = new Live(this, (signal) => this.#load(signal), {
    kept: () => (this.#span === undefined ? undefined : `past ${this.#span}`),
    everyMs: 5000,
  })
  readonly #forecast = new Live(this, (signal) => forecastOf('own-coherence', signal), { everyMs: 15_000 })
  readonly #signals = new Live(this, (signal) => get<typeof listSignals>('/api/v1/signals', {}, signal), {
    everyMs: 2000,
  })

  /** Whether any node reports to the chain now, or this node has ever recorded a value. */
  readonly #hasRhythm = new Live(
    this,
    async (signal) => {
      const { global } = await get<typeof showStatus>('/api/v1/status', {}, signal)
      if (global !== null && global.weightReporting > 0) return true
      return (await list<typeof journalHistory>('/api/v1/journal/history', { from: 0, points: 1 }, signal)).some(
        ({ source }) => source === 'sensors',
      )
    },
    { kept: 'has rhythm', everyMs: 15_000 },
  )
  readonly #sync = followSync(this)
  readonly #self = readSelf(this)
  readonly #doing = new Action(this)

  get #hearsAll(): boolean {
    return this.#self.value?.allow?.includes('signal.read') ?? true
  }

  async #load(signal: AbortSignal): Promise<Shown> {
    if (this.#nodes.length === 0) this.#nodes = [(await get<typeof showId>('/api/v1/id', {}, signal)).name]
    const now = Date.now()
    if (this.#span === undefined) return this.#loadRange(this.#range, signal)
    const whole = await this.#loadRange({ from: now - this.#span, to: now }, signal)
    const range = recordedPart(whole.range, whole.pasts)
    // The shorter range is loaded again, because the node then answers in finer steps.
    return range === undefined ? whole : this.#loadRange(range, signal)
  }

  async #loadRange(range: Range, signal: AbortSignal): Promise<Shown> {
    const [epochs, ...pasts] = await Promise.all([
      epochsIn(range, signal),
      ...this.#nodes.map((name) => pastOf(name, range, signal)),
    ])
    return { range, epochs, pasts }
  }

  override render(): TemplateResult {
    const [shown, sync] = [this.#shown.value, this.#sync.value]
    const error = this.#names.error ?? this.#shown.error
    if (this.#nodes.length === 0) this.#nodes = shown?.pasts.map(({ name }) => name) ?? []
    const signals = this.#signals.value?.signals
    const hasRows = shown?.pasts.some(({ rows }) => rows.length > 0) === true
    const hasRhythm = hasRows || this.#hasRhythm.value === true || this.#hasRhythm.error !== undefined
    const add = () => showDialog(() => import('./add-signal.ts'))
    const canAdd = this.canChange && may(this.#self.value, ...WRITERS)
    return html`<header class="head">
        <h1>${t('Coherence')}</h1>
        <div class="actions">
          ${canAdd ? this.#doing.button(t('Add a signal'), add, { class: signals?.length === 0 && !hasRhythm ? 'main' : '' }) : nothing}
        </div>
      </header>
      ${sync === undefined ? missing(this.#sync.error) : html`${problem(this.#sync.error)} ${meshView(sync)}`}
      ${hasRhythm ? this.#history(shown, hasRows, error) : this.#withoutRhythm()} ${problemOfPart(this.#signals.error)}
      ${this.#hearsAll ? nothing : html`<p class="quiet">${t('This node may not see all signals of other nodes. The page of a full node shows them.')}</p>`}
      ${this.#doing.result} ${signals?.map((signal) => signalView(signal, this.#removal(signal)))}
      <readings-section></readings-section>
      <forecast-chart .isOptional=${!hasRhythm && !signals?.length}></forecast-chart>`
  }

  /** The signal `default` comes from the configuration, and that of another site is not this node's to remove. */
  #removal({ name, input, oscillators }: SignalComparison): TemplateResult | typeof nothing {
    const isOwn = name !== 'default' && (input !== null || oscillators?.isOwn === true)
    if (!this.canChange || !isOwn || !WRITERS.some((action) => mayFor(this.#self.value, action, name))) return nothing
    const remove = () => post<typeof removeSignal>(`/api/v1/signals/${name}` as never, {} as never, 'DELETE')
    const loss = t(
      'This node stops measuring {0}, and the secret of its sender ends. Kept readings stay until they expire.',
      name,
    )
    return this.#doing.button(t('Remove…'), remove, {
      ask: { loss, verb: t('Remove the signal') },
      done: () => t('The signal {0} is removed from this node.', name),
      class: 'link',
    })
  }

  #history(shown: Shown | undefined, hasRows: boolean, error: ApiError | undefined): TemplateResult | typeof nothing {
    // A role without a journal has no history to show.
    if (isExcluded(this.#hasRhythm.error)) return nothing
    return html`<section>
      <header class="head">
        <h2>${t('T_sync of the sensors over time')}</h2>
        ${hasRows ? html`<div class="actions"><button @click=${this.#saveTable}>${t('Save as CSV')}</button> <button @click=${this.#savePicture}>${t('Save the picture')}</button></div>` : nothing}
      </header>
      ${this.#choices()} ${shown === undefined ? missing(error) : html`${problem(error)} ${this.#chart(shown)}`}
    </section>`
  }

  #withoutRhythm(): TemplateResult | typeof nothing {
    if (this.#self.value === undefined || !this.#hearsAll) return nothing
    if (this.#hasRhythm.value === undefined || this.#signals.value?.signals.length !== 0) return nothing
    return html`<div class="empty">
      ${icon('signal')}
      <h2>${t('This mesh has no signals yet')}</h2>
      <p>
        ${t('A signal is something that your sites measure, such as a temperature. This room then shows whether the sites move together.')}
      </p>
    </div>`
  }

  #choices(): TemplateResult {
    return html`<fieldset class="choices">
        <legend>${t('Time')}</legend>
        ${SPANS.map(
          ([name, span]) =>
            html`<label>
              <input type="radio" name="span" .checked=${span === this.#span} @change=${() => this.#choose(span)} />
              ${name}
            </label>`,
        )}
      </fieldset>
      <details class="choices">
        <summary>${t('Custom range')}</summary>
        <label
          >${t('from')} <input type="datetime-local" step="1" .value=${this.#at('from')} @change=${this.#between}
        /></label>
        <label
          >${t('to')} <input type="datetime-local" step="1" .value=${this.#at('to')} @change=${this.#between}
        /></label>
      </details>
      <fieldset class="choices">
        <legend>${t('Nodes')}</legend>
        ${(this.#names.value ?? []).map((name) => this.#node(name))}
      </fieldset>`
  }

  #node(name: string): TemplateResult {
    const index = this.#nodes.indexOf(name)
    const isFull = index < 0 && this.#nodes.length >= MAX_NODES
    return html`<label>
      <input type="checkbox" .checked=${index >= 0} ?disabled=${isFull} @change=${() => this.#toggle(name)} /> ${name}
    </label>`
  }

  #chart({ range, pasts, epochs }: Shown): TemplateResult {
    if (pasts.every(({ rows, error }) => rows.length === 0 && error === undefined))
      return html`<p class="empty">${t('Nothing was recorded in this range.')}</p>`
    const isOwnUpToNow = this.#span !== undefined && pasts[0]?.name === this.#names.value?.[0]
    const forecast: Forecast | undefined = isOwnUpToNow ? this.#forecast.value : undefined
    return html`<div class="chart">
        <coherence-chart
          .pasts=${pasts}
          .range=${range}
          .epochs=${epochs ?? []}
          .forecast=${forecast}
          @range=${this.#zoom}
        ></coherence-chart>
      </div>
      <p class="quiet">
        ${t('T_sync is 1 for a signal that keeps its rhythm, and near 0 for noise. Shading shows when it was in step. {0} Drag across the chart to zoom in.', epochs === undefined ? t('Epochs are marked in shorter ranges.') : t('Each tick at the bottom is an epoch.'))}
        ${forecast === undefined ? '' : coverageText(forecast)}
      </p>`
  }

  #at(end: keyof Range): string {
    const time = this.#shown.value?.range[end]
    if (time === undefined) return ''
    return new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
  }

  #choose(span: number): void {
    this.#span = span
    this.#shown.change()
  }

  #toggle(name: string): void {
    this.#nodes = this.#nodes.includes(name) ? this.#nodes.filter((one) => one !== name) : [...this.#nodes, name]
    this.#shown.change()
  }

  #between(): void {
    const [from, to] = [...this.querySelectorAll<HTMLInputElement>('[type=datetime-local]')].map(({ value }) =>
      Date.parse(value),
    )
    if (from !== undefined && to !== undefined && from < to) this.#show({ from, to })
  }

  #zoom({ detail }: CustomEvent<Range>): void {
    this.#show(detail)
  }

  #show(range: Range): void {
    this.#span = undefined
    this.#range = range
    this.#shown.change()
  }

  #saveTable(): void {
    save('coherence.csv', new Blob([csvOf(this.#shown.value!.pasts)], { type: 'text/csv' }))
  }

  async #savePicture(): Promise<void> {
    const picture = await this.querySelector<CoherenceChart>('coherence-chart')!.picture()
    if (picture !== null) save('coherence.png', picture)
  }
}

customElements.define('coherence-room', CoherenceRoom)
