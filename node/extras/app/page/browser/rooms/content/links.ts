import { html, nothing, type TemplateResult } from 'lit'
import type { LinkRow } from '../../../../../files/folders/device/link-routes.ts'
import type {
  addFolderLink,
  FolderRow,
  listFolderLinks,
  revokeFolderLink,
} from '../../../../../files/folders/device/routes.ts'
import type { showCellOrigin } from '../../../../../mesh/https/routes.ts'
import { get, post, type ApiError } from '../../api.ts'
import { Dialog, showDialog } from '../../dialog.ts'
import { date } from '../../format.ts'
import { Action, type Field } from '../../action.ts'
import { guard } from '../../leaving.ts'
import { Live } from '../../live.ts'
import { missing } from '../../room.ts'
import { t } from '../../words.ts'
import { folderPath } from './listing.ts'
import { readSelf } from '../../rights.ts'

const [HOUR_S, DAY_S] = [3600, 86_400]
const LIFETIMES: [seconds: number, text: string][] = [
  [HOUR_S, t('one hour')],
  [DAY_S, t('one day')],
  ...[7, 30, 90].map((days): [number, string] => [days * DAY_S, t('{0} days', days)]),
]

/** Lists and revokes the links of a folder. With a file, it also makes a link to that file. */
export class LinksDialog extends Dialog {
  readonly #folder: string
  readonly #home: string
  readonly #file: string | undefined
  readonly #action = new Action(this)
  readonly #links = new Live(
    this,
    (signal) => get<typeof listFolderLinks>(folderPath(this.#folder, 'links'), {} as never, signal),
    { on: [] },
  )
  readonly #self = readSelf(this)
  /** Any other failure is left to the attempt, which reports it. */
  readonly #hasHttps = new Live(
    this,
    async (signal) =>
      this.#file === undefined ||
      get<typeof showCellOrigin>('/api/v1/https/origin', {}, signal).then(
        () => true,
        ({ code }: ApiError) => code !== 'E_NO_HTTPS',
      ),
    { on: [] },
  )
  #made: { cid: string; url: string } | undefined
  #isCopied = false

  constructor({ name, cell }: FolderRow, file?: string) {
    super()
    this.#folder = name
    this.#home = cell
    this.#file = file
    guard(this, () => this.#made !== undefined && !this.#isCopied)
  }

  heading = (): string =>
    this.#file === undefined ? t('Links to files in {0}', this.#folder) : t('Send {0}', this.#file.split('/').at(-1))

  content(): TemplateResult {
    const links = this.#links.value?.links
    const list = () =>
      links!.length === 0
        ? html`<p class="quiet">${t('The folder has no links.')}</p>`
        : html`<ul>
            ${links!.map((link) => this.#row(link))}
          </ul>`
    return html`${this.#file === undefined ? nothing : this.#sending()} ${this.#action.result}
    ${this.#file === undefined ? nothing : html`<h3>${t('Links to files in {0}', this.#folder)}</h3>`}
    ${links === undefined ? missing(this.#links.error) : list()}`
  }

  #sending(): TemplateResult {
    const [self, hasHttps] = [this.#self.value, this.#hasHttps.value]
    if (self === undefined || hasHttps === undefined) return html`${missing(this.#self.error)}`
    const setUp = () => showDialog(() => import('../mesh/https.ts'))
    // The folder's home cell serves its links, and this node can ask only its own cell.
    if (this.#made === undefined && !hasHttps && self.cell === this.#home)
      return html`<p class="watch">
          ${t('A link needs a full node of this cell that serves HTTPS, and none does so now.')}
        </p>
        ${self.role === 'full' ? html`<p>${this.#action.button(t('Set up HTTPS'), setUp)}</p>` : nothing}`
    if (this.#made === undefined)
      return html`<form @submit=${this.#action.submit((field) => this.#make(field))}>
        <p>${t('Anybody who has the link can download this version of the file, without Kairos.')}</p>
        <label class="field">
          ${t('The link works for')}
          <select name="seconds">
            ${LIFETIMES.map(([seconds, text]) => html`<option value=${seconds} ?selected=${seconds === 7 * DAY_S}>${text}</option>`)}
          </select>
        </label>
        <button class="main">${t('Make the link')}</button>
      </form>`
    const { url } = this.#made
    const copy = async (): Promise<void> => {
      await navigator.clipboard.writeText(url)
      this.#isCopied = true
    }
    return html`<p role="status">${t('Copy the link now, because it is shown only once.')}</p>
      <p><code>${url}</code></p>
      ${'clipboard' in navigator ? html`<p><button class="main" @click=${() => this.#action.run(copy)}>${this.#isCopied ? t('Copied') : t('Copy the link')}</button></p>` : nothing}`
  }

  #row({ cid, link, path, expires }: LinkRow): TemplateResult {
    const revoke = async (): Promise<void> => {
      await post<typeof revokeFolderLink>(folderPath(this.#folder, 'links', link), {} as never, 'DELETE')
      if (this.#made?.cid === cid) this.#made = undefined
    }
    const loss = t(
      'The link to {0} stops working for everybody who has it. Copies that were downloaded stay.',
      path ?? link,
    )
    const options = { ask: { loss, verb: t('Revoke') }, done: () => t('The link is revoked.') }
    return html`<li>
      <bdi>${path ?? link}</bdi> <span class="quiet">${t('until {0}', date(expires))}</span>
      <button
        class="link"
        aria-label=${t('Revoke the link to {0}', path ?? link)}
        @click=${() => this.#action.run(revoke, options)}
      >
        ${t('Revoke…')}
      </button>
    </li>`
  }

  async #make(field: Field): Promise<void> {
    const params = { path: this.#file, expiresInSeconds: Number(field('seconds')) }
    this.#made = await post<typeof addFolderLink>(folderPath(this.#folder, 'links'), params as never)
    this.#isCopied = false
  }
}

customElements.define('links-dialog', LinksDialog)
