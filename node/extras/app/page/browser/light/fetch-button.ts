import { html, nothing, type TemplateResult } from 'lit'
import { Action } from '../action.ts'
import { save } from '../save.ts'
import { t } from '../words.ts'
import { PageElement } from '../element.ts'
import { light } from './link.ts'

/** Gets a file without the node that serves the page, where this browser is a node itself. */
class LightFetch extends PageElement {
  static override properties = { path: {}, name: {} }
  /** `CID[/path/in/it]` */
  declare path: string
  /** The name to save the file under. The default is the end of its path. */
  declare name: string | undefined
  readonly #doing = new Action(this)

  override render(): TemplateResult | typeof nothing {
    if (!light.state?.name) return nothing
    const download = () => saveFile(this.path, this.name)
    return html`${this.#doing.button(t('Download through this browser'), download)} ${this.#doing.result}`
  }
}

/**
 * Gets a file from the mesh and hands it to the browser.
 *
 * @param name - the file's name; the default is the end of its path
 * @throws {ApiError} why nobody sent it
 */
export async function saveFile(path: string, name = ''): Promise<void> {
  const file = (await light.ask({ do: 'fetch', path })) as Blob
  save(name || (path.split('/').findLast((part) => part.trim() !== '') ?? 'file'), file)
}

customElements.define('light-fetch', LightFetch)
