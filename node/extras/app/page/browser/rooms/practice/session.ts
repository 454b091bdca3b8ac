import { html, nothing, type TemplateResult } from 'lit'
import { pacedBreath } from '../../../../../../records/glyphs/breath.ts'
import type { GlyphDocument } from '../../../../../../records/glyphs/routes.ts'
import { isAway } from '../../api.ts'
import { chance, decimal, duration } from '../../format.ts'
import { Action } from '../../action.ts'
import { guard, guardPage } from '../../leaving.ts'
import { outbox } from '../../outbox.ts'
import { problem } from '../../room.ts'
import { stayAwake } from './awake.ts'
import { cycleOf, type Breath } from './breath.ts'
import { curve } from './curve.ts'
import { LEAST_BREATHS, Listening } from './listening.ts'
import { Leader } from './leader.ts'
import { keep, meanOf, type Practice, type Source } from './memory.ts'
import './company.ts'
import './pacer.ts'
import { pulse } from './pulse.ts'
import { intervalsOf, MAX_BYTES } from './recording.ts'
import './sound.ts'
import { explained, Strap, type Silence, type StrapEvents } from './strap.ts'
import './voice.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

const SOURCES = [
  ['none', t('Nothing, only breathe')],
  ['taps', t('Taps, one with each breath in')],
  ['strap', t('A heart-rate strap, by Bluetooth')],
] as const

/** Straps measure an interval to within a few milliseconds. */
const SMALL_SWING_MS = 10

/** Finished sessions wait here until the user saves or discards them, even while another room is open. */
let unsaved: Practice[] = []
guardPage(() => unsaved.some(({ source }) => source !== 'recording'))

/** The name that the person has chosen. It is asked for again after the page is reloaded. */
let calledBefore = ''

/** A session: it paces the breath by a glyph, measures the person's coherence, and shows the result. */
class PracticeSession extends PageElement {
  static override properties = {
    document: { attribute: false },
    about: { attribute: false },
    canChange: { attribute: false },
    canKeep: { attribute: false },
  }
  declare document: GlyphDocument
  /** What the glyph says, to be read before one begins. */
  declare about: TemplateResult
  declare canChange: boolean
  declare canKeep: boolean
  /** When the first breath began, in ms of `performance.now()`. */
  #since: number | undefined
  /** When the person joined that breath, which the whole mesh shares. */
  #joinedAt = 0
  #source: Source = 'none'
  #listening: Listening | undefined
  #strap: Strap | undefined
  #silence: Silence | undefined
  /** The name under which others in the mesh see the person. Without a name, the person is not seen. */
  #seenAs: string | undefined
  #sleep: (() => void) | undefined
  readonly #leader = new Leader(this)
  readonly #opening = new Action(this)
  readonly #keeping = new Action(this)

  constructor() {
    super()
    guard(this, () => this.#since !== undefined)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.end()
  }

  get #breath(): Breath {
    return this.#leader.fitted(pacedBreath(this.document.glyph.breath))
  }

