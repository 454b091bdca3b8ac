import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { Glyph } from '../../../../../../records/glyphs/schema.ts'
import { sentencesOf, spokenText } from '../../../../../../records/glyphs/spoken.ts'
import { Action } from '../../action.ts'
import { problem } from '../../room.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'
import type { Breath } from './breath.ts'
import { ClipSpeaker } from './clip-speaker.ts'
import { cuesBetween, type Speaker } from './cues.ts'
import { LocalSpeaker } from './local-speaker.ts'

/** A hidden tab runs its timers only once a second, so cues are scheduled further ahead than that. */
const [EVERY_MS, AHEAD_MS] = [500, 2500]

/** Speaks the cues of the pacer, and reads the guidance aloud, on request. */
class PracticeVoice extends PageElement {
  static override properties = {
    glyph: { attribute: false },
    breath: { attribute: false },
    since: { attribute: false },
    speaker: { state: true },
  }
  declare glyph: Glyph
  declare breath: Breath
  /** The same as the pacer's `since`. */
  declare since: number | undefined
  declare speaker: Speaker | undefined
  readonly #opening = new Action(this)
  #reading: Action | undefined
  #timer = 0

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#close()
  }

  override willUpdate(changed: PropertyValues<this>): void {
    if (changed.has('speaker') || changed.has('since') || changed.has('glyph')) this.#follow()
  }

  override render(): TemplateResult {
    const isOn = this.speaker !== undefined
    const isReading = this.#reading?.isBusy === true
    return html`<div class="sound">
        <button
          aria-pressed=${isOn}
          aria-busy=${this.#opening.isBusy}
          @click=${() => (isOn ? this.#close() : this.#open())}
        >
          ${this.#opening.isBusy ? t('Loading the voice…') : t('Voice')}
        </button>
        ${
          isOn && this.since === undefined
            ? html`<button @click=${() => (isReading ? this.#follow() : this.#read())}>
                ${isReading ? t('Stop reading') : t('Read aloud')}
              </button>`
            : nothing
        }
      </div>
      ${problem(this.#opening.error ?? this.#reading?.error)}`
  }

  #open(mayBeLocal = true): void {
    const onFailure = (): void => {
      this.#close()
      this.#open(false)
    }
    void this.#opening.run(async () => {
      const speaker = (mayBeLocal ? await LocalSpeaker.open(onFailure) : undefined) ?? (await ClipSpeaker.open())
      if (this.isConnected) this.speaker = speaker
      else speaker.close()
    })
  }

  #close(): void {
    this.speaker?.close()
    this.speaker = undefined
    this.#follow()
  }

  /** Ends what is being spoken, and follows the pacer if it runs. */
  #follow(): void {
    const { speaker, since, breath } = this
    clearInterval(this.#timer)
    if (this.#reading !== undefined) this.removeController(this.#reading)
    this.#reading = undefined
    speaker?.hush()
    this.requestUpdate()
    if (speaker === undefined || since === undefined) return
    let scheduledMs = 0
    const schedule = (): void => {
      const now = performance.now()
      for (const cue of cuesBetween(breath, since, Math.max(scheduledMs, now), now + AHEAD_MS)) speaker.schedule(cue)
      scheduledMs = now + AHEAD_MS
    }
    this.#timer = window.setInterval(schedule, EVERY_MS)
    schedule()
  }

  #read(): void {
    const { speaker, glyph } = this
    const reading = (this.#reading = new Action(this))
    void reading.run(
      async () => {
        for (const sentence of sentencesOf(spokenText(glyph.guidance)))
          if (this.#reading === reading) await speaker?.read(sentence, glyph.languages?.[0])
      },
      { name: '' },
    )
  }
}

customElements.define('practice-voice', PracticeVoice)
