import { html, nothing, type TemplateResult } from 'lit'
import type {
  createToken,
  IssuedToken,
  listActions,
  listTokens,
  revokeToken,
  TokenRow,
} from '../../../../../state/tokens/routes.ts'
import { get, post } from '../../api.ts'
import { Dialog, present } from '../../dialog.ts'
import { date } from '../../format.ts'
import { Action, type Field } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room } from '../../room.ts'
import '../../ticket.ts'
import { t } from '../../words.ts'

const STATES: Record<TokenRow['state'], string> = {
  valid: t('valid'),
  expired: t('expired'),
  revoked: t('revoked'),
  stolen: t('issued by a stolen node'),
  void: t('void since a recovery'),
}

/** The capability tokens of the cell. */
class TokenList extends Room {
  readonly #tokens = new Live(
    this,
    async (signal) => (await get<typeof listTokens>('/api/v1/tokens', {}, signal)).tokens,
    { everyMs: 5000 },
  )
  readonly #revoking = new Action(this)

  override render(): TemplateResult {
    const { value, error } = this.#tokens
    return html`<header class="head">
        <h2>${t('Tokens')}</h2>
        ${this.canChange ? html`<button @click=${() => present(new TokenDialog())}>${t('Create a token')}</button>` : nothing}
      </header>
      <p class="quiet">${t('A token gives a program limited access to the cell.')}</p>
      ${this.#revoking.result} ${value === undefined ? missing(error) : html`${problem(error)} ${this.#list(value)}`}`
  }

  #list(tokens: readonly TokenRow[]): TemplateResult {
    if (tokens.length === 0) return html`<p class="none">${t('There are no tokens.')}</p>`
    return html`<ul class="findings">
      ${tokens.map(
        (token) =>
          html`<li>
            <b>${token.subject}</b> ${token.rights.map((right) => html`<code>${right}</code> `)}
            <p class="quiet">
              ${token.state === 'valid' ? t('valid until {0}', date(token.expires)) : STATES[token.state]},
              <code>${token.id}</code> ${this.canChange && token.state === 'valid' ? this.#revocation(token) : nothing}
            </p>
          </li>`,
      )}
    </ul>`
  }

  #revocation({ id, subject }: TokenRow): TemplateResult {
    const loss = t('Every program that uses this token of {0} loses its access. This cannot be undone.', subject)
    return this.#revoking.button(t('Revoke…'), () => post<typeof revokeToken>('/api/v1/tokens/revoke', { name: id }), {
      ask: { loss, verb: t('Revoke permanently') },
      done: () => t('The token of {0} is revoked.', subject),
      class: 'link',
    })
  }
}

class TokenDialog extends Dialog {
  readonly #asking = new Action(this)
  readonly #actions = new Live(this, async (signal) => {
    const { actions } = await get<typeof listActions>('/api/v1/tokens/actions', {}, signal)
    return actions.map(({ action, takesPrefix }) => `${action}${takesPrefix ? '[:…]' : ''}`)
  })
  #issued: IssuedToken | undefined

  override get mustStay(): boolean {
    return this.#asking.isBusy || this.#issued !== undefined
  }

  heading = (): string => t('Create a token')

  content(): TemplateResult {
    if (this.#issued === undefined) return this.#form()
    const { token, expires } = this.#issued
    const end = () => {
      this.#issued = undefined
      this.close()
    }
    return html`<ticket-text .text=${token}></ticket-text>
      <p class="quiet">${t('The token is shown only once. It is valid until {0}.', date(expires))}</p>
      <button @click=${end}>${t('Close')}</button>`
  }

  #form(): TemplateResult {
    return html`<form @submit=${this.#asking.submit((field) => this.#ask(field))}>
      <label>${t('Name of the program')} <input name="subject" placeholder="shop" required /></label>
      <label>
        ${t('Rights, one on each line')}
        <textarea name="allow" rows="3" placeholder="name.set:shop-" required></textarea>
      </label>
      <details>
        <summary>${t('All rights')}</summary>
        <p>${t('A right with [:…] can be limited to the names that begin with a prefix.')}</p>
        <p class="quiet">${this.#actions.value?.join(', ')}</p>
        ${problem(this.#actions.error)}
      </details>
      <label>
        ${t('Valid for')}
        <select name="seconds">
          <option value="3600">${t('an hour')}</option>
          <option value="86400" selected>${t('a day')}</option>
          <option value="604800">${t('a week')}</option>
          <option value="31536000">${t('a year')}</option>
        </select>
      </label>
      ${this.#asking.result}
      <button class="main">${t('Issue the token')}</button>
    </form>`
  }

  async #ask(field: Field): Promise<void> {
    const allow = field('allow')
      .split('\n')
      .flatMap((line) => line.trim() || [])
    const params = { subject: field('subject').trim(), allow, forSeconds: Number(field('seconds')) }
    this.#issued = await post<typeof createToken>('/api/v1/tokens/create', params)
  }
}

customElements.define('token-list', TokenList)
customElements.define('token-dialog', TokenDialog)
