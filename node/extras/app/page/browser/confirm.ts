import { html, type TemplateResult } from 'lit'
import { Dialog, present } from './dialog.ts'
import { t } from './words.ts'

export interface Question {
  /** What will be lost, in whole sentences. */
  loss: string
  /** The text of the button that agrees, such as "Remove nas". */
  verb: string
}

/** The second tap of a double tap comes sooner than this. */
const ARMING_MS = 600

class ConfirmDialog extends Dialog {
  declare question: Question
  isAgreed = false
  #isArmed = false

  heading = (): string => t('Are you sure?')

  override async open(): Promise<void> {
    // The rest of a double click must neither agree nor cancel.
    this.addEventListener('click', (event) => event.detail > 1 && !this.#isArmed && event.stopPropagation(), true)
    await super.open()
    setTimeout(() => {
      this.#isArmed = true
      this.requestUpdate()
    }, ARMING_MS)
  }

  content(): TemplateResult {
    const agree = ({ detail }: MouseEvent) => {
      this.isAgreed = detail <= 1
      if (this.isAgreed) this.close()
    }
    return html`<p>${this.question.loss}</p>
      <div class="actions">
        <button autofocus @click=${this.close}>${t('Cancel')}</button>
        <button class="danger" ?disabled=${!this.#isArmed} @click=${agree}>${this.question.verb}</button>
      </div>`
  }
}

/** The page's one confirmation. @returns whether the person has agreed */
export function confirmed(question: Question): Promise<boolean> {
  const dialog = Object.assign(new ConfirmDialog(), { question })
  return new Promise((resolve) => void present(dialog, () => resolve(dialog.isAgreed)))
}

customElements.define('confirm-dialog', ConfirmDialog)
