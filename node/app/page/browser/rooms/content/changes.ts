import { html, nothing, type TemplateResult } from 'lit'
import type { FolderChange, FolderChanges } from '../../../../../files/folders/device/change-routes.ts'
import type { listFolderChanges, restoreFolder } from '../../../../../files/folders/device/routes.ts'
import { ApiError, get, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { bytes, date, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, sentence } from '../../room.ts'
import { t } from '../../words.ts'

const PAGE_ROWS = 50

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
  readonly #canChange: boolean
  readonly #action = new Action(this)
  readonly #first = new Live(this, (signal) => this.#ask({}, signal))
  readonly #further: FolderChanges[] = []
  /** The path under which each restored row now lies. */
  readonly #restored = new Map<FolderChange, string>()
  #shown = PAGE_ROWS

  constructor(folder: string, asked: { path: string; deleted: boolean }, canChange: boolean) {
    super()
    this.#folder = folder
    this.#asked = asked
    this.#canChange = canChange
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
    return html`${problem(this.#action.error)}
      <p class="quiet">${t('Restoring replaces no file. If the name is taken, the file gets another one.')}</p>
      ${changes.length === 0 ? html`<p class="empty">${t('The saved versions have none.')}</p>` : nothing}
      <ul>
        ${changes.slice(0, this.#shown).map((change) => this.#row(change))}
      </ul>
      ${hasGaps ? html`<p class="watch">${t('This list may be incomplete.')}</p>` : nothing}
      ${hasMore ? html`<button ?disabled=${this.#action.isBusy} @click=${() => this.#action.run(more)}>${t('Show older ones')}</button>` : nothing}`
  }

  #row(change: FolderChange): TemplateResult {
    const { path, at, size } = change
    const restoredAs = this.#restored.get(change)
    const button = html`<button
      class="link"
      aria-label=${t('Restore {0} from {1}', path, date(at))}
      ?disabled=${this.#action.isBusy}
      @click=${() => this.#action.run(() => this.#restore(change))}
    >
      ${t('Restore')}
    </button>`
    const done = restoredAs && html`<span class="good" role="status">${t('It is now at {0}.', restoredAs)}</span>`
    return html`<li>
      ${path === this.#asked.path ? nothing : html`<bdi>${path}</bdi>`}
      <span class="quiet">${date(at)} · ${whatOf(change)} · ${bytes(size)}</span>
      ${done ?? (this.#canChange ? button : nothing)}
    </li>`
  }

  async #restore(change: FolderChange): Promise<void> {
    const asked = { subpath: change.path, at: change.version, beside: true }
    const { skipped, renamed } = await post<typeof restoreFolder>(this.#route('restore'), asked as never)
    if (skipped[0] !== undefined) throw new ApiError('E_FOLDER_PATH', sentence(skipped[0].reason))
    this.#restored.set(change, renamed?.[0] ?? change.path)
  }

  #ask(from: { at?: string }, signal?: AbortSignal): Promise<FolderChanges> {
    return get<typeof listFolderChanges>(this.#route('changes'), { ...this.#asked, ...from } as never, signal)
  }

  #route(end: string): never {
    return `/api/v1/folders/${encodeURIComponent(this.#folder)}/${end}` as never
  }
}

customElements.define('changes-dialog', ChangesDialog)
