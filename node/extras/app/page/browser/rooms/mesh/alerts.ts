import { html, nothing, type TemplateResult } from 'lit'
import type { Alert, silenceAlert } from '../../../../../ops/watch/routes.ts'
import { post } from '../../api.ts'
import { date } from '../../format.ts'
import { Action } from '../../action.ts'
import { Room, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'

const SILENCE_S = 7200
/** Only the first clause of an alert is bold, and only if it is short. */
const TITLE = /^.{1,60}?(?=[,;] | \(|$)|^.{1,60}?(?=: )/

export const voteLink = (): TemplateResult => html`<a href="#/chain">${t('See the motion')}</a>`

/** The alerts that fire, with what to do. It shows nothing while there are none. */
class AlertList extends Room {
  static override properties = { ...Room.properties, firing: { attribute: false } }
  declare firing: readonly Alert[]
  readonly #silencing = new Action(this)

  override render(): TemplateResult | typeof nothing {
    if (this.firing.length === 0) return nothing
    return html`<section aria-live="polite">
      <h2>${t('Alerts')}</h2>
      ${this.firing.map((alert) => this.#item(alert))} ${this.#silencing.result}
    </section>`
  }

  #item({ id, kind, text, action, severity, sinceMs, isSilenced }: Alert): TemplateResult {
    const silence = () => post<typeof silenceAlert>('/api/v1/alerts/silence', { id, forSeconds: SILENCE_S })
    const title = TITLE.exec(text)?.[0] ?? ''
    return html`<div class="problem alert ${isSilenced ? 'info' : severity}">
      <p><strong>${title}</strong>${text.slice(title.length)}</p>
      <p class="quiet">
        ${t('Since {0}.', date(sinceMs))} ${isSilenced ? t('It is silenced.') : nothing}
        ${kind === 'motion' ? voteLink() : withCommands(action.startsWith('kairos ') ? t('Run `{0}`.', action) : sentence(action))}
      </p>
      ${this.canChange && !isSilenced ? this.#silencing.button(t('Silence for two hours'), silence) : nothing}
    </div>`
  }
}

customElements.define('alert-list', AlertList)
