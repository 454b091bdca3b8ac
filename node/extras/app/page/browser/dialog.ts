import { html, type TemplateResult } from 'lit'
import { ApiError } from './api.ts'
import { guard, holdsSomething } from './leaving.ts'
import { t } from './words.ts'
import { PageElement } from './element.ts'

/** A form or question above the room. Escape or a change of the address closes it, unless it has a `guard` that objects. */
export abstract class Dialog extends PageElement {
  abstract heading(): string
  abstract content(): TemplateResult
  /** Where the dialog was opened; undefined while it is closed. */
  #address: string | undefined
  readonly #follow = (): void => void (location.hash === this.#address || holdsSomething(this) || this.close())

  constructor() {
    super()
    guard(this, () => this.mustStay)
  }

  /** Whether closing the dialog or leaving the page now would lose something. */
  get mustStay(): boolean {
    return false
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    removeEventListener('hashchange', this.#follow)
  }

  async open(): Promise<void> {
    this.#address = location.hash
    addEventListener('hashchange', this.#follow)
    await this.updateComplete
    this.querySelector('dialog')?.showModal()
    // The browser would choose the button Close, which the first typed space presses.
    const first = this.querySelector<HTMLElement>('input, select, textarea')
    if (first?.matches('.field > *, :checked')) first.focus()
  }

  close(): void {
    this.querySelector('dialog')?.close()
    this.#closed(this.mustStay)
  }

  #closed(stays: boolean): void {
    const dialog = this.querySelector('dialog')
    if (dialog === null || this.#address === undefined || dialog.open) return
    if (stays) return dialog.showModal()
    this.#address = undefined
    this.dispatchEvent(new Event('closed'))
  }

  override render(): TemplateResult {
    return html`<dialog aria-labelledby="heading-${this.localName}" @close=${() => this.#closed(holdsSomething(this))}>
      <header role="none">
        <h2 id="heading-${this.localName}">${this.heading()}</h2>
        <button class="link" ?hidden=${this.mustStay} @click=${this.close}>${t('Close')}</button>
      </header>
      ${this.content()}
    </dialog>`
  }
}

/** Opens a dialog that is on the page only until it is closed. */
export async function present(dialog: Dialog, closed?: () => void): Promise<void> {
  dialog.addEventListener('closed', () => {
    dialog.remove()
    closed?.()
  })
  document.body.append(dialog)
  await dialog.open()
}

/** Loads the module of a dialog when the dialog is first wanted, and opens it. */
export async function showDialog(load: () => Promise<{ default: new () => Dialog }>): Promise<void> {
  const { default: Loaded } = await load().catch(() => {
    throw new ApiError('E_INTERNAL', t('This part of the page could not be loaded.'), t('Reload the page'))
  })
  await present(new Loaded())
}

/** A radio button with a title and an explanation. */
export function choice(name: string, value: string, title: string, more: string, isChecked = false): TemplateResult {
  return html`<label class="choice">
    <input type="radio" name=${name} value=${value} ?checked=${isChecked} />
    <span><b>${title}</b> <span class="quiet">${more}</span></span>
  </label>`
}
