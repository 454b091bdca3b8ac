import { html, svg, type TemplateResult } from 'lit'
import type { GlyphDocument } from '../../../../../../records/glyphs/routes.ts'
import { queryOf } from '../../api.ts'
import { cycleOf, momentOf, type Breath } from './breath.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

const RING = 92
/** The sizes of the breathing disc when empty and when full. */
const [LEAST, MOST] = [34, 80]

const PICTURE = /\.(svg|png|jpe?g|webp|gif|avif)$/i

const stillness = matchMedia('(prefers-reduced-motion: reduce)')

/**
 * Animates a breathing rhythm. The disc shows how full the lungs are, and the mark on the ring shows the progress of
 * the breath. It is drawn from the time alone, so a late frame never delays a breath. With reduced motion it shows a
 * count and a bar. At rest it shows the glyph.
 */
class PracticePacer extends PageElement {
  static override properties = {
    glyph: { attribute: false },
    breath: { attribute: false },
    since: { attribute: false },
    shown: { state: true },
  }
  declare glyph: GlyphDocument['glyph']
  declare breath: Breath
  /** When the first breath began, in ms of `performance.now()`; undefined while it rests. */
  declare since: number | undefined
  /** The text that is shown now. It changes once a second. */
  declare shown: string
  #frame = 0

  override connectedCallback(): void {
    super.connectedCallback()
    stillness.addEventListener('change', this.#change)
    this.#frame = requestAnimationFrame(this.#draw)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    stillness.removeEventListener('change', this.#change)
    cancelAnimationFrame(this.#frame)
  }

  readonly #change = (): void => this.requestUpdate()

  #moment() {
    return momentOf(this.breath, Math.max(0, performance.now() - this.since!) / 1000)
  }

  readonly #draw = (): void => {
    this.#frame = requestAnimationFrame(this.#draw)
    if (this.since === undefined) return
    const { word, left, fill, turn } = this.#moment()
    this.shown = `${word} ${left}`
    this.querySelector('.lungs')?.setAttribute('r', (LEAST + fill * (MOST - LEAST)).toFixed(2))
    this.querySelector('.mark')?.setAttribute('transform', `rotate(${(turn * 360).toFixed(2)})`)
  }

  override render(): TemplateResult {
    if (this.since === undefined) return html`${this.#circle()} ${this.#picture()}`
    const { word, left, fill } = this.#moment()
    return html`${stillness.matches ? this.#bar(fill) : this.#circle()}
      <p class="pace">
        <span role="status">${word}</span>
        <span class="left" aria-hidden="true">${left}</span>
      </p>`
  }

  #picture(): TemplateResult {
    const { media = [], symbol = '' } = this.glyph
    const file = media.find(({ name }) => PICTURE.test(name))
    return file === undefined
      ? html`<bdi class="symbol" aria-hidden="true">${symbol}</bdi>`
      : html`<img src="api/v1/page/preview${queryOf({ path: file.cid })}" alt="" />`
  }

  #bar(fill: number): TemplateResult {
    return html`<progress aria-label=${t('How full your lungs are')} .value=${fill}></progress>`
  }

  #circle(): TemplateResult {
    return html`<svg viewBox="-100 -100 200 200" aria-hidden="true">
      <circle class="ring" r=${RING} />
      ${arcsOf(this.breath).map((path) => svg`<path class="part" d=${path} />`)}
      <circle class="lungs" r=${LEAST} />
      <g class="mark"><circle cy=${-RING} r="4" /></g>
    </svg>`
  }
}

/** A small line across the ring where one part of the breath ends and the next begins. */
function arcsOf(breath: Breath): string[] {
  const cycle = cycleOf(breath)
  let at = 0
  return breath.flatMap((seconds) => {
    const angle = (2 * Math.PI * at) / cycle
    at += seconds
    const [x, y] = [Math.sin(angle), -Math.cos(angle)]
    const point = (radius: number) => `${(x * radius).toFixed(2)} ${(y * radius).toFixed(2)}`
    return seconds === 0 ? [] : [`M${point(RING - 4)}L${point(RING + 4)}`]
  })
}

customElements.define('practice-pacer', PracticePacer)
