import { html, nothing, svg, type TemplateResult } from 'lit'
import { encode } from 'uqr'
import { MAX_TICKET_USES } from '../../../../../../../protocols/admission/constants.ts'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import type { InviteDocument, inviteMember } from '../../../../../../mesh/membership/routes.ts'
import { get, post } from '../../api.ts'
import { choice, Dialog, showDialog } from '../../dialog.ts'
import { date } from '../../format.ts'
import { Action, type Field } from '../../action.ts'
import { Live } from '../../live.ts'
import { sentence, withCommands } from '../../room.ts'
import '../../ticket.ts'
import { t } from '../../words.ts'

/** The largest QR code holds this many bytes. */
const MAX_QR_CHARS = 2953

const ROLES = [
  ['light', t('A laptop or a desktop'), t('may be switched off at any time (a light node)')],
  ['full', t('A machine that keeps copies'), t('holds the state and the pins of this cell (a full node)')],
  ['witness', t('A witness'), t('archives the epochs and checks all journals')],
  ['relay', t('A relay'), t('relays connections for nodes without a public address')],
] as const

/** Makes an invitation, and shows it as a link and as a QR code. */
export default class InviteDialog extends Dialog {
  readonly #asking = new Action(this)
  /** A node without folders invites all the same, so an error is not shown. */
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal))
  #ticket: InviteDocument | undefined
  #role = 'light'
  #folder: string

  /** @param folder - the name of the folder that is offered at first */
  constructor(folder = '') {
    super()
    this.#folder = folder
  }

  heading = (): string => t('Invite a machine')

  content(): TemplateResult {
    if (this.#ticket === undefined) return this.#form()
    return this.#ticket.phoneUrl === undefined
      ? this.#shown(this.#ticket)
      : forPhone(this.#ticket.phoneUrl, this.#ticket)
  }

  get #hasFolder(): boolean {
    return this.#role === 'light' && this.#folder !== ''
  }

  #form(): TemplateResult {
    return html`<form @submit=${this.#asking.submit((field) => this.#ask(field))} @change=${this.#changed}>
      <fieldset>
        <legend>${t('What joins')}</legend>
        ${ROLES.map(([role, title, does]) => choice('role', role, title, does, role === 'light'))}
      </fieldset>
      ${this.#role === 'light' ? this.#sharing() : nothing} ${this.#role === 'full' ? alwaysOnField() : nothing}
      <div class="line">
        ${this.#hasFolder ? nothing : html`<label class="field">${t('Number of machines')} <input name="uses" type="number" min="1" max=${MAX_TICKET_USES} value="1" required /></label>`}
        ${expiryField()}
      </div>
      ${this.#asking.result}
      ${this.#asking.error?.code === 'E_NO_HTTPS' ? this.#asking.button(t('Set up HTTPS'), () => showDialog(() => import('./https.ts'))) : nothing}
      <button class="main">${t('Make a link')}</button>
      ${this.#hasFolder ? nothing : html`<p class="quiet">${t('These machines become part of your cell.')} <a href="#/chain">${t('Another owner is invited in the room Chain.')}</a></p>`}
    </form>`
  }

  #sharing(): TemplateResult | typeof nothing {
    const names = this.#folders.value?.folders.map(({ name }) => name) ?? (this.#hasFolder ? [this.#folder] : [])
    if (names.length === 0) return nothing
    return html`<div class="line">
        <label class="field">
          ${t('Folder to share')}
          <select name="folder">
            <option value="">${t('none')}</option>
            ${names.map((name) => html`<option .selected=${name === this.#folder}>${name}</option>`)}
          </select>
        </label>
        ${this.#hasFolder ? folderRoleField() : nothing}
      </div>
      ${this.#hasFolder ? html`<label class="choice"><input type="checkbox" name="phone" /> ${t('It is a phone')}</label>` : nothing}
      ${this.#hasFolder ? html`<p class="quiet">${t('The machine gets only the folders that are shared with it. This node must be running when it joins.')}</p>` : nothing}`
  }

  #shown({
    ticket,
    link = `kairos://join/${ticket}`,
    role,
    expires,
    uses,
    warning,
    twoVoters,
  }: InviteDocument): TemplateResult {
    const good = uses === 1 ? t('for one node') : t('for {0} nodes', uses)
    const command = html`<ticket-text .text=${`kairos up ${link}`}></ticket-text>`
    return html`${advice(twoVoters)} ${advice(warning)}
      ${
        role === 'light'
          ? html`<p>${t('Open this link on the other machine, where the Kairos application is installed.')}</p>
              <ticket-text .text=${link}></ticket-text>
              <details>
                <summary>${t('Without the application')}</summary>
                ${command}
              </details>`
          : html`<p>${t('On the machine that is to join as {0}:', role)}</p>
              ${command}`
      }
      ${code(link)}
      <p class="quiet">${t('Valid {0} until {1}. Anyone who has the link can join.', good, date(expires))}</p>`
  }

  #changed({ currentTarget }: Event): void {
    const form = new FormData(currentTarget as HTMLFormElement)
    this.#role = String(form.get('role'))
    this.#folder = String(form.get('folder') ?? this.#folder)
    this.requestUpdate()
  }

  async #ask(field: Field): Promise<void> {
    const role = this.#role as InviteDocument['role']
    // The right folder.sync lets the machine also sync the folders that are shared with it later.
    const offer = this.#hasFolder
      ? { folder: this.#folder, as: field('as') as 'writer', allow: ['folder.sync'], phone: field('phone') !== '' }
      : { uses: Number(field('uses')) }
    const sleeps = field('always-on') === 'no' && { sleeps: true }
    const params = { role, expiresInSeconds: Number(field('expires')), ...offer, ...sleeps }
    this.#ticket = await post<typeof inviteMember>('/api/v1/invite', params)
  }
}

