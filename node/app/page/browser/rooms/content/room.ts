import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type { listPublic } from '../../../../../files/gateway/routes.ts'
import { list } from '../../api.ts'
import { present } from '../../dialog.ts'
import { count, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, problemOfPart, Room } from '../../room.ts'
import { filterFor } from './files.ts'
import './folders.ts'
import { listTop } from './listing.ts'
import './models.ts'
import { PinDialog } from './pin.ts'
import './place.ts'
import { ALL_PINS, placeOf, TOP } from './places.ts'
import './plans.ts'
import './shares.ts'
import { chosenIn, droppedIn, type Dropped } from './upload.ts'
import './uploads.ts'
import type { ContentUploads } from './uploads.ts'
import { t } from '../../words.ts'

const PAGE = 200
const MOST = 1000
const MAX_SITES = 50

/** The top of the file browser: this device's private folders, and the cell's pins. */
class ContentTop extends Room {
  withManaged = false
  #name = ''
  #limit = PAGE
  readonly #found: Live<Awaited<ReturnType<typeof listTop>>> = new Live(
    this,
    async (signal) => {
      const found = await listTop({ name: this.#name, limit: this.#limit, withManaged: this.withManaged }, signal)
      if (!found.isMeasured) this.#found.refresh()
      return found
    },
    { kept: () => (this.#name === '' ? `files ${this.withManaged}` : undefined), on: ['pin'], restMs: 1000 },
  )
  readonly #sites = new Live(this, (signal) => list<typeof listPublic>('/api/v1/gateway/pins', {}, signal), {
    on: ['pin'],
    restMs: 1000,
    everyMs: 15_000,
  })

  refresh(): void {
    this.#found.refresh()
  }

  override render(): TemplateResult {
    const { value, error } = this.#found
    return html`<p class="quiet">
        ${t('Pinned files are not encrypted. They stay in this cell until you share them.')}
      </p>
      ${this.#links()} ${value === undefined ? missing(error) : html`${problem(error)} ${this.#pins(value)}`}`
  }

  #links(): TemplateResult | typeof nothing {
    const sites = this.#sites.value?.slice(0, MAX_SITES) ?? []
    const more = (this.#sites.value?.length ?? 0) - sites.length
    if (sites.length === 0) return problemOfPart(this.#sites.error)
    return html`<p class="line sites">
      ${t('Public on the gateway:')}
      ${sites.map(({ cid, name, url }) => html`<a href=${url} target="_blank" rel="noreferrer">${name || shortCid(cid)}</a>`)}
      ${more > 0 ? t('{0} more', count(more)) : nothing}
    </p>`
  }

  #pins({ entries, isAll, managed }: Awaited<ReturnType<typeof listTop>>): TemplateResult {
    const change = (name: string, limit: number) => {
      this.#name = name
      this.#limit = Math.min(MOST, limit)
      this.refresh()
    }
    const hasMore = !isAll && this.#limit < MOST
    const none = this.#name === '' ? t('No files are pinned yet.') : t('No pin has a name that begins like this.')
    return html`${filterFor(isAll ? entries.length : Infinity, this.#name, (name) => change(name, PAGE))}
    ${
      entries.length === 0 && !hasMore
        ? html`<p class="empty">${none} ${this.canChange ? t('Drop files or folders here to pin them.') : nothing}</p>`
        : html`<file-list
            .entries=${entries}
            .hasMore=${hasMore}
            @more=${() => change(this.#name, this.#limit * 2)}
          ></file-list>`
    }
    ${isAll || hasMore ? nothing : html`<p class="quiet">${t('These are the first {0}. Search to see others.', count(entries.length))}</p>`}
    ${managed === 0 ? nothing : html`<p class="quiet"><a href=${ALL_PINS}>${t('Also show the pins that Kairos manages, such as glyphs ({0})', count(managed))}</a></p>`}
    ${this.withManaged ? html`<p class="quiet"><a href=${TOP}>${t('Show only files')}</a></p>` : nothing}`
  }
}

/** A file browser for pins and private folders. Files that are dropped on its top are added and pinned. */
export default class ContentRoom extends Room {
  #isOver = false

  override render(): TemplateResult {
    const place = placeOf(this.subpath)
    const inside = html`<content-place .place=${place} .canChange=${this.canChange}></content-place>`
    // The top stays on the page, because it holds the uploads that are under way.
    return html`<div @copies=${this.#showCopies}>
      ${place === undefined ? nothing : keyed(this.subpath, inside)} ${this.#top(place === undefined)}
    </div>`
  }

  #top(isShown: boolean): TemplateResult {
    const withManaged = TOP + this.subpath === ALL_PINS
    const { canChange } = this
    const pins = html`<content-top .withManaged=${withManaged} .canChange=${canChange}></content-top>`
    return html`<div
      class="drop ${this.#isOver ? 'over' : ''}"
      ?hidden=${!isShown}
      @dragover=${this.#over}
      @dragleave=${this.#leave}
      @drop=${this.#drop}
    >
      <h1>${t('Content')}</h1>
      ${isShown ? html`<synced-folders .canChange=${canChange}></synced-folders>` : nothing}
      <section>
        <header class="head">
          <h2>${t('Pinned files')}</h2>
          ${canChange ? this.#adding() : nothing}
        </header>
        <content-uploads></content-uploads>
        ${isShown ? keyed(withManaged, pins) : nothing}
      </section>
      ${isShown ? html`<section><shares-part .canChange=${canChange}></shares-part></section>` : nothing}
      ${isShown ? html`<kairos-models .canChange=${canChange}></kairos-models> <learning-plans></learning-plans>` : nothing}
    </div>`
  }

  #adding(): TemplateResult {
    return html`<div class="actions">
      <label class="button">${t('Add files')} <input type="file" multiple @change=${this.#choose} /></label>
      <label class="button"
        >${t('Upload a folder')} <input type="file" webkitdirectory @change=${this.#choose}
      /></label>
    </div>`
  }

  #showCopies({ detail }: CustomEvent<string>): void {
    void present(new PinDialog(detail, this.canChange), () => this.querySelector<ContentTop>('content-top')?.refresh())
  }

  #over(event: DragEvent): void {
    if (!this.canChange || event.dataTransfer?.types.includes('Files') !== true) return
    event.preventDefault()
    this.#isOver = true
    this.requestUpdate()
  }

  #leave(): void {
    this.#isOver = false
    this.requestUpdate()
  }

  #drop(event: DragEvent): void {
    event.preventDefault()
    this.#leave()
    if (this.canChange && event.dataTransfer !== null) void droppedIn(event.dataTransfer).then((all) => this.#add(all))
  }

  #choose(event: Event): void {
    const input = event.target as HTMLInputElement
    this.#add(chosenIn([...(input.files ?? [])]))
    input.value = ''
  }

  #add(dropped: readonly Dropped[]): void {
    void this.querySelector<ContentUploads>('content-uploads')!.add(dropped)
  }
}

customElements.define('content-top', ContentTop)
customElements.define('content-room', ContentRoom)
