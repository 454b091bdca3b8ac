import { html, nothing, type TemplateResult } from 'lit'
import type { LinkRow } from '../../../../../files/folders/device/link-routes.ts'
import type { addFolderLink, listFolderLinks, revokeFolderLink } from '../../../../../files/folders/device/routes.ts'
import { get, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { date } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem } from '../../room.ts'
import { t } from '../../words.ts'

const [HOUR_S, DAY_S] = [3600, 86_400]
const LIFETIMES: [seconds: number, text: string][] = [
  [HOUR_S, t('one hour')],
  [DAY_S, t('one day')],
  ...[7, 30, 90].map((days): [number, string] => [days * DAY_S, t('{0} days', days)]),
]

/** Lists and revokes the links of a folder. With a file, it also makes a link to that file. */
export class LinksDialog extends Dialog {
  readonly #folder: string
  readonly #file: string | undefined
  readonly #action = new Action(this)
  readonly #links = new Live(this, (signal) => get<typeof listFolderLinks>(this.#path(), {} as never, signal))
  #made: { cid: string; url: string } | undefined
  #isCopied = false

  constructor(folder: string, file?: string) {
    super()
    this.#folder = folder
    this.#file = file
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
    return html`${this.#file === undefined ? nothing : this.#sending()} ${problem(this.#action.error)}
    ${this.#file === undefined ? nothing : html`<h3>${t('Links to files in {0}', this.#folder)}</h3>`}
    ${links === undefined ? missing(this.#links.error) : list()}`
  }

  #sending(): TemplateResult {
    if (this.#made === undefined)
      return html`<form @submit=${this.#make}>
        <p>${t('Anybody who has the link can download this version of the file, without Kairos.')}</p>
        <label class="field">
          ${t('The link works for')}
          <select name="seconds">
            ${LIFETIMES.map(([seconds, text]) => html`<option value=${seconds} ?selected=${seconds === 7 * DAY_S}>${text}</option>`)}
          </select>
        </label>
        <button class="main" ?disabled=${this.#action.isBusy}>${t('Make the link')}</button>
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
      const asked = post<typeof revokeFolderLink>(this.#path(`/${link}`), {} as never, 'DELETE')
      await asked.finally(() => this.#links.refresh())
      if (this.#made?.cid === cid) this.#made = undefined
    }
    return html`<li>
      <bdi>${path ?? link}</bdi> <span class="quiet">${t('until {0}', date(expires))}</span>
      <button
        class="link"
        aria-label=${t('Revoke the link to {0}', path ?? link)}
        ?disabled=${this.#action.isBusy}
        @click=${() => this.#action.run(revoke)}
      >
        ${t('Revoke')}
      </button>
    </li>`
  }

  #make(event: SubmitEvent): void {
    event.preventDefault()
    const expiresInSeconds = Number(new FormData(event.target as HTMLFormElement).get('seconds'))
    void this.#action.run(async () => {
      this.#made = await post<typeof addFolderLink>(this.#path(), { path: this.#file, expiresInSeconds } as never)
      this.#isCopied = false
      this.#links.refresh()
    })
  }

  #path(end = ''): never {
    return `/api/v1/folders/${encodeURIComponent(this.#folder)}/links${end}` as never
  }
}

customElements.define('links-dialog', LinksDialog)
