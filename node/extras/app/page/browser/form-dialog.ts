import { html, nothing, type TemplateResult } from 'lit'
import { Action, type Field } from './action.ts'
import { Dialog } from './dialog.ts'
import { t } from './words.ts'

/** A dialog in which somebody writes. What was typed stays until it is saved or expressly discarded. */
export abstract class FormDialog extends Dialog {
  protected abstract fields(): TemplateResult
  protected abstract save(field: Field): Promise<unknown>
  readonly #saving = new Action(this)
  #isEdited = false

  override get mustStay(): boolean {
    return this.#isEdited
  }

  content(): TemplateResult {
    const end = async () => {
      this.#isEdited = false
      this.close()
    }
    const edit = () => {
      this.#isEdited = true
      this.requestUpdate()
    }
    const save = this.#saving.submit((field) => this.save(field).then(end), {
      name: this.heading(),
      done: () => t('Saved.'),
    })
    const ask = { loss: t('What you have typed is not saved.'), verb: t('Discard') }
    return html`<form @submit=${save} @input=${edit}>
      ${this.fields()} ${this.#saving.result}
      <p class="line">
        <button class="main">${t('Save')}</button>
        ${this.#isEdited ? this.#saving.button(t('Discard…'), end, { ask }) : nothing}
      </p>
    </form>`
  }
}
