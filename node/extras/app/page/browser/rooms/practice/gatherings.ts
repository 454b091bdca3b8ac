import { html, nothing, type TemplateResult } from 'lit'
import type { Gathering, listGatherings } from '../../../../practice/gatherings/routes.ts'
import { get } from '../../api.ts'
import { PageElement } from '../../element.ts'
import { date, duration } from '../../format.ts'
import { Live } from '../../live.ts'
import { measureTime } from '../../mesh-time.ts'
import { t } from '../../words.ts'

const MAX_SHOWN = 8

/** What the room is to do for the gathering that the person has joined. */
export interface Cue {
  cid: string
  step: 'choose' | 'begin' | 'end'
}

/** Counts down to the gatherings of the mesh. Only this element knows that the person takes part in one. */
class PracticeGatherings extends PageElement {
  readonly #all = new Live(this, (signal) => this.#load(signal), { kept: 'gatherings', everyMs: 15_000 })
  /** Mesh time minus `performance.now()`. Without its node, a page uses the browser's clock. */
  #offsetMs = Date.now() - performance.now()
  #joined: { gathering: Gathering; hasBegun: boolean } | undefined
  #timer = 0

  override connectedCallback(): void {
    super.connectedCallback()
    this.#timer = window.setInterval(() => this.#tick(), 250)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    clearInterval(this.#timer)
  }

  async #load(signal: AbortSignal): Promise<Gathering[]> {
    const { gatherings } = await get<typeof listGatherings>('/api/v1/gatherings', {}, signal)
    if (gatherings.length > 0) this.#offsetMs = (await measureTime(signal)).offsetMs
    // A gathering that is cancelled before its start does not begin.
    if (!this.#joined?.hasBegun && !gatherings.some((one) => this.#isJoined(one))) this.#joined = undefined
    return gatherings
  }

  #isJoined({ id, node }: Gathering): boolean {
    return this.#joined?.gathering.id === id && this.#joined.gathering.node === node
  }

  /** The seconds until the start, which are negative after it. */
  #untilS({ at }: Gathering): number {
    return (Date.parse(at) - performance.now() - this.#offsetMs) / 1000
  }

  #tick(): void {
    if (this.#all.value?.length) this.requestUpdate()
    const joined = this.#joined
    if (joined === undefined || this.#untilS(joined.gathering) > 0) return
    const isOver = this.#untilS(joined.gathering) <= -joined.gathering.seconds
    if (isOver) this.#joined = undefined
    if (isOver || !joined.hasBegun) this.#cue(joined.gathering, isOver ? 'end' : 'begin')
    joined.hasBegun = true
  }

  #cue({ cid }: Gathering, step: Cue['step']): void {
    this.dispatchEvent(new CustomEvent<Cue>('cue', { detail: { cid, step } }))
  }

  override render(): TemplateResult | typeof nothing {
    const ahead = (this.#all.value ?? []).filter((one) => this.#untilS(one) > -one.seconds).slice(0, MAX_SHOWN)
    if (ahead.length === 0) return nothing
    return html`<section class="gatherings">
      <h2>${t('Gatherings')}</h2>
      <ul class="plain">
        ${ahead.map((one) => this.#row(one))}
      </ul>
    </section>`
  }

  #row(gathering: Gathering): TemplateResult {
    const { glyph, at, seconds, node } = gathering
    const [untilS, isJoined] = [this.#untilS(gathering), this.#isJoined(gathering)]
    const toggle = (): void => {
      this.#joined = isJoined ? undefined : { gathering, hasBegun: false }
      if (!isJoined) this.#cue(gathering, 'choose')
    }
    return html`<li class="head">
      <span>
        <bdi><b>${glyph}</b></bdi>
        <span role="timer"
          >${untilS > 0 ? t('begins in {0}', countdown(untilS)) : t('ends in {0}', countdown(untilS + seconds))}</span
        >
        <span class="quiet">${date(at)}, ${duration(seconds)}, <bdi>${node}</bdi></span>
      </span>
      <button aria-pressed=${isJoined} @click=${toggle}>${isJoined ? t('Taking part') : t('Take part')}</button>
    </li>`
  }
}

function countdown(seconds: number): string {
  const whole = Math.ceil(seconds)
  return whole >= 3600 ? duration(whole) : `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`
}

customElements.define('practice-gatherings', PracticeGatherings)
