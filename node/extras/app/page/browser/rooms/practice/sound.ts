import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { Breath } from './breath.ts'
import { isAudible, Tone } from './tone.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

/** Plays the tone of a glyph on request. */
class PracticeSound extends PageElement {
  static override properties = {
    frequency: { attribute: false },
    breath: { attribute: false },
    since: { attribute: false },
    tone: { state: true },
  }
  declare frequency: number | undefined
  declare breath: Breath
  /** The same as the pacer's `since`. */
  declare since: number | undefined
  declare tone: Tone | undefined
  #volume = 0.5

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#stop()
  }

  /** A new breath or glyph starts a new tone, while the previous one fades out. */
  override willUpdate(changed: PropertyValues<this>): void {
    const isOther = changed.has('frequency') || changed.has('since') || changed.has('breath')
    if (this.tone !== undefined && isOther) this.#start()
  }

  #start(): void {
    this.#stop()
    const seconds = this.since === undefined ? undefined : Math.max(0, performance.now() - this.since) / 1000
    if (this.frequency !== undefined && isAudible(this.frequency))
      this.tone = new Tone(this.frequency, this.#volume, this.breath, seconds)
  }

  #stop(): void {
    void this.tone?.end()
    this.tone = undefined
  }

  override render(): TemplateResult | typeof nothing {
    if (this.frequency === undefined || !isAudible(this.frequency)) return nothing
    const isOn = this.tone !== undefined
    return html`<div class="sound">
      <button @click=${() => (isOn ? this.#stop() : this.#start())}>
        ${isOn ? t('Silence') : t('Sound, {0} Hz', this.frequency)}
      </button>
      <label ?hidden=${!isOn}>
        ${t('Volume')}
        <input type="range" min="0" max="1" step="0.01" .value=${String(this.#volume)} @input=${this.#turn} />
      </label>
    </div>`
  }

  #turn(event: InputEvent): void {
    this.#volume = (event.target as HTMLInputElement).valueAsNumber
    this.tone?.setVolume(this.#volume)
  }
}

customElements.define('practice-sound', PracticeSound)
