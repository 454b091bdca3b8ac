import { html, nothing, type TemplateResult } from 'lit'
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import type { addSignal } from '../../../../../../sensing/signals/routes.ts'
import { addressOf } from '../../address.ts'
import { post } from '../../api.ts'
import { choice, Dialog } from '../../dialog.ts'
import { Action, type Field } from '../../action.ts'
import { may, readSelf } from '../../rights.ts'
import { sentence } from '../../room.ts'
import '../../ticket.ts'
import { t } from '../../words.ts'

/** Adds a signal that a program pushes, or that an MQTT broker delivers. */
export default class AddSignalDialog extends Dialog {
  readonly #adding = new Action(this)
  readonly #self = readSelf(this)
  #added: DocumentOf<typeof addSignal> | undefined
  #isRhythm = false
  #isMqtt = false

  override get mustStay(): boolean {
    return this.#adding.isBusy || Boolean(this.#added?.token)
  }

  heading = (): string => t('Add a signal')

  content(): TemplateResult {
    if (this.#added !== undefined) return this.#done(this.#added)
    return html`<form @submit=${this.#adding.submit((field) => this.#add(field))} @change=${this.#changed}>
      <label class="field">
        ${t('Name, in lower case and the same at every site')}
        <input name="name" required pattern="[a-z0-9][a-z0-9._\\-]*" maxlength="64" placeholder="temperature" />
      </label>
      <fieldset>
        <legend>${t('What is measured')}</legend>
        ${choice('kind', 'level', t('A level'), t('such as a temperature'), true)}
        ${choice('kind', 'rhythm', t('A rhythm'), t('such as the mains voltage'))}
      </fieldset>
      ${this.#isRhythm ? this.#rhythm() : this.#keeping()}
      <fieldset>
        <legend>${t('Where the readings come from')}</legend>
        ${choice('source', 'push', t('A program sends them'), t('with curl or Telegraf, for example'), true)}
        ${choice('source', 'mqtt', t('An MQTT broker'), t('to which the node subscribes'))}
      </fieldset>
      ${this.#isMqtt ? html`<label class="field">${t('Broker and topic')} <input name="mqtt" required maxlength="2048" placeholder="mqtt://broker/hall/temperature" /></label>` : nothing}
      ${this.#adding.result}
      <button class="main">${t('Add the signal')}</button>
    </form>`
  }

  #rhythm(): TemplateResult {
    const chain = html`<label class="choice">
      <input type="checkbox" name="chain" />
      <span>
        <b>${t('Report this rhythm to the chain')}</b>
        <span class="quiet"
          >${t('All operators then see how well this site keeps step, and sign that in each epoch. It replaces the clock as the source of this node’s T_sync.')}</span
        >
      </span>
    </label>`
    return html`<label class="field">
        ${t('Frequency in Hz')}
        <input name="rhythmHz" type="number" step="any" min="0.00000001" max="100000" required />
      </label>
      ${may(this.#self.value, 'signal.chain') ? chain : nothing}`
  }

  #keeping(): TemplateResult | typeof nothing {
    if (!may(this.#self.value, 'signal.keep')) return nothing
    return html`<label class="field">
      ${t('How long the cell keeps the readings')}
      <select name="keepS">
        <option value="">${t('not at all')}</option>
        <option value="604800">${t('a week')}</option>
        <option value="31536000" selected>${t('a year')}</option>
      </select>
    </label>`
  }

  #done({ name, token, keepProblem }: DocumentOf<typeof addSignal>): TemplateResult {
    const url = `${location.origin}${addressOf('/api/v2/write')}?bucket=${name}`
    const command = `curl -H 'Authorization: Token ${token}' --data-binary 'sensor value=21.5' '${url}'`
    const end = () => {
      this.#added = undefined
      this.close()
    }
    return html`<p>${t('The signal {0} is added, and waits for its first readings.', name)}</p>
      ${keepProblem && html`<p class="watch">${t('The cell takes no readings yet, so they wait on this node.')} ${sentence(keepProblem)}</p>`}
      ${
        token === null
          ? nothing
          : html`<p>${t('This command sends one reading. Its secret is shown only now.')}</p>
              <ticket-text .text=${command}></ticket-text>`
      }
      <p><a href="#/coherence" @click=${end}>${t('See the signal')}</a></p>`
  }

  #changed({ currentTarget }: Event): void {
    const form = new FormData(currentTarget as HTMLFormElement)
    this.#isRhythm = form.get('kind') === 'rhythm'
    this.#isMqtt = form.get('source') === 'mqtt'
    this.requestUpdate()
  }

  async #add(field: Field): Promise<void> {
    const params = {
      ...(field('chain') && { chain: true }),
      ...(field('keepS') && { keepS: Number(field('keepS')) }),
      ...(this.#isRhythm ? { rhythmHz: Number(field('rhythmHz')) } : { level: true }),
      ...(this.#isMqtt ? { mqtt: field('mqtt').trim() } : { push: true }),
    }
    this.#added = await post<typeof addSignal>(`/api/v1/signals/${field('name')}` as never, params as never, 'PUT')
  }
}

customElements.define('add-signal-dialog', AddSignalDialog)
