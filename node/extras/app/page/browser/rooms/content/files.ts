import { html, nothing, type TemplateResult } from 'lit'
import { repeat } from 'lit/directives/repeat.js'
import { bytes, count, date, list } from '../../format.ts'
import { icon } from '../../icons.ts'
import { Room } from '../../room.ts'
import { locale, t } from '../../words.ts'
import { countText, type Count } from './copies.ts'
import { KIND_WORDS } from './kind-words.ts'
import { downloadOf, isDirectory, type Entry } from './listing.ts'
import { hrefOf } from './places.ts'
import { isOwned, keepersOf } from './removal.ts'
import './versions.ts'

const PAGE = 100
const MIN_FILTERED = 10
const names = new Intl.Collator(locale, { numeric: true })

/** Sizes and dates begin with the largest and the newest. */
const COLUMNS = {
  name: [t('Name'), '', (a, b) => names.compare(a.name, b.name)],
  kind: [t('Kind'), 'wide', (a, b) => names.compare(KIND_WORDS[a.kind], KIND_WORDS[b.kind])],
  size: [t('Size'), 'wide number', (a, b) => (b.size ?? -1) - (a.size ?? -1)],
  time: [t('Date'), 'wide', (a, b) => (b.time ?? '').localeCompare(a.time ?? '')],
} satisfies Record<string, [title: string, classes: string, compare: (a: Entry, b: Entry) => number]>
type Column = keyof typeof COLUMNS

/** One line about an entry. */
export function factsOf({ kind, size, time }: Pick<Entry, 'kind' | 'size' | 'time'>): string {
  const facts = [KIND_WORDS[kind], size === null ? [] : bytes(size), time === null ? [] : date(time)].flat()
  // A line may break only between two facts.
  return facts.map((fact) => fact.replaceAll(' ', '\u00a0')).join(' · ')
}

/** It is empty for what stays in the cell. */
export function readersText({ share, public: isPublic }: Entry['readers'] = {}): string {
  if (isPublic) return t('Public.')
  return share === undefined ? '' : t('Shared with {0}.', share.includes('mesh') ? t('all owners') : list(share))
}

/** A table of entries, with the directories first. It sends `copies` and `remove` with an entry, and `more` at its end. */
class FileList extends Room {
  static override properties = {
    entries: { attribute: false },
    hasMore: { attribute: false },
    canRemove: { attribute: false },
  }
  declare entries: readonly Entry[]
  /** Whether the event `more` brings further entries. */
  declare hasMore: boolean
  declare canRemove: boolean
  #by: Column = 'name'
  #direction = 1
  #shown = PAGE
  /** The names whose versions are shown. */
  readonly #opened = new Set<string>()

  override render(): TemplateResult {
    const compare = COLUMNS[this.#by][2]
    const sorted = this.entries.toSorted(
      (a, b) => Number(isDirectory(b)) - Number(isDirectory(a)) || this.#direction * compare(a, b),
    )
    const hasCopies = sorted.some(({ copies }) => copies !== undefined)
    return html`<table class="files">
        <thead>
          <tr>
            ${(Object.keys(COLUMNS) as Column[]).map((column) => this.#title(column))}
            ${hasCopies ? html`<th scope="col">${t('Copies')}</th>` : nothing}
            <th scope="col"><span class="unseen">${t('Download')}</span></th>
            ${this.canRemove ? html`<th scope="col"><span class="unseen">${t('Remove')}</span></th>` : nothing}
          </tr>
        </thead>
        <tbody>
          ${repeat(
            sorted.slice(0, this.#shown),
            ({ place }) => hrefOf(place),
            (entry) =>
              html`${this.#row(entry, hasCopies)}${this.#versions(entry, 5 + Number(hasCopies) + Number(this.canRemove === true))}`,
          )}
        </tbody>
      </table>
      ${sorted.length > this.#shown || this.hasMore ? html`<p><button @click=${this.#more}>${t('Show more')}</button></p>` : nothing}`
  }

  #title(column: Column): TemplateResult {
    const [title, classes] = COLUMNS[column]
    const isRising = (column === 'name' || column === 'kind') === this.#direction > 0
    const sort = () => {
      this.#direction = column === this.#by ? -this.#direction : 1
      this.#by = column
      this.requestUpdate()
    }
    const order = column === this.#by ? (isRising ? 'ascending' : 'descending') : nothing
    return html`<th scope="col" class=${classes} aria-sort=${order}>
      <button class="link" @click=${sort}>${title}</button>
    </th>`
  }

