import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type { Settlement, settleConflict } from '../../../../../files/folders/device/routes.ts'
import { ApiError, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing } from '../../room.ts'
import { t } from '../../words.ts'
import { factsOf } from './files.ts'
import { folderPath, isDirectory, open, type Opened } from './listing.ts'
import './view.ts'

/** Takes apart a path such as `a/report.conflict-laptop-1a2b3c4d.txt`. */
export function conflictIn(path: string): { original: string; device: string } {
  const [, stem = path, device = '', ending = ''] =
    /^(.*)\.conflict-([\w-]+)-[0-9a-f]{8}(?:-\d+)?(\.[^./]*)?$/s.exec(path) ?? []
  return { original: stem + ending, device }
}

/** Shows a file beside its conflict copy, and keeps one of them or both. They change only after a refusal has said so. */
export class ConflictDialog extends Dialog {
  readonly #folder: string
  readonly #copy: string
  readonly #settling = new Action(this)
  readonly #files = new Live(this, async (signal) => {
    const entryAt = (path: string) => open({ source: 'folder', root: this.#folder, path: path.split('/') }, signal)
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
    if (this.#files.error?.code === 'E_FOLDER_UNKNOWN')
      return html`<p role="status">${t('This conflict no longer exists.')}</p>`
    if (this.#files.value === undefined) return html`${missing(this.#files.error)}`
    const [original, copy] = this.#files.value
    const { device } = conflictIn(this.#copy)
    const isReplaceable = original === undefined || !isDirectory(original.self)
    return html`<p>
        ${t('Two devices changed this file at the same time. The version that you do not keep is deleted on all devices.')}
      </p>
      <div class="versions">
        ${this.#version(t('The current file'), original, original && this.#button('original', t('Keep the current file')))}
        ${this.#version(t('The version from {0}', device), copy, isReplaceable ? this.#button('copy', t('Keep the version from {0}', device)) : nothing)}
      </div>
      ${this.#settling.result}
      <p>${this.#button('both', t('Keep both'))}</p>`
  }

  #version(title: string, file: Opened | undefined, button: unknown): TemplateResult {
    const entry = file?.self
    return html`<section>
      <h3>${title}</h3>
      <p class="quiet">${entry === undefined ? t('It has been deleted or renamed.') : factsOf(entry)}</p>
      <div>
        ${entry === undefined || isDirectory(entry) ? nothing : keyed(file!.stamp, html`<content-view .entry=${entry}></content-view>`)}
      </div>
      ${button}
    </section>`
  }

  #button(keep: Settlement, label: string): TemplateResult {
    const seen = this.#files.value!.flatMap((file) => file?.stamp ?? [])
    const settle = async () => {
      const params = { path: this.#copy, keep, seen } as never
      const { copy } = await post<typeof settleConflict>(folderPath(this.#folder, 'settle'), params).catch((error) => {
        this.#files.refresh()
        throw error
      })
      this.close()
      return copy
    }
    const done = (copy: string | null) =>
      keep === 'both' ? t('The other version is now called {0}.', copy) : t('The conflict is settled.')
    return this.#settling.button(label, settle, { done, class: keep === 'both' ? 'main' : '' })
  }
}

customElements.define('conflict-dialog', ConflictDialog)
