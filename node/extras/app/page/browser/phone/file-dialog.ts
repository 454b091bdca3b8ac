import { html, nothing, type TemplateResult } from 'lit'
import { nameOf } from '../../../../files/folders/sync/tree.ts'
import { textIn } from '../../../../../base/text/decode.ts'
import { Dialog, present } from '../dialog.ts'
import { bytes, date } from '../format.ts'
import { icon } from '../icons.ts'
import { Action } from '../action.ts'
import { problem } from '../room.ts'
import { save } from '../save.ts'
import { t } from '../words.ts'
import { askToPersist } from './door.ts'
import { phone } from './link.ts'
import type { OfflineFile } from './messages.ts'
import { previewTypeOf } from './preview.ts'

/** A larger file is fetched only when the person asks for it, because mobile data costs money. */
export const AT_ONCE_BYTES = 16_000_000
const TEXT_BYTES = 65_536
const SWIPE_PIXELS = 60

/** One file: its preview, and what can be done with it. */
export class FileDialog extends Dialog {
  file!: OfflineFile
  /** The pictures of the list from which the file was opened. */
  pictures: OfflineFile[] = []
  readonly #doing = new Action(this)
  #preview: TemplateResult | undefined
  #url = ''

  constructor() {
    super()
    phone.shownBy(this)
    let from: Touch | undefined
    this.addEventListener('keydown', ({ key }) => this.#go({ ArrowLeft: -1, ArrowRight: 1 }[key] ?? 0))
    this.addEventListener('touchstart', ({ touches }) => (from = touches.length === 1 ? touches[0] : undefined))
    this.addEventListener('touchend', ({ changedTouches }) => {
      // A finger on an enlarged picture moves the view.
      if (from === undefined || (visualViewport?.scale ?? 1) > 1) return
      const [across, down] = [from.clientX - changedTouches[0]!.clientX, from.clientY - changedTouches[0]!.clientY]
      if (Math.abs(across) > Math.max(SWIPE_PIXELS, Math.abs(down))) this.#go(Math.sign(across))
    })
  }

  heading(): string {
    return nameOf(this.file.path)
  }

  override firstUpdated(): void {
    const isAtHand = this.#kept?.entry.hash === this.file.entry.hash || this.file.entry.size <= AT_ONCE_BYTES
    if (isAtHand && this.#type !== undefined) void this.#doing.run(() => this.#show())
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    URL.revokeObjectURL(this.#url)
  }

  content(): TemplateResult {
    const { size, mtimeMs, hash } = this.file.entry
    const share = phone.state?.fetching[hash]
    const button = (text: unknown, work: () => Promise<unknown>, kind = '') =>
      html`<button class=${kind} ?disabled=${this.#doing.isBusy} @click=${() => this.#doing.run(work)}>${text}</button>`
    const step = (text: string, by: number) =>
      html`<button ?disabled=${this.#beside(by) === undefined} @click=${() => this.#go(by)}>${text}</button>`
    return html`<p class="quiet">${bytes(size)} · ${date(mtimeMs)}</p>
      ${this.#preview ?? nothing}
      ${(this.#beside(-1) ?? this.#beside(1)) ? html`<div class="actions">${step(t('Previous picture'), -1)} ${step(t('Next picture'), 1)}</div>` : nothing}
      ${
        share === undefined
          ? nothing
          : html`<div class="line">
              <progress aria-label=${t('Fetching…')} value=${share}></progress>
              <button @click=${() => phone.call('stopFetching', hash)}>${t('Stop fetching')}</button>
            </div>`
      }
      ${problem(this.#doing.error)}
      <div class="actions">
        ${button(html`${icon('download')} ${t('Download')}`, () => this.#save(), 'main')}
        ${this.#type !== undefined && this.#preview === undefined ? button(t('Preview'), () => this.#show()) : nothing}
        ${this.#kept === undefined ? button(t('Keep offline'), () => this.#keep()) : button(t('Delete offline copy'), () => phone.call('release', this.file))}
      </div>`
  }

  #beside(by: number): OfflineFile | undefined {
    const at = this.pictures.findIndex(({ folder, path }) => folder === this.file.folder && path === this.file.path)
    return at < 0 || by === 0 ? undefined : this.pictures[at + by]
  }

  #go(by: number): void {
    const file = this.#beside(by)
    if (file === undefined) return
    this.close()
    void present(Object.assign(new FileDialog(), { file, pictures: this.pictures }))
  }

  get #type(): string | undefined {
    return previewTypeOf(this.heading())
  }

  get #kept(): OfflineFile | undefined {
    return phone.state?.kept.find(({ folder, path }) => folder === this.file.folder && path === this.file.path)
  }

  async #content(type: string): Promise<Blob> {
    const content = await phone.call('fetch', this.file)
    return content.slice(0, content.size, type)
  }

  async #save(): Promise<void> {
    save(this.heading(), await this.#content('application/octet-stream'))
  }

  #keep(): Promise<void> {
    askToPersist()
    return phone.call('keep', this.file)
  }

  async #show(): Promise<void> {
    const content = await this.#content(this.#type!)
    const [kind] = content.type.split('/')
    if (kind === 'text') {
      const isCut = content.size > TEXT_BYTES
      const text = textIn(new Uint8Array(await content.slice(0, TEXT_BYTES).arrayBuffer()), isCut)
      if (text === undefined) return this.#fail()
      this.#preview = html`<pre tabindex="0" dir="auto">${text}</pre>
        ${isCut ? html`<p class="quiet">${t('Only the beginning is shown.')}</p>` : nothing}`
      return
    }
    if (!this.isConnected) return
    const url = (this.#url = URL.createObjectURL(content))
    if (kind === 'image') this.#preview = html`<img src=${url} alt=${this.heading()} @error=${this.#fail} />`
    else if (kind === 'audio') this.#preview = html`<audio src=${url} controls @error=${this.#fail}></audio>`
    else this.#preview = html`<video src=${url} controls playsinline @error=${this.#fail}></video>`
  }

  #fail(): void {
    this.#preview = html`<p class="empty">${t('A browser cannot show this kind of file.')}</p>`
    this.requestUpdate()
  }
}

customElements.define('phone-file', FileDialog)
