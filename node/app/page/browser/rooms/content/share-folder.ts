import { html, nothing, type TemplateResult } from 'lit'
import type { shareFolder } from '../../../../../files/folders/device/routes.ts'
import type { showPeerOverview } from '../../../../../mesh/network/routes.ts'
import { get, post } from '../../api.ts'
import { Dialog, present } from '../../dialog.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import InviteDialog, { folderRoleField } from '../mesh/invite.ts'

/** Shares a folder with a node of the mesh, or leads to an invitation for a machine that is no node yet. */
export class ShareFolderDialog extends Dialog {
  readonly #folder: string
  readonly #sharing = new Action(this)
  readonly #nodes = new Live(this, async (signal) => {
    const { peers } = await get<typeof showPeerOverview>('/api/v1/peers/overview', { limit: 1000 }, signal)
    return peers.filter(({ role }) => role === 'full' || role === 'light')
  })
  #peerId = ''
  #isShared = false

  constructor(folder: string) {
    super()
    this.#folder = folder
  }

  heading = (): string => t('Share {0}', this.#folder)

  content(): TemplateResult {
    if (this.#isShared)
      return html`<p role="status">${t('The folder is shared. It can now be accepted on the other machine.')}</p>`
    const nodes = this.#nodes.value
    const invite = () => {
      this.close()
      return present(new InviteDialog(this.#folder))
    }
    return html`<p>${t('A machine that is not in the mesh yet gets the folder with its invitation.')}</p>
      <p><button @click=${invite}>${t('Invite a machine')}</button></p>
      ${nodes === undefined ? missing(this.#nodes.error) : nodes.length === 0 ? nothing : this.#form(nodes)}`
  }

  #form(nodes: readonly { peerId: string; name: string; cell: string | null }[]): TemplateResult {
    const choose = ({ target }: Event) => {
      this.#peerId = (target as HTMLSelectElement).value
      this.requestUpdate()
    }
    const compare = t('Check that `kairos id` on that machine prints `{0}`.', this.#peerId)
    return html`<form @submit=${this.#share}>
      <div class="line">
        <label class="field">
          ${t('A node of the mesh')}
          <select required @change=${choose}>
            <option value="">${t('Choose…')}</option>
            ${nodes.map(({ peerId, name, cell }) => html`<option value=${peerId}>${name} (${cell})</option>`)}
          </select>
        </label>
        ${folderRoleField()}
      </div>
      ${this.#peerId === '' ? nothing : html`<p class="quiet">${withCommands(compare)}</p>`}
      ${problem(this.#sharing.error)}
      <button class="main" ?disabled=${this.#sharing.isBusy}>${t('Share the folder')}</button>
    </form>`
  }

  #share(event: SubmitEvent): void {
    event.preventDefault()
    const as = new FormData(event.target as HTMLFormElement).get('as')
    const path = `/api/v1/folders/${encodeURIComponent(this.#folder)}/nodes/${this.#peerId}`
    void this.#sharing.run(async () => {
      await post<typeof shareFolder>(path as never, { as } as never, 'PUT')
      this.#isShared = true
    })
  }
}

customElements.define('share-folder-dialog', ShareFolderDialog)
