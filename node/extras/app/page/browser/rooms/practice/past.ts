import { html, nothing, type TemplateResult } from 'lit'
import type { PinDocument } from '../../../../../../files/pins/schemas.ts'
import { date, duration } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { problem } from '../../room.ts'
import { curve } from './curve.ts'
import type { Heard } from './listening.ts'
import { forget, kept, recall } from './memory.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

const SHOWN = 20
const SOURCES: Record<string, string> = {
  taps: t('taps'),
  strap: t('Heart-rate strap'),
  recording: t('recording'),
}

/** Sessions that were kept on this node. */
class PracticePast extends PageElement {
  static override properties = { canChange: { attribute: false } }
  declare canChange: boolean
  readonly #kept = new Live(this, kept, { kept: 'sessions', on: ['pin'] })
  readonly #doing = new Action(this)
  #limit = SHOWN
  #open: { cid: string; heard: Heard[] } | undefined

  override render(): TemplateResult | typeof nothing {
    const { value = [], error } = this.#kept
    if (value.length === 0) return problem(error)
    const more = () => {
      this.#limit *= 2
      this.requestUpdate()
    }
    return html`<section>
      <h2>${t('Sessions on this node')}</h2>
      ${problem(error)} ${this.#doing.result}
      <ul class="plain past">
        ${value.slice(0, this.#limit).map((pin) => this.#row(pin))}
      </ul>
      ${value.length > this.#limit ? html`<button @click=${more}>${t('Show more')}</button>` : nothing}
    </section>`
  }

  #row({ cid, name, created, metadata }: PinDocument): TemplateResult {
    const { started = created, seconds = '', source = '', coherence } = metadata
    const when = Number.isNaN(Date.parse(started)) ? created : started
    const facts = [
      duration(Number(seconds) || 0),
      ...(source in SOURCES ? [SOURCES[source]] : []),
      ...(coherence === undefined ? [] : [t('coherence {0}', coherence)]),
    ]
    const isOpen = this.#open?.cid === cid
    return html`<li>
      <div class="head">
        <span>${date(when)} <bdi>${name}</bdi> <span class="quiet">${facts.join(', ')}</span></span>
        <span class="line">
          ${
            coherence === undefined
              ? nothing
              : html`<button class="link" aria-expanded=${isOpen} @click=${() => this.#show(cid)}>
                  ${t('Curve')}
                </button>`
          }
          ${this.canChange ? this.#removal(cid, `${name}, ${date(when)}`) : nothing}
        </span>
      </div>
      ${isOpen ? curve(this.#open!.heard, undefined) : nothing}
    </li>`
  }

  #removal(cid: string, what: string): TemplateResult {
    const ask = { loss: t('The session {0} has no other copy, and will be lost.', what), verb: t('Remove permanently') }
    return this.#doing.button(t('Remove…'), () => forget(cid), { ask, class: 'link' })
  }

  #show(cid: string): void {
    void this.#doing.run(async () => {
      this.#open = this.#open?.cid === cid ? undefined : { cid, heard: await recall(cid) }
    })
  }
}

customElements.define('practice-past', PracticePast)
