import { html, nothing, type TemplateResult } from 'lit'
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import type { addFolder } from '../../../../../files/folders/device/routes.ts'
import { post } from '../../api.ts'
import { directoryField } from '../../desktop.ts'
import { Dialog } from '../../dialog.ts'
import { Action, type Field } from '../../action.ts'
import { Live } from '../../live.ts'
import { sentence, withCommands } from '../../room.ts'
import { save } from '../../save.ts'
import '../../ticket.ts'
import { t } from '../../words.ts'
import { listOtherCells } from '../chain/operators.ts'
import { hrefOf } from './places.ts'

/** Makes a directory a private folder, and shows its recovery key until the person says that it is kept. */
export default class AddFolderDialog extends Dialog {
  readonly #adding = new Action(this)
  readonly #hosts = new Live(this, listOtherCells)
  #added: DocumentOf<typeof addFolder> | undefined

  heading = (): string => (this.#added === undefined ? t('Add a private folder') : t('Keep the recovery key'))

  /** The node shows the key only once, and nobody can replace it. */
  override get mustStay(): boolean {
    return this.#adding.isBusy || this.#added !== undefined
  }

  content(): TemplateResult {
    if (this.#added !== undefined) return this.#key(this.#added)
    const hosts = this.#hosts.value ?? []
    return html`<form @submit=${this.#adding.submit((field) => this.#add(field))}>
      <p>
        ${t('Kairos encrypts the files of a directory, keeps their versions, and syncs them with your other devices.')}
      </p>
      ${directoryField(t('Directory'), this.#adding)}
      <label class="field">
        ${t('Name, if it is to differ from the directory’s')} <input name="name" maxlength="64" spellcheck="false" />
      </label>
      ${
        hosts.length === 0
          ? nothing
          : html`<label class="field">
              ${t('An operator who has agreed to keep an encrypted copy')}
              <select name="host">
                <option value="">${t('nobody')}</option>
                ${hosts.map((host) => html`<option>${host}</option>`)}
              </select>
            </label>`
      }
      ${this.#adding.result}
      <button class="main">${t('Add the folder')}</button>
    </form>`
  }

  #key({ name, recoveryKey, warnings }: DocumentOf<typeof addFolder>): TemplateResult {
    const done = () => {
      this.#added = undefined
      this.close()
      location.hash = hrefOf({ source: 'folder', root: name, path: [] })
    }
    return html`<p>
        ${t('This key opens every file of {0}, even after all your machines are gone. It is shown only now. Keep it on paper or in a password manager, and not in the folder.', name)}
      </p>
      <ticket-text .text=${recoveryKey}></ticket-text>
      ${warnings.map((warning) => html`<p class="watch">${withCommands(sentence(warning))}</p>`)}
      <div class="actions">
        <button @click=${() => save(`${name}.key`, new Blob([`${recoveryKey}\n`]))}>${t('Save as a file')}</button>
        <button @click=${done}>${t('I have kept the key')}</button>
      </div>`
  }

  async #add(field: Field): Promise<void> {
    const [name, host] = [field('name').trim(), field('host')]
    const params = { directory: field('directory'), ...(name && { name }), ...(host && { with: [host] }) }
    this.#added = await post<typeof addFolder>('/api/v1/folders', params)
  }
}

customElements.define('add-folder-dialog', AddFolderDialog)
