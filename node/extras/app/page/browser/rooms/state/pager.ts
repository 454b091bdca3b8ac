import { html, nothing, type TemplateResult } from 'lit'
import { t } from '../../words.ts'

/**
 * The buttons that turn the pages of a list.
 *
 * @param cursors - the last key of each page before the shown one
 * @param last - the last key of the shown page; undefined if no page follows
 */
export function pager(cursors: string[], last: string | undefined, show: (cursors: string[]) => void): TemplateResult {
  const back = html`<button @click=${() => show(cursors.slice(0, -1))}>${t('Previous page')}</button>`
  const next = html`<button @click=${() => show([...cursors, last!])}>${t('Next page')}</button>`
  return html`${cursors.length > 0 ? back : nothing} ${last === undefined ? nothing : next}`
}
