import { html, nothing, type TemplateResult } from 'lit'
import type { Settlement, settleConflict } from '../../../../../files/folders/device/routes.ts'
import { ApiError, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem } from '../../room.ts'
import { t } from '../../words.ts'
import { factsOf } from './files.ts'
import { isDirectory, open, type Entry } from './listing.ts'
import './view.ts'

/** Takes apart a path such as `a/report.conflict-laptop-1a2b3c4d.txt`. */
export function conflictIn(path: string): { original: string; device: string } {
  const [, stem = path, device = '', ending = ''] =
    /^(.*)\.conflict-([\w-]+)-[0-9a-f]{8}(?:-\d+)?(\.[^./]*)?$/s.exec(path) ?? []
  return { original: stem + ending, device }
}

/** Shows a file beside its conflict copy, and keeps one of them or both. */
export class ConflictDialog extends Dialog {
  readonly #folder: string
  readonly #copy: string
  readonly #settling = new Action(this)
  readonly #files = new Live(this, async (signal) => {
    const entryAt = async (path: string) =>
      (await open({ source: 'folder', root: this.#folder, path: path.split('/') }, signal)).self
    const original = entryAt(conflictIn(this.#copy).original).catch((error: unknown) => {
      if (error instanceof ApiError && error.code === 'E_FOLDER_UNKNOWN') return undefined
      throw error
    })
    return Promise.all([original, entryAt(this.#copy)])
  })

  constructor(folder: string, copy: string) {
    super()
    this.#folder = folder
    this.#copy = copy
  }

  heading = (): string => t('Two versions of {0}', conflictIn(this.#copy).original)

  content(): TemplateResult {
    if (this.#files.value === undefined) return html`${missing(this.#files.error)}`
    const [original, copy] = this.#files.value
    const { device } = conflictIn(this.#copy)
    const isReplaceable = original === undefined || !isDirectory(original)
    return html`<p>
        ${t('Two devices changed this file at the same time. The version that you do not keep is deleted on all devices.')}
      </p>
      <div class="versions">
        ${this.#version(t('The current file'), original, original && this.#button('original', t('Keep the current file')))}
        ${this.#version(t('The version from {0}', device), copy, isReplaceable ? this.#button('copy', t('Keep the version from {0}', device)) : nothing)}
      </div>
      ${problem(this.#settling.error)}
      <p>${this.#button('both', t('Keep both'))}</p>`
  }

  #version(title: string, entry: Entry | undefined, button: unknown): TemplateResult {
    return html`<section>
      <h3>${title}</h3>
      <p class="quiet">${entry === undefined ? t('It has been deleted or renamed.') : factsOf(entry)}</p>
      <div>
        ${entry === undefined || isDirectory(entry) ? nothing : html`<content-view .entry=${entry}></content-view>`}
      </div>
      ${button}
    </section>`
  }

  #button(keep: Settlement, label: string): TemplateResult {
    const settle = async () => {
      const path = `/api/v1/folders/${encodeURIComponent(this.#folder)}/settle`
      await post<typeof settleConflict>(path as never, { path: this.#copy, keep } as never)
      this.close()
    }
    return html`<button
      class=${keep === 'both' ? 'main' : ''}
      ?disabled=${this.#settling.isBusy}
      @click=${() => this.#settling.run(settle)}
    >
      ${label}
    </button>`
  }
}

customElements.define('conflict-dialog', ConflictDialog)
