import { html, nothing, type TemplateResult } from 'lit'
import { Live } from '../../live.ts'
import { missing, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { previewOf, type Entry } from './listing.ts'

/** Shows one file as text, a picture, sound or a film. Another file needs another element. */
class ContentView extends Room {
  entry!: Entry
  readonly #preview = new Live(this, (signal) => previewOf(this.entry, signal))
  #hasFailed = false

  override render(): TemplateResult {
    const seen = this.#preview.value
    if (seen === undefined) return html`${missing(this.#preview.error)}`
    if (seen.kind === 'other' || this.#hasFailed)
      return html`<p class="empty">${t('This page cannot show this kind of file. Download it to open it.')}</p>`
    if (seen.kind === 'text') {
      if (seen.text === '') return html`<p class="empty">${t('The file is empty.')}</p>`
      return html`<pre tabindex="0" dir="auto">${seen.text}</pre>
        ${seen.isCut ? html`<p class="quiet">${t('Only the beginning is shown.')}</p>` : nothing}`
    }
    const { kind, url } = seen
    if (kind === 'pdf')
      return html`<p class="empty">
        <a href=${url} download=${this.entry.name}>${t('Save the PDF, and open it from the downloads')}</a>
      </p>`
    if (kind === 'image') return html`<img src=${url} alt=${this.entry.name} @error=${this.#fail} />`
    if (kind === 'audio') return html`<audio src=${url} controls preload="metadata" @error=${this.#fail}></audio>`
    return html`<video src=${url} controls preload="metadata" @error=${this.#fail}></video>`
  }

  #fail(): void {
    this.#hasFailed = true
    this.requestUpdate()
  }
}

customElements.define('content-view', ContentView)
