import { html, type TemplateResult } from 'lit'
import type { PushRequest } from '../../../../ops/channels/index.ts'
import { Dialog } from '../dialog.ts'
import { Action } from '../action.ts'
import '../push/switch.ts'
import { withCommands } from '../room.ts'
import { t } from '../words.ts'
import { endNotifications, installation } from './door.ts'
import { phone } from './link.ts'

const push = (request: PushRequest) => phone.call('push', request)

/** The phone's name, its notifications, and the way to erase its key. */
export class SettingsDialog extends Dialog {
  readonly #leaving = new Action(this)

  heading(): string {
    return t('This phone')
  }

  content(): TemplateResult {
    const { name, uploads = [] } = phone.state ?? {}
    const unsent = uploads.filter(({ step }) => step !== 'done').length
    const erased = t('This erases the key and the offline copies. The folder itself stays as it is.')
    const loss = unsent === 0 ? erased : `${erased} ${t('Files that are not uploaded yet: {0}.', unsent)}`
    const ask = { loss, verb: t('Erase now') }
    const leave = () => Promise.all([endNotifications(), phone.call('leave')]).then(() => this.close())
    return html`<p>
        ${withCommands(t('Its name is `{0}`. If it is lost, run `kairos folder unshare FOLDER {0}` and `kairos member rm {0} --lost` at home.', name))}
      </p>
      ${installation()}
      <push-switch .call=${push}></push-switch>
      ${this.#leaving.result}
      <div class="actions">${this.#leaving.button(t('Disconnect this phone'), leave, { ask })}</div>`
  }
}

customElements.define('phone-settings', SettingsDialog)
