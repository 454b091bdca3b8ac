import { html, type TemplateResult } from 'lit'
import { t } from './words.ts'
import { PageElement } from './element.ts'

/** A long secret, such as a ticket or a token, with a button that copies it. */
class TicketText extends PageElement {
  static override properties = { text: { attribute: false }, copied: { state: true } }
  declare text: string
  declare copied: string | undefined

  override render(): TemplateResult {
    return html`<pre class="ticket" tabindex="0">${this.text}</pre>
      <button class="main" @click=${this.#copy}>${this.copied === this.text ? t('Copied') : t('Copy')}</button>`
  }

  /** Over plain HTTP a browser offers no clipboard. The text is then selected, so that the keyboard can copy it. */
  async #copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(this.text)
      this.copied = this.text
    } catch {
      getSelection()?.selectAllChildren(this.querySelector('pre')!)
    }
  }
}

customElements.define('ticket-text', TicketText)
