import { html, nothing, type TemplateResult } from 'lit'
import type { offerSpace } from '../../../../../files/hosting/routes.ts'
import type { InviteDocument, inviteMember } from '../../../../../../mesh/membership/routes.ts'
import { Action, type Field } from '../../action.ts'
import { post } from '../../api.ts'
import { choice, Dialog } from '../../dialog.ts'
import { bytes, date, list } from '../../format.ts'
import { withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import { advice, expiryField } from '../mesh/invite.ts'
import { describeSeat } from './seat.ts'

/** Makes the ticket of a new operator, and says what its admission means. */
export default class InviteOwnerDialog extends Dialog {
  readonly #asking = new Action(this)
  #ticket: InviteDocument | undefined
  #offeredBytes = 0

  heading = (): string => t('Invite an owner')

  content(): TemplateResult {
    if (this.#ticket !== undefined) return this.#shown(this.#ticket)
    return html`<form @submit=${this.#asking.submit((field) => this.#ask(field))}>
      <p>${t('Another owner runs a cell of its own. It can read only what you share with it.')}</p>
      <label class="field">
        ${t('Name of the new cell')}
        <input name="operator" maxlength="32" placeholder="beta" autocapitalize="none" required />
      </label>
      <fieldset>
        <legend>${t('Does the owner get a vote?')}</legend>
        ${choice('vote', 'yes', t('Yes, as a partner'), t('With two or three voting owners, the chain needs all of them.'), true)}
        ${choice('vote', 'no', t('No, as a friend who keeps copies'), t('Nothing waits for its machines.'))}
      </fieldset>
      ${expiryField()} ${this.#asking.result}
      <button class="main">${t('Make a link')}</button>
    </form>`
  }

  #shown({ ticket, link = ticket, cell, expires, operator, warning }: InviteDocument): TemplateResult {
    const { awaited } = operator!
    const offer = t(
      'Each other owner may keep copies of up to {0} here. `kairos host rm mesh` ends this offer.',
      bytes(this.#offeredBytes),
    )
    return html`${advice(warning)}
      <p>${t('Send this privately to the owner of {0}, who runs it on the first machine:', cell)}</p>
      <ticket-text .text=${`kairos up ${link}`}></ticket-text>
      <p>${describeSeat(cell, operator!)}</p>
      ${awaited.length === 0 ? nothing : html`<p>${t('Once {0} has joined, its admission needs the vote of {1}.', cell, list(awaited))}</p>`}
      ${this.#offeredBytes === 0 ? nothing : html`<p>${withCommands(offer)}</p>`}
      <p class="quiet">
        ${t('Valid {0} until {1}. Anyone who has the link can join.', t('for one node'), date(expires))}
      </p>`
  }

  async #ask(field: Field): Promise<void> {
    const terms = { operator: field('operator').trim(), ...(field('vote') === 'no' && { weight: 0 }) }
    const params = { role: 'full' as const, expiresInSeconds: Number(field('expires')), ...terms }
    const ticket = await post<typeof inviteMember>('/api/v1/invite', params)
    // If this fails, the first copy that is refused names the command that allows it.
    const offer = await post<typeof offerSpace>('/api/v1/hosting/offer', {}).catch(() => undefined)
    this.#offeredBytes = offer?.spaceBytes ?? 0
    this.#ticket = ticket
  }
}

customElements.define('invite-owner-dialog', InviteOwnerDialog)
