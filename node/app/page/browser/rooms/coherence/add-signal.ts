import { html, nothing, type TemplateResult } from 'lit'
import type { DocumentOf } from '../../../../../base/http/route.ts'
import type { addSignal } from '../../../../../sensing/signals/routes.ts'
import { addressOf } from '../../address.ts'
import { post } from '../../api.ts'
import { choice, Dialog } from '../../dialog.ts'
import { Action } from '../../action.ts'
import { problem, withCommands } from '../../room.ts'
import '../../ticket.ts'
import { t } from '../../words.ts'

/** Adds a signal that a program pushes, or that an MQTT broker delivers. */
export default class AddSignalDialog extends Dialog {
  readonly #adding = new Action(this)
  #added: DocumentOf<typeof addSignal> | undefined
  #isRhythm = false
  #isMqtt = false

  heading = (): string => t('Add a signal')

  content(): TemplateResult {
    if (this.#added !== undefined) return this.#done(this.#added)
    return html`<form @submit=${this.#add} @change=${this.#changed}>
      <label class="field">
        ${t('Name, in lower case and the same at every site')}
        <input name="name" required pattern="[a-z0-9][a-z0-9._\\-]*" maxlength="64" placeholder="temperature" />
      </label>
      <fieldset>
        <legend>${t('What is measured')}</legend>
        ${choice('kind', 'level', t('A level'), t('such as a temperature'), true)}
        ${choice('kind', 'rhythm', t('A rhythm'), t('such as the mains voltage'))}
      </fieldset>
      ${
        this.#isRhythm
          ? html`<label class="field"
                >${t('Frequency in Hz')}
                <input name="hz" type="number" step="any" min="0.00000001" max="100000" required
              /></label>
              <label><input type="checkbox" name="chain" /> ${t('Report this rhythm to the chain')}</label>`
          : nothing
      }
      <fieldset>
        <legend>${t('Where the readings come from')}</legend>
        ${choice('source', 'push', t('A program sends them'), t('with curl or Telegraf, for example'), true)}
        ${choice('source', 'mqtt', t('An MQTT broker'), t('to which the node subscribes'))}
      </fieldset>
      ${this.#isMqtt ? html`<label class="field">${t('Broker and topic')} <input name="mqtt" required maxlength="2048" placeholder="mqtt://broker/hall/temperature" /></label>` : nothing}
      <p class="quiet">${withCommands(t('`kairos signal add --help` shows further settings.'))}</p>
      ${problem(this.#adding.error)}
      <button class="main" ?disabled=${this.#adding.isBusy}>${t('Add the signal')}</button>
    </form>`
  }

  #done({ name, token }: DocumentOf<typeof addSignal>): TemplateResult {
    const url = `${location.origin}${addressOf('/api/v2/write')}?bucket=${name}`
    const command = `curl -H 'Authorization: Token ${token}' --data-binary 'sensor value=21.5' '${url}'`
    return html`<p>${t('The signal {0} is added, and waits for its first readings.', name)}</p>
      ${
        token === null
          ? nothing
          : html`<p>${t('This command sends one reading. Its secret is shown only now.')}</p>
              <ticket-text .text=${command}></ticket-text>`
      }
      <p><a href="#/coherence" @click=${this.close}>${t('See the signal')}</a></p>`
  }

  #changed({ currentTarget }: Event): void {
    const form = new FormData(currentTarget as HTMLFormElement)
    this.#isRhythm = form.get('kind') === 'rhythm'
    this.#isMqtt = form.get('source') === 'mqtt'
    this.requestUpdate()
  }

  #add(event: SubmitEvent): void {
    event.preventDefault()
    const form = new FormData(event.target as HTMLFormElement)
    const path = `/api/v1/signals/${String(form.get('name'))}`
    const params = {
      ...(form.has('chain') && { chain: true }),
      ...(this.#isRhythm ? { rhythmHz: Number(form.get('hz')) } : { level: true }),
      ...(this.#isMqtt ? { mqtt: String(form.get('mqtt')).trim() } : { push: true }),
    }
    void this.#adding.run(
      async () => (this.#added = await post<typeof addSignal>(path as never, params as never, 'PUT')),
    )
  }
}

customElements.define('add-signal-dialog', AddSignalDialog)
