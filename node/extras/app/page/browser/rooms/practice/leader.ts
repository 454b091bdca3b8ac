import { html, nothing, type LitElement, type TemplateResult } from 'lit'
import type { listSignals, showSignal, SignalComparison } from '../../../../../../sensing/signals/routes.ts'
import { get } from '../../api.ts'
import { Live } from '../../live.ts'
import { cycleStart, measureTime } from '../../mesh-time.ts'
import { t } from '../../words.ts'
import type { Breath } from './breath.ts'
import { behindMs, fittedBreath } from './fitted.ts'

const EVERY_MS = 3000
/** A smaller error is left alone, because a correction restarts the tone and the voice. */
const LEAST_CORRECTION_MS = 80
/** A breath can follow the rhythms between these. */
const [SLOWEST_HZ, FASTEST_HZ] = [1 / 60, 4]

/** The oscillator that a session follows instead of the glyph's own rhythm, if the person has chosen one. */
export class Leader {
  readonly #host: LitElement
  readonly #signals: Live<{ signals: SignalComparison[] }>
  #chosen: { name: string; rhythmHz: number } | undefined
  #fitted: { of: Breath; breath: Breath } | undefined
  #timer = 0
  #isHeard = true

  constructor(host: LitElement) {
    this.#host = host
    this.#signals = new Live(host, (signal) => get<typeof listSignals>('/api/v1/signals', {}, signal), { on: ['lock'] })
  }

  /** The same breath gives the same object, because a new one restarts the tone. */
  fitted(breath: Breath): Breath {
    if (this.#chosen === undefined) return breath
    if (this.#fitted?.of !== breath) this.#fitted = { of: breath, breath: fittedBreath(breath, this.#chosen.rhythmHz) }
    return this.#fitted.breath
  }

  choice(): TemplateResult | typeof nothing {
    const usable = (this.#signals.value?.signals ?? []).flatMap(({ name, oscillators }) => {
      const rhythmHz = oscillators?.rhythmHz ?? 0
      return rhythmHz >= SLOWEST_HZ && rhythmHz <= FASTEST_HZ ? { name, rhythmHz } : []
    })
    if (usable.length === 0 && this.#chosen === undefined) return nothing
    const choose = (chosen: (typeof usable)[number] | undefined): void => {
      this.#chosen = chosen
      this.#fitted = undefined
      this.#host.requestUpdate()
    }
    return html`<fieldset class="sources">
      <legend>${t('Follow')}</legend>
      ${[undefined, ...usable].map(
        (one) =>
          html`<label>
            <input
              type="radio"
              name="leader"
              .checked=${one?.name === this.#chosen?.name}
              @change=${() => choose(one)}
            />
            ${one === undefined ? t('The glyph’s own rhythm') : t('The beats of the signal {0}', one.name)}
          </label>`,
      )}
    </fieldset>`
  }

  note(): TemplateResult | typeof nothing {
    if (this.#chosen === undefined) return nothing
    const { name } = this.#chosen
    return html`<p class="quiet">
      ${this.#isHeard ? t('The pacer follows the signal {0}.', name) : t('The signal {0} is silent, so the pacer keeps its pace.', name)}
    </p>`
  }

  /** When the present breath began, in ms of `performance.now()`. Breaths are counted from the origin of mesh time. */
  async start(cycleMs: number): Promise<number> {
    const since = await cycleStart(cycleMs)
    return since + (await this.#behindMs(since)) - (this.#chosen === undefined ? 0 : cycleMs)
  }

  /** Keeps the start of the breaths on a beat until `stop` is called. */
  follow(since: number, onCorrected: (since: number) => void): void {
    if (this.#chosen === undefined) return
    const timer = window.setInterval(async () => {
      const behind = await this.#behindMs(since)
      if (timer !== this.#timer) return
      if (Math.abs(behind) >= LEAST_CORRECTION_MS) onCorrected((since += behind))
      this.#host.requestUpdate()
    }, EVERY_MS)
    this.#timer = timer
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#timer = 0
  }

  /** @returns 0 if no signal is chosen or heard */
  async #behindMs(since: number): Promise<number> {
    if (this.#chosen === undefined) return 0
    const { name, rhythmHz } = this.#chosen
    const signal = AbortSignal.timeout(EVERY_MS - 500)
    const time = await measureTime(signal).catch(() => undefined)
    const shown = await get<typeof showSignal>(`/api/v1/signals/${name}` as never, {} as never, signal).catch(
      () => undefined,
    )
    const beat = shown?.oscillators?.nextBeat
    this.#isHeard = time !== undefined && Boolean(beat)
    return time && beat ? behindMs(beat, rhythmHz, since + time.offsetMs, performance.now() + time.offsetMs) : 0
  }
}
