import { html, nothing, type TemplateResult } from 'lit'
import type { FolderChange, FolderChanges } from '../../../../../files/folders/device/change-routes.ts'
import type { listFolderChanges, restoreFolder } from '../../../../../files/folders/device/routes.ts'
import { ApiError, get, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { bytes, shortCid, exactDate } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, sentence } from '../../room.ts'
import { t } from '../../words.ts'
import { kindOfFile } from './kinds.ts'
import { downloadOf, folderPath, type Entry } from './listing.ts'
import './view.ts'

const PAGE_ROWS = 50

interface Rights {
  canRead: boolean
  canRestore: boolean
}

function whatOf({ change, movedTo = '', writer }: FolderChange): string {
  const by = writer === null ? t('an unknown device') : (writer.name ?? shortCid(writer.peerId))
  if (change === 'added') return t('added on {0}', by)
  if (change === 'changed') return t('changed on {0}', by)
  if (change === 'deleted') return t('deleted on {0}', by)
  return change === 'moved' ? t('moved to {0} on {1}', movedTo, by) : t('the oldest saved version')
}

/** Lists the versions of one file, or the deleted files of a directory, and restores them. */
export class ChangesDialog extends Dialog {
  readonly #folder: string
  readonly #asked: { path: string; deleted: boolean }
  readonly #rights: Rights
  readonly #action = new Action(this)
  readonly #first = new Live(this, (signal) => this.#ask({}, signal))
  readonly #further: FolderChanges[] = []
  /** The path under which each restored row now lies. */
  readonly #restored = new Map<FolderChange, string>()
  #shown = PAGE_ROWS
  #previewed: FolderChange | undefined

  constructor(folder: string, asked: { path: string; deleted: boolean }, rights: Rights) {
    super()
    this.#folder = folder
    this.#asked = asked
    this.#rights = rights
  }

  heading = (): string => {
    const { path, deleted } = this.#asked
    return deleted ? t('Deleted files in {0}', path || this.#folder) : t('Versions of {0}', path)
  }

  content(): TemplateResult {
    if (this.#first.value === undefined) return html`${missing(this.#first.error)}`
    const pages = [this.#first.value, ...this.#further]
    const changes = pages.flatMap((page) => page.changes)
    const { next } = pages.at(-1)!
    const more = async (): Promise<void> => {
      if (changes.length > this.#shown) this.#shown += PAGE_ROWS
      else this.#further.push(await this.#ask({ at: next! }))
    }
    const hasMore = changes.length > this.#shown || next !== null
    const hasGaps = pages.some(({ isCut, unreadable, stale }) => isCut || unreadable > 0 || stale)
    return html`${this.#action.result}
      <p class="quiet">${t('Restoring replaces no file. If the name is taken, the file gets another one.')}</p>
      ${changes.length === 0 ? html`<p class="empty">${t('The saved versions have none.')}</p>` : nothing}
      <ul>
        ${changes.slice(0, this.#shown).map((change) => this.#row(change))}
      </ul>
      ${hasGaps ? html`<p class="watch">${t('This list may be incomplete.')}</p>` : nothing}
      ${hasMore ? this.#action.button(t('Show older ones'), more) : nothing}`
  }

  #row(change: FolderChange): TemplateResult {
    const { path, at, size } = change
    const when = exactDate(at)
    const isOpen = this.#previewed === change
    const toggle = () => {
      this.#previewed = isOpen ? undefined : change
      this.requestUpdate()
    }
    const look = html`<button
      class="link"
      aria-label=${t('Preview {0} from {1}', path, when)}
      aria-expanded=${isOpen}
      @click=${toggle}
    >
      ${t('Preview')}
    </button>`
    const restoredAs = this.#restored.get(change)
    const button = html`<button
      class="link"
      aria-label=${t('Restore {0} from {1}', path, when)}
      @click=${() => this.#action.run(() => this.#restore(change))}
    >
      ${t('Restore')}
    </button>`
    const done = restoredAs && html`<span class="good" role="status">${t('It is now at {0}.', restoredAs)}</span>`
    return html`<li>
      ${path === this.#asked.path ? nothing : html`<bdi>${path}</bdi>`}
      <span class="quiet">${when} · ${whatOf(change)} · ${bytes(size)}</span>
      ${this.#rights.canRead ? look : nothing} ${done ?? (this.#rights.canRestore ? button : nothing)}
      ${isOpen ? this.#preview(change) : nothing}
    </li>`
  }

  #preview({ path, at, size, version }: FolderChange): TemplateResult {
    const place = { source: 'folder' as const, root: this.#folder, path: path.split('/') }
    const entry: Entry = { place, name: place.path.at(-1)!, kind: kindOfFile(path), size, time: at, version }
    const { href, name } = downloadOf(entry)
    return html`<content-view .entry=${entry}></content-view>
      <p><a href=${href} download=${name}>${t('Download this version')}</a></p>`
  }

  async #restore(change: FolderChange): Promise<void> {
    const asked = { subpath: change.path, at: change.version, beside: true }
    const { skipped, renamed } = await post<typeof restoreFolder>(folderPath(this.#folder, 'restore'), asked as never)
    if (skipped[0] !== undefined) throw new ApiError('E_FOLDER_PATH', sentence(skipped[0].reason))
    this.#restored.set(change, renamed?.[0] ?? change.path)
  }

  #ask(from: { at?: string }, signal?: AbortSignal): Promise<FolderChanges> {
    return get<typeof listFolderChanges>(
      folderPath(this.#folder, 'changes'),
      { ...this.#asked, ...from } as never,
      signal,
    )
  }
}

customElements.define('changes-dialog', ChangesDialog)
