import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import { childOf } from '../../../../files/folders/sync/tree.ts'
import type { ApiError } from '../api.ts'
import { present } from '../dialog.ts'
import { bytes, date, plural } from '../format.ts'
import { icon, type Icon } from '../icons.ts'
import { missing, Room } from '../room.ts'
import { kindOfFile } from '../rooms/content/kinds.ts'
import { locale, t } from '../words.ts'
import { AT_ONCE_BYTES, FileDialog } from './file-dialog.ts'
import { phone } from './link.ts'
import type { OfflineFile, Listed, FolderPath } from './messages.ts'
import { isPicture } from './preview.ts'
import './thumbnail.ts'

const PAGE = 100
const { compare } = new Intl.Collator(locale, { numeric: true })

/** The place is kept in the history's state, so that no address has the name of a directory. */
export function go(place: FolderPath | 'offline' | null): void {
  history.pushState(place, '')
  phone.dispatchEvent(new Event('change'))
  scrollTo(0, 0)
}

export function entry(
  kind: Icon,
  name: string,
  facts: unknown,
  open: () => unknown,
  mark: unknown = icon(kind),
): TemplateResult {
  return html`<li>
    <button class="entry" @click=${open}>
      ${mark}<span><bdi>${name}</bdi><small class="quiet">${facts}</small></span>
    </button>
  </li>`
}

/** @param files - the list that the file is in */
export function fileEntry(name: string, file: OfflineFile, isKept: boolean, files: OfflineFile[]): TemplateResult {
  const facts = html`${bytes(file.entry.size)} ·
  ${date(file.entry.mtimeMs)}${isKept ? html` · <span class="good">${t('offline')}</span>` : nothing}`
  const isSaving = (navigator as { connection?: { saveData?: boolean } }).connection?.saveData === true
  const hasThumbnail = isPicture(file) && (isKept || (file.entry.size <= AT_ONCE_BYTES && !isSaving))
  const mark = hasThumbnail
    ? keyed(file.entry.hash, html`<phone-thumbnail .file=${file}></phone-thumbnail>`)
    : undefined
  const open = () => present(Object.assign(new FileDialog(), { file, pictures: files.filter(isPicture) }))
  return entry(kindOfFile(name) as Icon, name, facts, open, mark)
}

/** The entries of one directory. Another directory needs another element. */
class PhoneDirectory extends Room {
  spot!: FolderPath
  /** It is null if the directory was never opened while the phone had a connection. */
  #entries: Listed[] | null | undefined
  #error: ApiError | undefined
  /** The version and the state of the connection for which the entries were asked. */
  #asked = ''
  #filter = ''
  #limit = PAGE

  constructor() {
    super()
    phone.shownBy(this)
  }

  override willUpdate(): void {
    const asked = `${phone.state?.folders.find(({ id }) => id === this.spot.folder)?.version} ${phone.state?.isConnected}`
    if (asked !== this.#asked) void this.#load((this.#asked = asked))
  }

  override render(): TemplateResult {
    const entries = this.#entries
    if (entries === null && phone.state?.problem)
      return html`<p class="empty">${t('This directory can be opened when the phone has a connection.')}</p>`
    if (!entries) return html`${missing(this.#error)} ${this.#error ? this.#again() : nothing}`
    if (entries.length === 0) return html`<p class="empty">${t('No files are here yet.')}</p>`
    const found = entries.filter(([name]) => name.normalize().toLowerCase().includes(this.#filter))
    const files = found.flatMap(([name, one]) =>
      one.kind === 'file' ? { ...this.spot, path: childOf(this.spot.path, name), entry: one } : [],
    )
    const kept = new Set(phone.state?.kept.flatMap(({ folder, path }) => (folder === this.spot.folder ? path : [])))
    return html`${this.#error ? html`${missing(this.#error)} ${this.#again()}` : nothing}
      ${entries.length > 20 ? html`<input type="search" aria-label=${t('Filter by name')} placeholder=${t('Filter by name')} @input=${this.#search} />` : nothing}
      <ul class="entries" aria-label=${t('Files')}>
        ${found.slice(0, this.#limit).map(([name, listed]) => {
          const spot = { ...this.spot, path: childOf(this.spot.path, name) }
          if (listed.kind === 'file') return fileEntry(name, { ...spot, entry: listed }, kept.has(spot.path), files)
          return entry('folder', name, plural(listed.files, t('file'), t('files')), () => go(spot))
        })}
      </ul>
      ${found.length > this.#limit ? html`<button @click=${this.#more}>${t('Show more')}</button>` : nothing}`
  }

  #again(): TemplateResult {
    return html`<button @click=${() => this.#load(this.#asked)}>${t('Try again')}</button>`
  }

  #search({ target }: InputEvent): void {
    this.#filter = (target as HTMLInputElement).value.trim().normalize().toLowerCase()
    this.requestUpdate()
  }

  #more(): void {
    this.#limit *= 2
    this.requestUpdate()
  }

  async #load(asked: string): Promise<void> {
    try {
      const entries = await phone.call('list', this.spot)
      if (asked !== this.#asked) return
      this.#entries = entries?.sort(([a, one], [b, other]) => compare(one.kind, other.kind) || compare(a, b)) ?? null
      this.#error = undefined
    } catch (error) {
      if (asked === this.#asked) this.#error = error as ApiError
    }
    this.requestUpdate()
  }
}

customElements.define('phone-directory', PhoneDirectory)
