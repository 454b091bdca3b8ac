import { html, nothing, type TemplateResult } from 'lit'
import uPlot from 'uplot'
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import type { listSignalEvents, showSignal } from '../../../../../../sensing/signals/routes.ts'
import { get } from '../../api.ts'
import { count, date, measure, shortTime, rhythm } from '../../format.ts'
import { Live } from '../../live.ts'
import { problemOfPart } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { describeEvent, openEpoch } from '../chain/epoch.ts'
import { PlotElement } from './plot-element.ts'

const COLOURS = 6
/** The node remembers fewer slots, so the plot keeps what it has seen. */
const MAX_SLOTS = 600
const MAX_EVENTS = 10
/** The axis spans at least this share of the frequency, so that rounding does not look like an event. */
const LEAST_SPAN = 0.001
const LEAST_SECONDS = 10

type Listed = Pick<DocumentOf<typeof listSignalEvents>, 'events' | 'siteEvents'>
type SignedEvent = Listed['events'][number]

interface Line {
  peerId: string
  name: string
  /** Mesh time in milliseconds, and the value or the frequency where it is known. */
  trace: [number, number | null][]
}

/** Plots the level or the frequency of each site of one signal, and marks and lists the events that epochs have signed. */
class SignalPlot extends PlotElement {
  static override properties = {
    name: { attribute: false },
    isLevel: { attribute: false },
    feedsChain: { attribute: false },
  }
  declare name: string
  declare isLevel: boolean
  declare feedsChain: boolean
  readonly #lines: Live<Line[]> = new Live(this, (signal) => this.#loadLines(signal), { everyMs: 2000, isCostly: true })
  readonly #events = new Live(this, (signal) => this.#loadEvents(signal), { everyMs: 4000, isCostly: true })

