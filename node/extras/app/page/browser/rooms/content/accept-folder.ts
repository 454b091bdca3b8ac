import { html, nothing, type TemplateResult } from 'lit'
import type { joinFolder, listFolderOffers } from '../../../../../files/folders/device/routes.ts'
import { get, post } from '../../api.ts'
import { directoryField } from '../../desktop.ts'
import { Dialog } from '../../dialog.ts'
import { list } from '../../format.ts'
import { Action, type Field } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing } from '../../room.ts'
import { t } from '../../words.ts'
import { hrefOf } from './places.ts'

/** Lists the folders that any cell shares with this node, and syncs a directory with one of them. */
export default class AcceptFolderDialog extends Dialog {
  /** The id of the folder that is chosen at first. */
  wanted: string | undefined
  readonly #joining = new Action(this)
  readonly #found = new Live(this, (signal) =>
    get<typeof listFolderOffers>('/api/v1/folder-offers', { everywhere: true }, signal),
  )

  heading = (): string => t('Accept a shared folder')

  content(): TemplateResult {
    if (this.#found.value === undefined) return html`${missing(this.#found.error)}`
    const { offers, silent } = this.#found.value
    const unheard =
      silent.length === 0 ? nothing : html`<p class="watch">${t('No answer came from {0}.', list(silent))}</p>`
    if (offers.length === 0)
      return html`<p>${t('No new folder is shared with this node.')}</p>
        <p class="quiet">${t('The owner of a folder shares it with the button “Share…” on its card.')}</p>
        ${unheard}`
    return html`<form @submit=${this.#joining.submit((field) => this.#join(field))}>
      <fieldset>
        <legend>${t('Folder')}</legend>
        ${offers.map(
          ({ id, name, cell }) =>
            html`<label class="choice">
              <input
                type="radio"
                name="offer"
                value=${id}
                required
                ?checked=${offers.length === 1 || id === this.wanted}
              />
              <span
                ><bdi><b>${name}</b></bdi> <span class="quiet">${t('at the operator {0}', cell)}</span></span
              >
            </label>`,
        )}
      </fieldset>
      ${unheard} ${directoryField(t('Where to keep it'), this.#joining)}
      <p>${t('Files that are already in this directory are sent to everybody who has the folder.')}</p>
      ${this.#joining.result}
      <button class="main">${t('Accept the folder')}</button>
    </form>`
  }

  async #join(field: Field): Promise<void> {
    const { id, cell } = this.#found.value!.offers.find((offer) => offer.id === field('offer'))!
    const params = { directory: field('directory'), cell }
    const { name } = await post<typeof joinFolder>(`/api/v1/folders/${id}/join` as never, params as never)
    this.close()
    location.hash = hrefOf({ source: 'folder', root: name, path: [] })
  }
}

customElements.define('accept-folder-dialog', AcceptFolderDialog)
