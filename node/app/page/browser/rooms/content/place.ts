import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import { revealButton } from '../../desktop.ts'
import { present } from '../../dialog.ts'
import { count, shortCid } from '../../format.ts'
import { icon } from '../../icons.ts'
import '../../light/fetch-button.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { factsOf, filterFor } from './files.ts'
import { downloadOf, isData, isDirectory, open, pinAt, type Opened } from './listing.ts'
import { cidPathOf, glyphHref, hrefOf, TOP, type Place } from './places.ts'
import './view.ts'

const FOLDER_EVERY_MS = 5000

/** One file or directory, with the way to it. Another place needs another element. */
class ContentPlace extends Room {
  place!: Place
  #filter = ''
  #isCopied = false
  #again: number | undefined
  readonly #doing = new Action(this)
  /** The pin is known even while no node has its content. */
  readonly #pin = new Live(
    this,
    async (signal) => (this.place.source === 'pin' ? pinAt(this.place, signal) : undefined),
    {
      on: ['pin'],
      restMs: 1000,
    },
  )
  readonly #opened: Live<Opened> = new Live(this, async (signal) => {
    clearTimeout(this.#again)
    let isMeasured = true
    try {
      const opened = await open(this.place, signal)
      isMeasured = opened.isMeasured
      return opened
    } finally {
      // The files of a private folder change without an event.
      if (!isMeasured || this.place.source === 'folder')
        this.#again = window.setTimeout(() => this.#opened.refresh(), isMeasured ? FOLDER_EVERY_MS : 1000)
    }
  })

  override render(): TemplateResult {
    const { source, root, path } = this.place
    const { value: opened, error } = this.#opened
    const rootName =
      source === 'folder' || root.startsWith('@')
        ? root
        : this.#pin.value?.name || this.#pin.value?.fileName || shortCid(root)
    const names = [rootName, ...path]
    return html`<nav class="crumbs" aria-label=${t('Path')}>
        <a href=${TOP}>${t('Content')}</a>
        ${names.slice(0, -1).map((name, at) => html`<a href=${hrefOf({ source, root, path: path.slice(0, at) })}><bdi>${name}</bdi></a>`)}
      </nav>
      <header class="head">
        <div class="named">
          ${opened && icon(opened.self.kind)}
          <div>
            <h1><bdi>${names.at(-1)}</bdi></h1>
            <p class="quiet">${opened && factsOf(opened.self)}</p>
          </div>
        </div>
        ${this.#actions(opened)}
      </header>
      ${problem(this.#doing.error)}
      ${source === 'folder' && path.length === 0 ? html`<synced-folders .only=${root} .canChange=${this.canChange}></synced-folders>` : nothing}
      ${opened === undefined ? missing(error) : html`${problem(error)} ${this.#inside(opened)} ${this.#addresses(opened)}`}`
  }

  #actions(opened: Opened | undefined): TemplateResult {
    const pin = this.#pin.value
    const isReadable = opened !== undefined && (this.place.source === 'pin' || this.canChange)
    const download = isReadable && opened.self.kind !== 'link' ? downloadOf(opened.self) : undefined
    const copies = () => this.dispatchEvent(new CustomEvent('copies', { detail: pin!.cid, bubbles: true }))
    return html`<div class="actions">
      ${download && html`<a class="button main" href=${download.href} download=${download.name}>${t('Download')}</a>`}
      ${'clipboard' in navigator ? html`<button @click=${this.#copy}>${this.#isCopied ? t('Copied') : t('Copy the link')}</button>` : nothing}
      ${opened !== undefined && this.place.source === 'folder' ? this.#changesButton(isDirectory(opened.self)) : nothing}
      ${opened !== undefined && this.place.source === 'folder' && this.canChange ? this.#linksButton(isDirectory(opened.self)) : nothing}
      ${opened?.location === undefined ? nothing : revealButton(opened.location, this.#doing)}
      ${pin !== undefined && this.place.path.length === 0 ? html`<button @click=${copies}>${t('Copies and settings')}</button>` : nothing}
      ${
        this.place.source === 'pin' && (opened === undefined || !isDirectory(opened.self))
          ? html`<light-fetch
              .path=${cidPathOf(this.place)}
              .name=${this.place.path.at(-1) ?? (pin?.name || pin?.fileName)}
            ></light-fetch>`
          : nothing
      }
    </div>`
  }

  #changesButton(deleted: boolean): TemplateResult {
    const show = async (): Promise<void> => {
      const { ChangesDialog } = await import('./changes.ts')
      const asked = { path: this.place.path.join('/'), deleted }
      await present(new ChangesDialog(this.place.root, asked, this.canChange), () => this.#opened.refresh())
    }
    return html`<button @click=${() => this.#doing.run(show)}>
      ${deleted ? t('Deleted files') : t('Earlier versions')}
    </button>`
  }

  #linksButton(isList: boolean): TemplateResult {
    const show = async (): Promise<void> => {
      const { LinksDialog } = await import('./links.ts')
      await present(new LinksDialog(this.place.root, isList ? undefined : this.place.path.join('/')))
    }
    return html`<button @click=${() => this.#doing.run(show)}>
      ${isList ? t('Links to files') : t('Send to somebody…')}
    </button>`
  }

  #inside({ self, entries, isAll }: Opened): unknown {
    if (self.kind === 'link') return html`<p class="empty">${t('This is a symbolic link.')}</p>`
    if (self.kind === 'glyph')
      return html`<p class="empty"><a href=${glyphHref(self.name)}>${t('Practise with this glyph')}</a></p>`
    if (isData(self))
      return html`<p class="empty">${t('This is structured data, and not a file. Its download is a CAR archive.')}</p>`
    if (!isDirectory(self)) {
      if (self.place.source === 'folder' && !this.canChange)
        return html`<p class="empty">${t('A read-only page does not open the files of private folders.')}</p>`
      return keyed(`${self.size} ${self.time}`, html`<content-view .entry=${self}></content-view>`)
    }
    if (entries.length === 0) return html`<p class="empty">${t('An empty folder.')}</p>`
    const filter = (text: string) => {
      this.#filter = text.toLowerCase()
      this.requestUpdate()
    }
    const shown = entries.filter(({ name }) => name.toLowerCase().includes(this.#filter))
    return html`${filterFor(entries.length, this.#filter, filter)}
      <file-list .entries=${shown} .canChange=${this.canChange}></file-list>
      ${isAll ? nothing : html`<p class="quiet">${t('These are the first {0}. Search to see others.', count(entries.length))}</p>`}`
  }

  #addresses({ self, location }: Opened): TemplateResult {
    const [title, address] = location === undefined ? ['CID', self.cid] : [t('On the node’s machine'), location]
    return html`<p class="quiet address">${title}: <code>${address}</code></p>`
  }

  #copy(): Promise<boolean> {
    return this.#doing.run(async () => {
      await navigator.clipboard.writeText(location.href)
      this.#isCopied = true
    })
  }
}

customElements.define('content-place', ContentPlace)