  #row(entry: Entry, hasCopies: boolean): TemplateResult {
    const { place, name, kind, size, time, copies, pin, named } = entry
    const keepers = `${readersText(entry.readers)} ${keepersOf(pin ?? { expires: named?.expires ?? null })}`.trim()
    const download = downloadOf(entry)
    const label = t('Download {0}', name)
    const isReadable = size !== null && kind !== 'link' && (place.source === 'pin' || this.canChange)
    return html`<tr data-drop=${place.source === 'folder' && isDirectory(entry) ? hrefOf(place) : nothing}>
      <th scope="row">
        <div class="named">
          ${icon(kind)}
          <div>
            <a href=${hrefOf(place)}><bdi>${name}</bdi></a>
            <p class="quiet narrow">${factsOf(entry)}</p>
            ${keepers ? html`<p class="quiet">${keepers}</p>` : nothing}
            ${named && named.count > 1 ? this.#toggle(name, named.count) : nothing}
          </div>
        </div>
      </th>
      <td class="wide">${KIND_WORDS[kind]}</td>
      <td class="wide number">${size === null ? '' : bytes(size)}</td>
      <td class="wide">${time === null ? '' : date(time)}</td>
      ${hasCopies ? html`<td>${copies && this.#copies(copies, entry)}</td>` : nothing}
      <td class="action">
        ${isReadable ? html`<a href=${download.href} download=${download.name} aria-label=${label} title=${label}>${icon('download')}</a>` : nothing}
      </td>
      ${this.canRemove ? html`<td class="action">${this.#remove(entry)}</td>` : nothing}
    </tr>`
  }

  #toggle(name: string, versions: number): TemplateResult {
    const toggle = (): void => {
      if (!this.#opened.delete(name)) this.#opened.add(name)
      this.requestUpdate()
    }
    return html`<p>
      <button
        class="link"
        aria-label=${t('{0} versions of {1}', count(versions), name)}
        aria-expanded=${this.#opened.has(name)}
        @click=${toggle}
      >
        ${t('{0} versions', count(versions))}
      </button>
    </p>`
  }

  #versions({ name, named }: Entry, columns: number): TemplateResult | typeof nothing {
    if (named === undefined || named.count < 2 || !this.#opened.has(name)) return nothing
    return html`<tr class="below">
      <td colspan=${columns}><name-versions .name=${name} .canChange=${this.canRemove}></name-versions></td>
    </tr>`
  }

  #remove(entry: Entry): TemplateResult | typeof nothing {
    const { pin, named, place, name } = entry
    const isRemovable = place.source === 'folder' || (pin ? isOwned(pin) : named?.isSet === false)
    if (!isRemovable) return nothing
    const label = place.source === 'folder' ? t('Delete {0}', name) : t('Unpin {0}', name)
    const remove = () => this.dispatchEvent(new CustomEvent('remove', { detail: entry, bubbles: true }))
    return html`<button class="link" aria-label=${label} title=${label} @click=${remove}>${icon('trash')}</button>`
  }

  #copies(copies: Count, entry: Entry): TemplateResult {
    const { held, planned, at, hasFailed, silent } = copies
    const tone = held === planned && silent === undefined ? 'good' : hasFailed ? 'bad' : 'watch'
    const text = countText(copies)
    return html`<button
      class="link"
      aria-label=${t('{0} copies of {1}', text, entry.name)}
      title=${at.join(', ')}
      @click=${() => this.dispatchEvent(new CustomEvent('copies', { detail: entry, bubbles: true }))}
    >
      <span class=${tone}>${text}</span>
    </button>`
  }

  #more(): void {
    this.#shown *= 2
    if (this.#shown > this.entries.length) this.dispatchEvent(new Event('more'))
    this.requestUpdate()
  }
}

/** A short list has no filter. @param text - undefined until somebody has typed */
export function filterFor(
  length: number,
  text: string | undefined,
  change: (text: string) => void,
): TemplateResult | typeof nothing {
  if (length < MIN_FILTERED && text === undefined) return nothing
  return html`<input
    type="search"
    class="search"
    maxlength="255"
    aria-label=${t('Filter by name')}
    placeholder=${t('Filter by name')}
    @input=${({ target }: InputEvent) => change((target as HTMLInputElement).value.trim())}
  />`
}

customElements.define('file-list', FileList)
