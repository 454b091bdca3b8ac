import { html, type TemplateResult } from 'lit'
import { icon } from '../icons.ts'
import { Room } from '../room.ts'
import { phone } from './link.ts'
import type { OfflineFile } from './messages.ts'

/** A thumbnail needs its whole picture, so only those on the screen are made, one after the other. */
let turn: Promise<unknown> = Promise.resolve()

/** Another file needs another element. */
class PhoneThumbnail extends Room {
  file!: OfflineFile
  #url = ''
  #isSeen = false
  readonly #observer = new IntersectionObserver((changes) => {
    this.#isSeen = changes.at(-1)!.isIntersecting
    turn = turn.then(() => this.#load()).catch(() => undefined)
  })

  override firstUpdated(): void {
    this.#observer.observe(this)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#observer.disconnect()
    URL.revokeObjectURL(this.#url)
  }

  override render(): TemplateResult {
    return this.#url === '' ? html`${icon('image')}` : html`<img src=${this.#url} alt="" />`
  }

  async #load(): Promise<void> {
    if (!this.#isSeen || !this.isConnected || this.#url !== '') return
    const bytes = await phone.call('thumbnail', this.file)
    if (bytes === null || !this.isConnected) return
    this.#url = URL.createObjectURL(new Blob([bytes], { type: 'image/jpeg' }))
    this.requestUpdate()
  }
}

customElements.define('phone-thumbnail', PhoneThumbnail)
