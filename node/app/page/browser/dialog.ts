import { html, LitElement, type TemplateResult } from 'lit'
import { t } from './words.ts'

/** A form or question above the room. Escape closes it, and the focus returns to where it was. */
export abstract class Dialog extends LitElement {
  abstract heading(): string
  abstract content(): TemplateResult

  override createRenderRoot(): this {
    return this
  }

  async open(): Promise<void> {
    await this.updateComplete
    this.querySelector('dialog')?.showModal()
  }

  close(): void {
    this.querySelector('dialog')?.close()
  }

  override render(): TemplateResult {
    return html`<dialog
      aria-labelledby="heading-${this.localName}"
      @close=${() => this.dispatchEvent(new Event('closed'))}
    >
      <header>
        <h2 id="heading-${this.localName}">${this.heading()}</h2>
        <button class="link" @click=${this.close}>${t('Close')}</button>
      </header>
      ${this.content()}
    </dialog>`
  }
}
