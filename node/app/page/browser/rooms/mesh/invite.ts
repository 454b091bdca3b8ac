import { html, nothing, svg, type TemplateResult } from 'lit'
import { encode } from 'uqr'
import type { InviteDocument, inviteMember } from '../../../../../mesh/membership/routes.ts'
import { post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { date } from '../../format.ts'
import { Action } from '../../live.ts'
import { problem, withCommands } from '../../room.ts'
import '../../ticket.ts'
import { t } from '../../words.ts'

/** The largest QR code holds this many bytes. */
const MAX_QR_CHARS = 2953

const ROLES = [
  ['full', t('votes, holds pins, reports coherence')],
  ['light', t('reports coherence, holds no pins for others')],
  ['witness', t('keeps all epochs and checks all journals')],
  ['relay', t('relays connections for nodes without a public address')],
] as const

/** A ticket lets another node join: as text for a terminal, as a picture for a camera. */
class InviteDialog extends Dialog {
  readonly #asking = new Action(this)
  #ticket: InviteDocument | undefined

  heading = (): string => t('Invite a node')

  override async open(): Promise<void> {
    this.#ticket = undefined
    this.requestUpdate()
    await super.open()
  }

  content(): TemplateResult {
    return this.#ticket === undefined ? this.#form() : this.#shown(this.#ticket)
  }

  #form(): TemplateResult {
    return html`<form @submit=${this.#ask}>
      <fieldset>
        <legend>${t('Role of the new node')}</legend>
        ${ROLES.map(
          ([role, does]) =>
            html`<label class="choice">
              <input type="radio" name="role" value=${role} ?checked=${role === 'full'} />
              <span><b>${role}</b> <span class="quiet">${does}</span></span>
            </label>`,
        )}
      </fieldset>
      <label
        >${t('Valid for')}
        <input name="uses" type="number" min="1" max="1000" value="1" required /> ${t('nodes')}</label
      >
      <label>
        ${t('and for')}
        <select name="expires">
          <option value="3600">${t('an hour')}</option>
          <option value="86400" selected>${t('a day')}</option>
          <option value="604800">${t('a week')}</option>
        </select>
      </label>
      ${problem(this.#asking.error)}
      <button class="main" ?disabled=${this.#asking.isBusy}>${t('Make a ticket')}</button>
    </form>`
  }

  #shown({ ticket, role, expires, uses, warning }: InviteDocument): TemplateResult {
    const good = uses === 1 ? t('for one node') : t('for {0} nodes', uses)
    return html`${
        warning === undefined
          ? nothing
          : html`<div class="problem">
              <p>${warning.message}</p>
              <p class="quiet">${withCommands(warning.remedy)}</p>
            </div>`
      }
      <p>${t('On the machine that is to join as {0}:', role)}</p>
      <ticket-text .text=${`kairos join ${ticket}`}></ticket-text>
      ${code(ticket)}
      <p class="quiet">${t('Valid {0} until {1}. Anyone who has the ticket can join.', good, date(expires))}</p>`
  }

  #ask(event: SubmitEvent): void {
    event.preventDefault()
    const form = new FormData(event.target as HTMLFormElement)
    const role = String(form.get('role')) as InviteDocument['role']
    const [uses, expiresInSeconds] = [Number(form.get('uses')), Number(form.get('expires'))]
    void this.#asking.run(async () => {
      this.#ticket = await post<typeof inviteMember>('/api/v1/invite', { role, uses, expiresInSeconds })
    })
  }
}

function code(ticket: string): TemplateResult | typeof nothing {
  if (ticket.length > MAX_QR_CHARS) return nothing
  const { data, size } = encode(ticket, { ecc: 'L', border: 3 })
  const path = data.flatMap((row, y) => row.flatMap((dark, x) => (dark ? [`M${x} ${y}h1v1h-1z`] : []))).join('')
  return html`<svg class="code" viewBox="0 0 ${size} ${size}" role="img" aria-label=${t('The ticket as a QR code')}>
    ${svg`<rect width=${size} height=${size} fill="#fff" /><path d=${path} fill="#000" shape-rendering="crispEdges" />`}
  </svg>`
}

customElements.define('invite-dialog', InviteDialog)
export type { InviteDialog }
