import { html, nothing, type TemplateResult } from 'lit'
import type { listTimeSources, TimeSource } from '../../../../../../mesh/time-api/routes.ts'
import { get } from '../../api.ts'
import { decimal } from '../../format.ts'
import { Live } from '../../live.ts'
import { measureTime } from '../../mesh-time.ts'
import { missing, problem } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

const REFRESH_MS = 8000
const STATES = {
  'in step': t('knows mesh time'),
  listening: t('does not know mesh time yet'),
  holdover: t('without a quorum'),
  silent: t('does not answer'),
}

/** Mesh time, which ticks at the same moment on every page of the mesh, and the clocks that it comes from. */
class MeshClock extends PageElement {
  readonly #time = new Live(this, measureTime, { everyMs: REFRESH_MS })
  readonly #sources = new Live(this, (signal) => get<typeof listTimeSources>('/api/v1/time/sources', {}, signal), {
    everyMs: REFRESH_MS,
  })
  #timer = 0

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    clearTimeout(this.#timer)
  }

  override updated(): void {
    clearTimeout(this.#timer)
    const { value } = this.#time
    if (value !== undefined && this.isConnected)
      this.#timer = window.setTimeout(() => this.requestUpdate(), 1000 - ((performance.now() + value.offsetMs) % 1000))
  }

  override render(): TemplateResult {
    const { value, error } = this.#time
    if (value === undefined)
      return html`<h2>${t('Mesh time')}</h2>
        ${missing(error)}`
    const { state, boundMs, utcBoundMs, hostAheadMs } = value.document
    const sources = this.#sources.value?.sources ?? []
    const now = new Date(performance.now() + value.offsetMs).toISOString()
    return html`<h2>${t('Mesh time')}</h2>
      ${problem(error ?? this.#sources.error)}
      <p>
        <time class="value" datetime=${now}>${now.slice(11, 19)} UTC</time>
        ${boundMs === null ? nothing : `± ${duration(boundMs)}`} ${stateOf(state)}
      </p>
      <p class="quiet">
        ${t('All nodes of the mesh share this time.')}
        ${utcBoundMs === null ? t('Its error against true UTC is unknown.') : t('It is within {0} of true UTC.', duration(utcBoundMs))}
        ${t('The clock of this node’s machine is {0}.', offset(hostAheadMs))}
      </p>
      ${sources.length === 0 ? nothing : tableOf([t('Compared with'), t('State'), t('Its clock')], sources.map(rowOf))}`
  }
}

function rowOf({ name, state, offsetMs }: TimeSource): unknown[] {
  return [name, stateOf(state), offsetMs === null ? '' : offset(offsetMs)]
}

function stateOf(state: keyof typeof STATES): TemplateResult {
  return html`<span class=${state === 'in step' ? 'good' : 'watch'}>${STATES[state]}</span>`
}

function duration(ms: number): string {
  return ms < 1000 ? `${decimal(ms, ms < 10 ? 2 : 0)} ms` : `${decimal(ms / 1000, 1)} s`
}

function offset(ms: number): string {
  return ms < 0 ? t('{0} slow', duration(-ms)) : t('{0} fast', duration(ms))
}

customElements.define('mesh-clock', MeshClock)
