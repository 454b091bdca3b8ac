import { html, type TemplateResult } from 'lit'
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
