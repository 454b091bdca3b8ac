import { html, LitElement, nothing, type PropertyValues, type TemplateResult } from 'lit'
import { addressOf } from '../../address.ts'
import type { listDirectory, statContent } from '../../../../../files/content/routes.ts'
import type { LsRow } from '../../../../../files/content/schemas.ts'
import { ApiError, get, list, queryOf, send } from '../../api.ts'
import { bytes } from '../../format.ts'
import { missing } from '../../room.ts'
import { t } from '../../words.ts'

/** The size limit of a text preview. */
const MAX_TEXT = 65_536

type Seen =
  | { kind: 'text'; text: string; isCut: boolean }
  | { kind: 'image' | 'audio' | 'video' | 'other' }
  | { kind: 'folder'; rows: LsRow[] }

/** What is behind a CID: text, a picture, sound, a film, or a folder to look into. */
class ContentView extends LitElement {
  static override properties = {
    cid: {},
    path: { state: true },
    seen: { state: true },
    error: { state: true },
  }
  declare cid: string
  /** The path below the CID. */
  declare path: readonly string[]
  declare seen: Seen | undefined
  declare error: ApiError | undefined

  constructor() {
    super()
    this.path = []
  }

  override createRenderRoot(): this {
    return this
  }

  override willUpdate(changed: PropertyValues<this>): void {
    if (changed.has('cid')) void this.#look([])
  }

  async #look(path: readonly string[]): Promise<void> {
    this.path = path
    this.seen = undefined
    this.error = undefined
    try {
      const seen = await look(this.#whole)
      if (this.path === path) this.seen = seen
    } catch (error) {
      if (this.path === path) this.error = error instanceof ApiError ? error : new ApiError('E_INTERNAL', String(error))
    }
  }

  get #whole(): string {
    return [this.cid, ...this.path].join('/')
  }

  override render(): TemplateResult {
    const up = html`<button class="link" @click=${() => this.#look(this.path.slice(0, -1))}>
      ${t('Back to the folder')}
    </button>`
    return html`${this.path.length === 0 ? nothing : html`<p>${this.path.join(' / ')} · ${up}</p>`}
    ${this.seen === undefined ? missing(this.error) : this.#shown(this.seen)}`
  }

  #shown(seen: Seen): TemplateResult {
    const address = addressOf(previewOf(this.#whole))
    if (seen.kind === 'folder') return this.#folder(seen.rows)
    if (seen.kind === 'text') {
      const more = seen.isCut ? html`<p class="quiet">${t('Only the beginning is shown.')}</p>` : nothing
      return html`<pre tabindex="0" dir="auto">${seen.text}</pre>
        ${more}`
    }
    if (seen.kind === 'image') return html`<img src=${address} alt=${t('Contents of this CID')} />`
    if (seen.kind === 'audio') return html`<audio src=${address} controls preload="metadata"></audio>`
    if (seen.kind === 'video') return html`<video src=${address} controls preload="metadata"></video>`
    return html`<p class="quiet">${t('A browser cannot show this kind of file.')}</p>`
  }

  #folder(rows: readonly LsRow[]): TemplateResult {
    if (rows.length === 0) return html`<p class="quiet">${t('An empty folder.')}</p>`
    return html`<ul class="folder">
      ${rows.map(
        ({ name, type, size }) =>
          html`<li>
            <button class="link" @click=${() => this.#look([...this.path, name])}>${name}</button>
            <span class="quiet">${type === 'file' ? bytes(size) : type}</span>
          </li>`,
      )}
    </ul>`
  }
}

const previewOf = (path: string): string => `/api/v1/page/preview${queryOf({ path })}`

async function look(path: string): Promise<Seen> {
  const { type, size } = await get<typeof statContent>('/api/v1/stat', { path })
  if (type === 'directory') return { kind: 'folder', rows: await list<typeof listDirectory>('/api/v1/ls', { path }) }
  const part = await send(previewOf(path), { headers: { range: `bytes=0-${MAX_TEXT - 1}` } })
  const [kind] = (part.headers.get('content-type') ?? '').split('/')
  if (kind === 'text') return { kind, text: await part.text(), isCut: size > MAX_TEXT }
  await part.body?.cancel()
  return { kind: kind === 'image' || kind === 'audio' || kind === 'video' ? kind : 'other' }
}

customElements.define('content-view', ContentView)
