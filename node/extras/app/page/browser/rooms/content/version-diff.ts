import { html, nothing, type TemplateResult } from 'lit'
import type { diffContent } from '../../../../../../files/content/routes.ts'
import type { DiffRow, TreeEntry } from '../../../../../../files/content/schemas.ts'
import { list } from '../../api.ts'
import { bytes, count } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { hrefOf } from './places.ts'

const PAGE = 50

const CHANGES: Record<DiffRow['change'], [tone: string, text: string]> = {
  added: ['good', t('Added')],
  changed: ['watch', t('Changed')],
  removed: ['bad', t('Removed')],
  renamed: ['', t('Renamed')],
}

/** Lists what differs between two versions of a name. Another pair needs another element. */
class VersionDiff extends Room {
  name!: string
  from!: string
  to!: string
  #shown = PAGE
  readonly #rows = new Live(this, (signal) =>
    list<typeof diffContent>('/api/v1/diff', { from: this.from, to: this.to }, signal),
  )

  override render(): TemplateResult {
    const { value: rows, error } = this.#rows
    if (rows === undefined) return html`${missing(error)}`
    if (rows.length === 0) return html`<p>${t('The two versions have the same files.')}</p>`
    const more = (): void => {
      this.#shown *= 4
      this.requestUpdate()
    }
    return html`<ul aria-label=${t('Changes of {0}', this.name)}>
        ${rows.slice(0, this.#shown).map((row) => this.#row(row))}
      </ul>
      ${rows.length > this.#shown ? html`<button class="link" @click=${more}>${t('{0} more', count(rows.length - this.#shown))}</button>` : nothing}`
  }

  /** Each size opens the file as it is in that version. */
  #row({ change, path, from, before, after }: DiffRow): TemplateResult {
    const [tone, text] = CHANGES[change]
    const size = (root: string, at: string, entry: TreeEntry | undefined) => {
      const place = { source: 'pin' as const, root, path: at === '' ? [] : at.split('/'), name: this.name }
      return entry?.type === 'file' ? html`<a href=${hrefOf(place)}>${bytes(entry.size)}</a>` : nothing
    }
    const sizes = [size(this.from, from ?? path, before), size(this.to, path, after)]
    const end = (after ?? before)?.type === 'directory' ? '/' : ''
    return html`<li>
      <span class=${tone}>${text}:</span> ${from === undefined ? nothing : html`<bdi>${from}</bdi> →`}
      <bdi>${path || this.name}${end}</bdi> ${sizes[0]} ${sizes.includes(nothing) ? nothing : '→'} ${sizes[1]}
    </li>`
  }
}

customElements.define('version-diff', VersionDiff)
