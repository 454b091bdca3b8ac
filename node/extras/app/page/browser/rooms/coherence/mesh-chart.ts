import { html, nothing, type TemplateResult } from 'lit'
import uPlot from 'uplot'
import type { listEpochs } from '../../../../../../mesh/chain/routes.ts'
import type { SyncOverview } from '../../../../../../sensing/coherence/overview/schema.ts'
import { list } from '../../api.ts'
import { count, decimal, shortTime } from '../../format.ts'
import { Live } from '../../live.ts'
import { problemOfPart } from '../../room.ts'
import { t } from '../../words.ts'
import { signedIn, titleOf, type SignedValue } from '../chain/signed.ts'
import { PlotElement } from './plot-element.ts'

const MAX_EPOCHS = 300
const HEIGHT = 200

interface Point extends SignedValue {
  seconds: number
}

/** Plots the T_global that the newest epochs have signed. Each value holds until the next epoch. */
class MeshChart extends PlotElement {
  static override properties = { sync: { attribute: false } }
  declare sync: SyncOverview
  readonly #epochs = new Live(
    this,
    (signal) => list<typeof listEpochs>('/api/v1/epochs', { limit: MAX_EPOCHS }, signal),
    { kept: 'signed values', on: ['epoch'], restMs: 3000, isCostly: true },
  )
  #points: Point[] = []

  override render(): TemplateResult | typeof nothing {
    const { source } = this.sync
    this.#points = (this.#epochs.value ?? []).toReversed().flatMap((epoch) => {
      const value = signedIn(epoch, source)
      return value === undefined ? [] : { ...value, seconds: Date.parse(epoch.time) / 1000 }
    })
    if (this.#points.length === 0) return problemOfPart(this.#epochs.error)
    const locked = this.#points.filter(({ isLocked }) => isLocked).length
    const summary = t('Epochs with a lock: {0} of {1}.', count(locked), count(this.#points.length))
    return html`<div class="chart">
        <p class="key">${titleOf(source)}</p>
        <div class="forecast-plot plot" role="img" aria-label=${summary}></div>
      </div>
      <p class="quiet">
        ${t('The mesh is locked while two thirds of its weight are in step, even if T_global is well below 1. Shading shows when it was.')}
        ${summary}
      </p>`
  }

  override updated(): void {
    this.draw()
  }

  protected draw(): void {
    const target = this.querySelector<HTMLElement>('.plot')
    this.plot?.destroy()
    this.plot = undefined
    if (target === null || target.clientWidth === 0) return
    const last = this.#points.at(-1)!
    // The line ends at the last epoch if the chain has halted.
    const end = Math.max(last.seconds + 1, this.sync.signed === null ? 0 : this.sync.time / 1000)
    const points = [...this.#points, { ...last, seconds: end }]
    const { color, borderColor, accentColor } = getComputedStyle(target)
    const line = { stroke: borderColor, width: 1 }
    const axis = { stroke: color, font: '12px system-ui, sans-serif', grid: line, ticks: line }
    const options: uPlot.Options = {
      width: target.clientWidth,
      height: HEIGHT,
      scales: { y: { range: [0, 1.05] } },
      axes: [
        { ...axis, space: 80, values: (_, ticks, __, ___, step) => ticks.map((at) => shortTime(at, step)) },
        { ...axis, size: 44, splits: [0, 0.25, 0.5, 0.75, 1], values: (_, ticks) => ticks.map((at) => decimal(at, 2)) },
      ],
      series: [
        {},
        { stroke: accentColor, width: 2, paths: uPlot.paths.stepped!({ align: 1 }), points: { show: false } },
      ],
      legend: { show: false },
      cursor: { show: false },
      hooks: { drawClear: [(plot) => shadeLocks(plot, points, accentColor)] },
    }
    this.plot = new uPlot(options, [points.map(({ seconds }) => seconds), points.map(({ tGlobal }) => tGlobal)], target)
  }
}

function shadeLocks({ ctx, bbox, valToPos }: uPlot, points: readonly Point[], colour: string): void {
  const edges = points.map(({ seconds }) => Math.round(valToPos(seconds, 'x', true)))
  ctx.save()
  Object.assign(ctx, { fillStyle: colour, globalAlpha: 0.12 })
  for (const [at, { isLocked }] of points.slice(0, -1).entries())
    if (isLocked) ctx.fillRect(edges[at]!, bbox.top, edges[at + 1]! - edges[at]!, bbox.height)
  ctx.restore()
}

customElements.define('mesh-chart', MeshChart)
