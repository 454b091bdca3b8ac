import { html, type TemplateResult } from 'lit'
import { Room } from '../../room.ts'
import { t } from '../../words.ts'
import './keys.ts'
import './registers.ts'

/** What applications have stored: the keys of the cell and the registers of the mesh. */
export default class StateRoom extends Room {
  override render(): TemplateResult {
    return html`<h1>${t('Data')}</h1>
      <section><key-list .canChange=${this.canChange}></key-list></section>
      <section><register-list .canChange=${this.canChange}></register-list></section>`
  }
}

customElements.define('state-room', StateRoom)