  get #format(): (value: number) => string {
    return this.isLevel ? measure : rhythm
  }

  async #loadLines(signal: AbortSignal): Promise<Line[]> {
    const path = `/api/v1/signals/${this.name}`
    const { sites, slotS } = await get<typeof showSignal>(path as never, { trace: true } as never, signal)
    const seen = new Map(this.#lines.value?.map(({ peerId, trace }) => [peerId, trace]))
    const oldestMs = Math.max(...sites.map(({ trace }) => trace?.at(-1)?.[0] ?? 0)) - 1000 * slotS * MAX_SLOTS
    return sites.flatMap(({ peerId, name, state, levels, trace: frequencies }) => {
      const trace = levels ?? frequencies ?? []
      if (state === 'different' || trace.length === 0) return []
      const earlier = (seen.get(peerId) ?? []).filter(([ms]) => ms < trace[0]![0])
      // The sensor of a level may keep its own pace, so its pauses are no gaps.
      if (this.isLevel) return [{ peerId, name, trace: [...earlier, ...trace].slice(-MAX_SLOTS) }]
      const all = [...earlier, ...trace].filter(([ms]) => ms > oldestMs)
      return [{ peerId, name, trace: markGaps(all, 1000 * slotS) }]
    })
  }

  async #loadEvents(signal: AbortSignal): Promise<Listed | undefined> {
    if (!this.feedsChain) return undefined
    const path = `/api/v1/signals/${this.name}/events`
    return get<typeof listSignalEvents>(path as never, { limit: MAX_EVENTS } as never, signal)
  }

  override render(): TemplateResult {
    const [lines, { events = [], siteEvents = [] }] = [this.#lines.value ?? [], this.#events.value ?? {}]
    const listCells = (event: SignedEvent & { peerId?: string }): unknown[] => [
      date(event.start),
      describeEvent(event),
      html`<button @click=${() => openEpoch(event.height, event.peerId)}>
        ${event.isPruned ? t('Epoch {0} (pruned)', count(event.height)) : t('Epoch {0}', count(event.height))}
      </button>`,
    ]
    const key = lines.map(
      (line, at) =>
        html`<li>
          <span class="swatch series-${at % COLOURS}" aria-hidden="true">■</span> ${line.name}
          <span class="quiet">${describeRange(line, this.#format)}</span>
        </li>`,
    )
    const plot = html`<h3>${this.isLevel ? t('Recent values') : t('Frequency by site')}</h3>
      <ul class="key">
        ${key}
      </ul>
      <div class="forecast-plot"></div>
      ${this.isLevel ? nothing : html`<p class="quiet">${t('The lines of sites in step cover each other. Shading marks a signed event.')}</p>`}`
    const table = html`<h3>${t('Signed events')}</h3>
      ${tableOf([t('Beginning'), t('Event'), t('Proved by')], events.map(listCells))}`
    const siteRows = siteEvents.map((event) => [event.name ?? t('in the cell {0}', event.cell), ...listCells(event)])
    const siteTable = html`<h3>${t('Events of single sites')}</h3>
      ${tableOf([t('Site'), t('Beginning'), t('Event'), t('Proved by')], siteRows)}
      <p class="quiet">${t('Each of these is only that site’s word.')}</p>`
    return html`${lines.some(({ trace }) => trace.some(([, hz]) => hz !== null)) ? plot : nothing}
    ${events.length > 0 ? table : nothing} ${siteRows.length > 0 ? siteTable : nothing}
    ${problemOfPart(this.#lines.error ?? this.#events.error)}`
  }

  override updated(): void {
    this.draw()
  }

  protected override fit(): void {
    if (this.plot?.width !== this.clientWidth) this.draw()
  }

  protected draw(): void {
    const target = this.querySelector<HTMLElement>('.forecast-plot')
    if (target === null || this.clientWidth === 0) return
    const { color, borderColor } = getComputedStyle(target)
    const line = { stroke: borderColor, width: 1 }
    const axis = { stroke: color, font: '12px system-ui, sans-serif', grid: line, ticks: line }
    const strokes = [...this.querySelectorAll('.swatch')].map((swatch) => getComputedStyle(swatch).color)
    const options: uPlot.Options = {
      width: this.clientWidth,
      height: 260,
      scales: {
        x: { range: ({ data: [times] }) => [Math.min(times[0]!, times.at(-1)! - LEAST_SECONDS), times.at(-1)!] },
        y: { range: (_, least, most) => widenRange(least, most) },
      },
      axes: [
        { ...axis, space: 90, values: (_, ticks, __, ___, step) => ticks.map((at) => shortTime(at, step)) },
        {
          ...axis,
          size: (_, labels) => 20 + 7 * Math.max(8, ...(labels ?? []).map(({ length }) => length)),
          values: (_, ticks) => ticks.map(this.#format),
        },
      ],
      series: [{}, ...strokes.map((stroke) => ({ stroke, width: 1.5, points: { show: this.isLevel, fill: stroke } }))],
      legend: { show: false },
      cursor: { show: false },
      hooks: { draw: [(plot) => shadeEvents(plot, this.#events.value?.events ?? [], color)] },
    }
    const tables = this.#lines.value!.map(({ trace }): uPlot.AlignedData => [
      trace.map(([ms]) => ms / 1000),
      trace.map(([, hz]) => hz),
    ])
    this.plot?.destroy()
    this.plot = new uPlot(options, uPlot.join(tables), target)
  }
}

/** A line must not bridge slots that a site has lost. */
function markGaps(trace: Line['trace'], slotMs: number): Line['trace'] {
  return trace.flatMap((point, at): Line['trace'] => {
    const [ms, hz] = point
    return hz !== null && (trace[at + 1]?.[0] ?? ms) > ms + 1.5 * slotMs ? [point, [ms + slotMs, null]] : [point]
  })
}

function widenRange(least: number, most: number): [number, number] {
  const margin = Math.max(0.1 * (most - least), (LEAST_SPAN * Math.abs(most)) / 2) || 1
  return [least - margin, most + margin]
}

function describeRange({ trace }: Line, format: (value: number) => string): string {
  const known = trace.flatMap(([, hz]) => hz ?? [])
  return known.length === 0 ? t('no data') : `${format(Math.min(...known))} – ${format(Math.max(...known))}`
}

function shadeEvents(plot: uPlot, events: readonly SignedEvent[], colour: string): void {
  const { ctx, bbox } = plot
  const right = bbox.left + bbox.width
  const place = (time: string): number =>
    Math.min(Math.max(plot.valToPos(Date.parse(time) / 1000, 'x', true), bbox.left), right)
  ctx.save()
  ctx.fillStyle = colour
  ctx.globalAlpha = 0.15
  for (const [at, { start, end = events[at - 1]?.start }] of events.entries())
    ctx.fillRect(place(start), bbox.top, (end === undefined ? right : place(end)) - place(start), bbox.height)
  ctx.restore()
}

customElements.define('signal-plot', SignalPlot)