  override render(): TemplateResult {
    const { glyph } = this.document
    const isOn = this.#since !== undefined
    return html`<div class="stage ${isOn ? 'on' : ''} ${isOn && this.#listening !== undefined ? 'heard' : ''}">
      <div>
        <practice-pacer .glyph=${glyph} .breath=${this.#breath} .since=${this.#since}></practice-pacer>
        <div class="doing">
          ${
            isOn
              ? html`<button @click=${this.end}>${t('End')}</button>`
              : html`<button class="main" ?disabled=${this.#opening.isBusy} @click=${this.begin}>${t('Begin')}</button>`
          }
          <practice-sound .frequency=${glyph.frequency} .breath=${this.#breath} .since=${this.#since}></practice-sound>
          <practice-voice .glyph=${glyph} .breath=${this.#breath} .since=${this.#since}></practice-voice>
        </div>
        ${this.#opening.result} ${this.#keeping.result}
      </div>
      <div>
        ${isOn ? html`${this.#leader.note()} ${this.#live()} ${this.#company()}` : html`${unsaved.map((one) => this.#over(one))} ${this.about} ${this.#choices()}`}
      </div>
    </div>`
  }

  #choices(): TemplateResult {
    const choose = (source: Source) => {
      this.#source = source
      this.requestUpdate()
    }
    return html`<fieldset class="sources">
        <legend>${t('Listen to')}</legend>
        ${SOURCES.map(
          ([source, words]) =>
            html`<label>
              <input type="radio" name="source" .checked=${source === this.#source} @change=${() => choose(source)} />
              ${words}
            </label>`,
        )}
      </fieldset>
      ${this.#leader.choice()} ${this.#consent()}
      <label class="button">
        ${t('Look at a recording of heart beats')} <input type="file" @change=${this.#chooseRecording} />
      </label>`
  }

  /** A person is visible only after giving consent for this session. */
  #consent(): TemplateResult | typeof nothing {
    if (!this.canChange) return nothing
    const see = (event: Event) => {
      this.#seenAs = (event.target as HTMLInputElement).checked ? calledBefore : undefined
      this.requestUpdate()
    }
    const call = (event: Event) => {
      this.#seenAs = calledBefore = (event.target as HTMLInputElement).value
      this.requestUpdate()
    }
    return html`<fieldset class="sources">
      <legend>${t('In company')}</legend>
      <label>
        <input type="checkbox" .checked=${this.#seenAs !== undefined} @change=${see} />
        ${t('See who else in the mesh is practising, and share my coherence with them')}
      </label>
      ${
        this.#seenAs === undefined
          ? nothing
          : html`<label
              >${t('They call me')} <input required maxlength="40" .value=${this.#seenAs} @input=${call}
            /></label>`
      }
    </fieldset>`
  }

  #company(): TemplateResult | typeof nothing {
    const name = this.#seenAs?.trim()
    if (!name) return nothing
    const { glyph } = this.document
    return html`<practice-company
      .name=${name}
      .glyph=${glyph.name}
      .listening=${this.#listening}
      .since=${this.#since}
      .cycleS=${cycleOf(this.#breath)}
    ></practice-company>`
  }

  #live(): TemplateResult | typeof nothing {
    const listening = this.#listening
    if (listening === undefined) return nothing
    return html`${
      this.#source === 'taps'
        ? html`<button class="tap" @pointerdown=${this.#tap} @click=${this.#tapByKey}>${t('I breathe in')}</button>`
        : this.#heart(listening)
    }
    ${this.#silence === undefined ? nothing : problem(explained(this.#silence))} ${this.#coherence(listening)}`
  }

  #heart({ recent }: Listening): TemplateResult {
    const beat = recent.at(-1)
    if (beat === undefined) return html`<p>${t('Waiting for the first beats of {0}.', this.#strap?.name ?? '')}</p>`
    return html`<div>
      <p>${t('Pulse')} <span class="value">${Math.round(60_000 / beat.interval)}</span></p>
      ${pulse(recent, this.#breath)}
    </div>`
  }

  #coherence(listening: Listening): TemplateResult {
    const { missing, heard, coherence, falseAlarm } = listening
    const left = duration(missing * cycleOf(this.#breath))
    const { coherence: aim } = this.document.glyph
    return html`<div class="coherence">
      <p>
        ${t('Coherence with the pacer')}
        <span class="value ${missing > 0 ? 'early' : ''}">${decimal(coherence, 2)}</span>
      </p>
      <p class="quiet">
        ${
          missing > 0
            ? t('The value is meaningful after {0} breaths: {1} more, about {2}.', LEAST_BREATHS, missing, left)
            : t('Chance that noise alone reaches this value: {0}.', chance(falseAlarm))
        }
      </p>
      ${swingOf(listening)} ${curve(heard, aim)}
      ${aim === undefined || heard.length < 2 ? nothing : html`<p class="quiet">${t('The horizontal line is this glyph’s target.')}</p>`}
    </div>`
  }

  /** Shows a finished session, which is discarded unless the user saves it. */
  #over(practice: Practice): TemplateResult {
    const { glyph, seconds, source, coherence } = practice
    const mean = meanOf(coherence)
    const found =
      source === 'none'
        ? nothing
        : mean === undefined
          ? t('Too few breaths were detected to compute coherence: {0} of {1}.', coherence.length, LEAST_BREATHS)
          : t('Mean coherence {0}.', decimal(mean, 2))
    const loss = t('The session {0} has no other copy, and will be lost.', glyph.name)
    const ask = source === 'recording' ? undefined : { loss, verb: t('Forget it') }
    return html`<section class="over" aria-label=${t('The session that is over')}>
      <p><bdi>${glyph.name}</bdi>, ${duration(seconds)}. ${found}</p>
      ${swingOf(practice)} ${curve(coherence, undefined)}
      <div class="line">
        ${this.canKeep ? this.#keeping.button(t('Keep it'), () => this.#keep(practice), { done: (waits) => (waits ? t('The node has the session, and lists it when enough nodes of its cell are back.') : undefined) }) : nothing}
        ${this.#keeping.button(t('Forget it'), async () => this.#forget(practice), { ask })}
      </div>
      ${this.canKeep ? html`<p class="quiet">${t('Saved sessions are stored on this node only. The other nodes of its cell can read them.')}</p>` : nothing}
    </section>`
  }

  readonly begin = (): void => {
    if (this.#since !== undefined) return
    const unnamed = this.querySelector<HTMLInputElement>('input:invalid')
    if (unnamed !== null) return void unnamed.reportValidity()
    void this.#opening.run(async () => {
      this.#silence = undefined
      if (this.#source === 'strap') this.#strap = await Strap.open(this.#hearing)
      const since = await this.#leader.start(1000 * cycleOf(this.#breath))
      if (!this.isConnected) return this.#strap?.close()
      this.#listening = this.#source === 'none' ? undefined : new Listening(cycleOf(this.#breath))
      this.#since = since
      this.#leader.follow(since, (corrected) => (this.#since = corrected))
      this.#joinedAt = performance.now()
      this.#sleep = stayAwake()
      this.#tellRoom()
    })
  }

  readonly end = (): void => {
    if (this.#since === undefined) return
    const seconds = (performance.now() - this.#joinedAt) / 1000
    this.#since = undefined
    this.#leader.stop()
    this.#sleep?.()
    this.#strap?.close()
    this.#strap = undefined
    this.#seenAs = undefined
    // A session that ends within its first breath does not count.
    if (seconds >= cycleOf(this.#breath)) unsaved = [this.#practice(seconds, this.#source, this.#listening), ...unsaved]
    this.#tellRoom()
  }

  #practice(seconds: number, source: Source, listening: Listening | undefined): Practice {
    const { cid, glyph } = this.document
    return {
      // A recording's start is unknown, so the time at which it was opened is used.
      started: new Date(Date.now() - (source === 'recording' ? 0 : seconds * 1000)).toISOString(),
      seconds,
      glyph: { name: glyph.name, cid },
      breath: this.#breath,
      source,
      coherence: listening?.heard ?? [],
      swingMs: listening?.swingMs,
    }
  }

  /** The rest of the room is hidden during a session. */
  #tellRoom(): void {
    this.requestUpdate()
    this.dispatchEvent(new CustomEvent<boolean>('practising', { detail: this.#since !== undefined }))
    // The button that was pressed is gone.
    const next = () => this.querySelector<HTMLElement>('.tap') ?? this.querySelector<HTMLElement>('.doing button')
    void this.updateComplete.then(() => next()?.focus())
  }

  readonly #hearing: StrapEvents = {
    beat: (at, interval) => {
      if (this.#since === undefined) return
      this.#listening?.beat((at - this.#since) / 1000, interval)
      this.requestUpdate()
    },
    silence: (why) => {
      this.#silence = why
      this.requestUpdate()
    },
  }

  readonly #tap = (event: Event): void => {
    this.#listening?.tap((event.timeStamp - this.#since!) / 1000)
    this.requestUpdate()
  }

  /** Handles a click that came from the keyboard. */
  readonly #tapByKey = (event: MouseEvent): void => {
    if (event.detail === 0) this.#tap(event)
  }

  readonly #chooseRecording = (event: Event): void => {
    const input = event.target as HTMLInputElement
    const file = input.files?.[0]
    if (file !== undefined) this.look(file)
    input.value = ''
  }

  /** Hears a recording as if a person had breathed with this glyph. */
  look(file: File): void {
    void this.#opening.run(async () => {
      // A file past the limit is not read to its end.
      const intervals = intervalsOf(new Uint8Array(await file.slice(0, MAX_BYTES + 1).arrayBuffer()))
      const listening = new Listening(cycleOf(this.#breath))
      const seconds = listening.beats(intervals)
      const others = unsaved.filter(({ source }) => source !== 'recording')
      unsaved = [this.#practice(seconds, 'recording', listening), ...others]
    })
  }

  async #keep(practice: Practice): Promise<boolean | void> {
    const waits = await keep(practice).catch((error: unknown) => {
      if (!isAway(error)) throw error
      return outbox.add('session', practice.glyph.name, new Blob([JSON.stringify(practice)]))
    })
    this.#forget(practice)
    return waits
  }

  #forget(practice: Practice): void {
    unsaved = unsaved.filter((one) => one !== practice)
    this.requestUpdate()
  }
}

function swingOf({ swingMs }: Pick<Practice, 'swingMs'>): TemplateResult | typeof nothing {
  if (swingMs === undefined) return nothing
  return html`<p class="quiet">
    ${t('The time between beats swings with the pacer by ±{0} ms.', Math.round(swingMs))}
    ${swingMs < SMALL_SWING_MS ? t('So small a swing says little, even with a high coherence.') : nothing}
  </p>`
}

customElements.define('practice-session', PracticeSession)
export type { PracticeSession }