function forPhone(url: string, { expires, warning }: InviteDocument): TemplateResult {
  return html`${advice(warning)}
    <p>${t('Scan this code with the phone’s camera.')}</p>
    ${code(url)}
    <p class="watch">
      ${t('Whoever controls {0}, its DNS or a certificate for it can replace the page’s script, and so take the phone’s key and open its folders.', new URL(url).hostname)}
    </p>
    <ticket-text .text=${url}></ticket-text>
    <p class="quiet">
      ${t('Valid {0} until {1}. Anyone who has the link can join.', t('for one node'), date(expires))}
    </p>`
}

export function expiryField(): TemplateResult {
  return html`<label class="field">
    ${t('Valid for')}
    <select name="expires">
      <option value="3600">${t('an hour')}</option>
      <option value="86400" selected>${t('a day')}</option>
      <option value="604800">${t('a week')}</option>
    </select>
  </label>`
}

export function advice(given: InviteDocument['warning']): TemplateResult | typeof nothing {
  if (given === undefined) return nothing
  return html`<div class="problem">
    <p>${sentence(given.message)}</p>
    <p class="quiet">${withCommands(sentence(given.remedy))}</p>
  </div>`
}

/** The default is no, because a second voter that sleeps would stop the cell. */
function alwaysOnField(): TemplateResult {
  return html`<fieldset>
    <legend>${t('Is the machine always on?')}</legend>
    ${choice('always-on', 'no', t('No, it sleeps or travels'), t('Nothing waits for it, and it has no vote.'), true)}
    ${choice('always-on', 'yes', t('Yes, like a server'), t('It votes, and the cell needs a majority of its voters.'))}
  </fieldset>`
}

/** The field `as` of a form that shares a folder. */
export function folderRoleField(): TemplateResult {
  return html`<label class="field">
    ${t('The machine may')}
    <select name="as">
      <option value="writer">${t('read and change it')}</option>
      <option value="reader">${t('only read it')}</option>
      <option value="owner">${t('also share it')}</option>
    </select>
  </label>`
}

function code(link: string): TemplateResult | typeof nothing {
  if (link.length > MAX_QR_CHARS) return nothing
  const { data, size } = encode(link, { ecc: 'L', border: 3 })
  const path = data.flatMap((row, y) => row.flatMap((dark, x) => (dark ? [`M${x} ${y}h1v1h-1z`] : []))).join('')
  return html`<svg class="code" viewBox="0 0 ${size} ${size}" role="img" aria-label=${t('The link as a QR code')}>
    ${svg`<rect width=${size} height=${size} fill="#fff" /><path d=${path} fill="#000" shape-rendering="crispEdges" />`}
  </svg>`
}

customElements.define('invite-dialog', InviteDialog)
