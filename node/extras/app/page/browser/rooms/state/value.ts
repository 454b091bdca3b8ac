import { html, nothing, type TemplateResult } from 'lit'
import type { Action, Field } from '../../action.ts'
import { ApiError } from '../../api.ts'
import { present } from '../../dialog.ts'
import { FormDialog } from '../../form-dialog.ts'
import { count } from '../../format.ts'
import { t } from '../../words.ts'

const SHORT_CHARS = 80
const SHOWN_CHARS = 65_536

/** Shows a short value as it is. A long one is folded. */
export function valueText(value: string): TemplateResult {
  if (value.length <= SHORT_CHARS && !value.includes('\n')) return html`<code>${value}</code>`
  const hidden = value.length - SHOWN_CHARS
  return html`<details>
    <summary><code>${value.slice(0, SHORT_CHARS)}…</code></summary>
    <pre tabindex="0">${value.slice(0, SHOWN_CHARS)}</pre>
    ${hidden > 0 ? t('{0} more characters are not shown.', count(hidden)) : ''}
  </details>`
}

/** A key as the node had it when it was read. */
export interface Seen {
  /** Undefined if the key has no value. */
  value?: string | undefined
  /** The node refuses this if the key has changed since. */
  write(key: string, value: string): Promise<unknown>
}

interface Editing extends Seen {
  title: string
  /** The key of a new value, as far as it is known. An existing key cannot be changed. */
  key: string
  reread(key: string): Promise<Seen>
}

/** Writes a key or a register. */
class ValueDialog extends FormDialog {
  declare editing: Editing
  /** What somebody else has written meanwhile. Once it is shown, it may be replaced. */
  #theirs: (Seen & { key: string }) | undefined

  heading = (): string => this.editing.title

  protected fields(): TemplateResult {
    const { key, value } = this.editing
    return html`<label class="field">
        ${t('Key')} <input name="key" .value=${key} ?readonly=${value !== undefined} required spellcheck="false" />
      </label>
      <label class="field">
        ${t('Value')} <textarea name="value" rows="5" .value=${value ?? ''} spellcheck="false"></textarea>
      </label>
      ${this.#theirs && html`<div>${t('Its value now:')} ${this.#theirs.value === undefined ? t('none') : valueText(this.#theirs.value)}</div>`}`
  }

  protected async save(field: Field): Promise<void> {
    // A field of one line drops the line ends of a key.
    const key = this.editing.value === undefined ? field('key') : this.editing.key
    const seen = this.#theirs?.key === key ? this.#theirs : this.editing
    await seen.write(key, field('value')).catch(async (error: ApiError) => {
      if (error.code !== 'E_KV_CHANGED' && error.code !== 'E_REG_CHANGED') throw error
      this.#theirs = { ...(await this.editing.reread(key)), key }
      throw new ApiError(error.code, error.message, t('Save again to replace that value'))
    })
  }
}

/** A button that opens the dialog. A text area would change the line ends of Windows, so such a value has none. */
export function editButton(label: string, editing: Editing): TemplateResult | typeof nothing {
  if (editing.value?.includes('\r')) return nothing
  const open = () => present(Object.assign(new ValueDialog(), { editing }))
  const kind = editing.value === undefined ? '' : 'link'
  return html`<button class=${kind} aria-label=${editing.title} @click=${open}>${label}</button>`
}

export function deleteButton(action: Action, key: string, work: () => Promise<unknown>): TemplateResult {
  const ask = { loss: t('The value of {0} is lost for every program that reads it.', key), verb: t('Delete') }
  return action.button(t('Delete…'), work, { ask, done: () => t('{0} is deleted.', key), class: 'link' })
}

customElements.define('value-dialog', ValueDialog)
