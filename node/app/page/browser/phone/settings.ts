import { html, nothing, type TemplateResult } from 'lit'
import type { PushRequest } from '../../../../ops/channels/index.ts'
import { Dialog } from '../dialog.ts'
import { Action } from '../action.ts'
import '../push/switch.ts'
import { problem, withCommands } from '../room.ts'
import { t } from '../words.ts'
import { endNotifications, installation } from './door.ts'
import { phone } from './link.ts'

const push = (request: PushRequest) => phone.call('push', request)

/** The phone's name, its notifications, and the way to erase its key. */
export class SettingsDialog extends Dialog {
  readonly #leaving = new Action(this)
  #isAsking = false

  heading(): string {
    return t('This phone')
  }

  content(): TemplateResult {
    const { name, uploads = [] } = phone.state ?? {}
    const unsent = uploads.filter(({ step }) => step !== 'done').length
    return html`<p>
        ${withCommands(t('Its name is `{0}`. If it is lost, run `kairos folder unshare FOLDER {0}` and `kairos member rm {0}` at home.', name))}
      </p>
      ${installation()}
      <push-switch .call=${push}></push-switch>
      ${
        this.#isAsking
          ? html`<p role="alert">
              ${t('This erases the key and the offline copies. The folder itself stays as it is.')}
              ${unsent === 0 ? nothing : html`<b>${t('Files that are not uploaded yet: {0}.', unsent)}</b>`}
            </p>`
          : nothing
      }
      ${problem(this.#leaving.error)}
      <div class="actions">
        <button class="danger" ?disabled=${this.#leaving.isBusy} @click=${this.#leave}>
          ${this.#isAsking ? t('Erase now') : t('Disconnect this phone')}
        </button>
      </div>`
  }

  #leave(): void {
    if (this.#isAsking)
      void this.#leaving.run(() => Promise.all([endNotifications(), phone.call('leave')]).then(() => this.close()))
    this.#isAsking = true
    this.requestUpdate()
  }
}

customElements.define('phone-settings', SettingsDialog)
