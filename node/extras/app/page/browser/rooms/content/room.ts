import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type { listPublic } from '../../../../../files/gateway/routes.ts'
import { Action } from '../../action.ts'
import { ApiError, list } from '../../api.ts'
import { present } from '../../dialog.ts'
import { count, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, problemOfPart, Room } from '../../room.ts'
import { addButtons, Drops, PINS, type Adding } from './drop.ts'
import { filterFor } from './files.ts'
import './folders.ts'
import type { Entry } from './listing.ts'
import './models.ts'
import { PinDialog } from './pin.ts'
import './place.ts'
import { ALL_PINS, hrefOf, placeOf, TOP } from './places.ts'
import './plans.ts'
import './received.ts'
import { remove } from './removal.ts'
import { may, mayPin, readSelf } from '../../rights.ts'
import './shares.ts'
import { listTop } from './top.ts'
import './uploads.ts'
import type { ContentUploads } from './uploads.ts'
import './usage.ts'
import { t } from '../../words.ts'

const PAGE = 200
const MOST = 1000
const MAX_SITES = 50

/** The cell's pins. */
class ContentTop extends Room {
  static override properties = { ...Room.properties, canRemove: { attribute: false } }
  declare canRemove: boolean
  withManaged = false
  #name: string | undefined
  #limit = PAGE
  readonly #found: Live<Awaited<ReturnType<typeof listTop>>> = new Live(
    this,
    async (signal) => {
      const found = await listTop({ name: this.#name ?? '', limit: this.#limit, withManaged: this.withManaged }, signal)
      if (!found.isMeasured) this.#found.refresh()
      return found
    },
    { kept: () => (this.#name ? undefined : `names ${this.withManaged}`), on: ['pin', 'name'], restMs: 1000 },
  )
  readonly #sites = new Live(this, (signal) => list<typeof listPublic>('/api/v1/gateway/pins', {}, signal), {
    on: ['pin'],
    restMs: 1000,
    everyMs: 15_000,
  })

  override render(): TemplateResult {
    const { value, error } = this.#found
    return html`<p class="quiet">
        ${t('Pinned files are not encrypted. They stay in this cell until you share them.')}
      </p>
      ${this.#links()} ${this.#filter()}
      ${value === undefined ? missing(error) : html`${problem(error)} ${this.#pins(value)}`}`
  }

  /** It stays when a search fails, so that the search can be taken back. */
  #filter(): TemplateResult | typeof nothing {
    const { entries = [], isAll = true } = this.#found.value ?? {}
    return filterFor(isAll ? entries.length : Infinity, this.#name, (name) => this.#ask(name, PAGE))
  }

  #ask(name: string | undefined, limit: number): void {
    const isOther = name !== this.#name
    this.#name = name
    this.#limit = Math.min(MOST, limit)
    if (isOther) this.#found.change()
    else this.#found.refresh()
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
    const hasMore = !isAll && this.#limit < MOST
    const none = this.#name ? t('No name contains this.') : t('No files are pinned yet.')
    return html`${
      entries.length === 0 && !hasMore
        ? html`<p class="empty">
            ${none} ${this.canChange && !this.#name ? t('Drop files or folders here to pin them.') : nothing}
          </p>`
        : html`<file-list
            .entries=${entries}
            .canRemove=${this.canRemove}
            .hasMore=${hasMore}
            @more=${() => this.#ask(this.#name, this.#limit * 2)}
          ></file-list>`
    }
    ${isAll || hasMore ? nothing : html`<p class="quiet">${t('These are the first {0}. Search to see others.', count(entries.length))}</p>`}
    ${managed === 0 ? nothing : html`<p class="quiet"><a href=${ALL_PINS}>${t('Also show the pins that Kairos manages, such as glyphs ({0})', count(managed))}</a></p>`}
    ${this.withManaged ? html`<p class="quiet"><a href=${TOP}>${t('Show only files')}</a></p>` : nothing}`
  }
}

/** A file browser for pins and private folders. Its parts send `add`, `remove` and `copies`, and may vanish meanwhile. */
export default class ContentRoom extends Room {
  readonly #self = readSelf(this)
  readonly #drops = new Drops(this, (adding) => this.#add(adding))
  readonly #adding = new Action(this)
  readonly #removing = new Action(this)
  readonly #opened = new Set<string>()

  override render(): TemplateResult {
    const place = placeOf(this.subpath)
    const inside = html`<content-place .place=${place} .canChange=${this.canChange}></content-place>`
    return html`<div
        class="drop"
        @copies=${({ detail }: CustomEvent<Entry>) => present(new PinDialog(detail.place, this.canChange))}
        @remove=${({ detail }: CustomEvent<Entry>) => remove(this.#removing, detail)}
        @add=${({ detail }: CustomEvent<Adding>) => this.#add(detail)}
      >
        ${place === undefined ? this.#top() : keyed(hrefOf(place), inside)}
      </div>
      <div class="results">
        ${[this.#adding, this.#removing].map((action) => this.#result(action))}
        <content-uploads></content-uploads>
      </div>
      ${this.canChange ? this.#drops.hint : nothing}`
  }

  #result(action: Action): TemplateResult | typeof nothing {
    if (action.isBusy) return html`<p class="upload" aria-busy="true">${action.name} ${t('Under way…')}</p>`
    if (action.result === nothing) return nothing
    return html`<div class="upload head">
      ${action.result} <button class="link" @click=${() => action.clear()}>${t('Dismiss')}</button>
    </div>`
  }

  #top(): TemplateResult {
    const withManaged = TOP + this.subpath === ALL_PINS
    const { canChange } = this
    const self = this.#self.value
    const canPin = canChange && mayPin(self)
    const pins = html`<content-top
      .withManaged=${withManaged}
      .canChange=${canPin}
      .canRemove=${canChange && may(self, 'pin.write')}
    ></content-top>`
    const canSync = canChange && may(self, 'folder.sync')
    const leaving = html`<share-list .canChange=${canChange && may(self, 'share.write')}></share-list>`
    const shares = html`<received-shares .canChange=${canSync}></received-shares>
      ${this.#part(t('What leaves this cell'), leaving)}`
    return html`<div data-drop=${PINS}>
      <h1>${t('Content')}</h1>
      <synced-folders .canChange=${canSync}></synced-folders>
      <section>
        <header class="head">
          <h2>${t('Pinned files')}</h2>
          ${canPin ? html`<div class="actions">${addButtons(undefined)}</div>` : nothing}
        </header>
        ${keyed(withManaged, pins)}
      </section>
      ${may(self, 'share.read') ? shares : nothing}
      ${may(self, 'pin.read') ? this.#part(t('What fills this node’s store'), html`<store-usage></store-usage>`) : nothing}
      <kairos-models .canChange=${canChange}></kairos-models> <learning-plans></learning-plans>
    </div>`
  }

  /** The node reads all its pins for such a part, so it is asked only while the part is open. */
  #part(title: string, content: TemplateResult): TemplateResult {
    const toggle = ({ target }: Event): void => {
      if ((target as HTMLDetailsElement).open) this.#opened.add(title)
      else this.#opened.delete(title)
      this.requestUpdate()
    }
    return html`<section>
      <details ?open=${this.#opened.has(title)} @toggle=${toggle}>
        <summary>${title}</summary>
        ${this.#opened.has(title) ? content : nothing}
      </details>
    </section>`
  }

  #add(adding: Adding): void {
    const uploads = this.querySelector<ContentUploads>('content-uploads')!
    const begin = async (): Promise<void> => {
      const dropped = await adding.dropped
      if (!this.canChange) throw new ApiError('E_FORBIDDEN', t('This page is read-only.'))
      void uploads.add(dropped, adding)
    }
    // A second drop must not be ignored while a large directory is still being listed.
    void (this.#adding.isBusy ? new Action(this) : this.#adding).run(begin, { name: t('Add files') })
  }
}

customElements.define('content-top', ContentTop)
customElements.define('content-room', ContentRoom)
