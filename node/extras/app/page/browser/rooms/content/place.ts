import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type { FolderRow, listFolders } from '../../../../../files/folders/device/routes.ts'
import type { showGatewayUrl } from '../../../../../files/gateway/routes.ts'
import { get } from '../../api.ts'
import { revealButton } from '../../desktop.ts'
import { present } from '../../dialog.ts'
import { count, shortCid } from '../../format.ts'
import { icon } from '../../icons.ts'
import '../../light/fetch-button.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { addButtons } from './drop.ts'
import { factsOf, filterFor, readersText } from './files.ts'
import { downloadOf, isData, isDirectory, nameAt, open, pinAt, type Entry, type Opened } from './listing.ts'
import { matches } from './names.ts'
import { cidPathOf, glyphHref, hrefOf, TOP, type Place } from './places.ts'
import { isOwned, keepersOf } from './removal.ts'
import { may, readSelf } from '../../rights.ts'
import { entriesOfPin } from './top.ts'
import './view.ts'

const FOLDER_EVERY_MS = 5000

const isLocal = (url: string): boolean => /(^|\.)localhost$|^127\.|^\[::1]$/.test(new URL(url).hostname)

/** One file or directory, with the way to it. Another place needs another element. */
class ContentPlace extends Room {
  place!: Place
  #filter: string | undefined
  #again: number | undefined
  readonly #doing = new Action(this)
  readonly #self = readSelf(this)
  readonly #root = new Live(this, (signal) => rootOf(this.place, signal), { on: ['pin', 'folder'], restMs: 1000 })
  readonly #opened: Live<Opened> = new Live(
    this,
    async (signal) => {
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
    },
    { on: ['name'] },
  )

  get #canWrite(): boolean {
    const folder = this.#root.value?.folder
    return this.canChange && folder !== undefined && folder.role !== 'reader'
  }

  override render(): TemplateResult {
    const { source, root, path } = this.place
    const { error } = this.#opened
    const opened = error?.code === 'E_FOLDER_UNKNOWN' ? undefined : this.#opened.value
    const pin = this.#root.value?.pin
    const pinName = nameAt(this.place, pin) ?? (path.length === 0 ? opened?.self.name : undefined) ?? root
    const rootName = source === 'folder' || root.startsWith('@') ? root : pinName === root ? shortCid(root) : pinName
    const names = [rootName, ...path]
    const above = (length: number) => hrefOf({ ...this.place, path: path.slice(0, length) })
    const directory = above(opened === undefined || isDirectory(opened.self) ? path.length : -1)
    // A pinned directory cannot take files, so a drop there is doubtful.
    return html`<div data-drop=${source === 'folder' ? directory : ''}>
      <nav class="crumbs" aria-label=${t('Path')}>
        <a href=${TOP}>${t('Content')}</a>
        ${names.slice(0, -1).map((name, at) => html`<a href=${above(at)} data-drop=${source === 'folder' ? above(at) : nothing}><bdi>${name}</bdi></a>`)}
      </nav>
      <header class="head">
        <div class="named">
          ${opened && icon(opened.self.kind)}
          <div>
            <h1><bdi>${names.at(-1)}</bdi></h1>
            <p class="quiet">${opened && factsOf(opened.self)}</p>
            <p class="quiet">${readersText(pin)} ${pin && keepersOf(pin)}</p>
          </div>
        </div>
        ${this.#actions(opened)}
      </header>
      ${this.#doing.result}
      ${source === 'folder' && path.length === 0 ? html`<synced-folders .only=${root} .canChange=${this.canChange}></synced-folders>` : nothing}
      ${opened === undefined ? missing(error) : html`${problem(error)} ${this.#inside(opened)} ${this.#addresses(opened)}`}
      ${
        root.startsWith('@') && path.length === 0
          ? html`<section>
              <h2>${t('Versions')}</h2>
              <name-versions .name=${root.slice(1)}></name-versions>
            </section>`
          : nothing
      }
    </div>`
  }

  #actions(opened: Opened | undefined): TemplateResult {
    const isReadable = opened !== undefined && (this.place.source === 'pin' || this.canChange)
    const download = isReadable && opened.self.kind !== 'link' ? downloadOf(opened.self) : undefined
    return html`<div class="actions">
      ${download && html`<a class="button main" href=${download.href} download=${download.name}>${t('Download')}</a>`}
      ${this.place.source === 'pin' ? this.#pinActions(opened) : opened && this.#folderActions(opened)}
    </div>`
  }

  #pinActions(opened: Opened | undefined): TemplateResult {
    const { pin, url } = this.#root.value ?? {}
    const { path } = this.place
    const entries = pin && path.length === 0 ? entriesOfPin(pin) : []
    const entry = entries.find(({ name }) => name === nameAt(this.place, pin)) ?? entries[0]
    const canUnpin = this.canChange && may(this.#self.value, 'pin.write', 'pin.own') && !pin?.isForeign
    const copy = () => navigator.clipboard.writeText(url!)
    // The browser's own node resolves no names.
    const byCid = opened?.self.cid ?? cidPathOf({ ...this.place, root: pin?.cid ?? this.place.root })
    return html`${url && !isLocal(url) && 'clipboard' in navigator ? this.#doing.button(t('Copy the public link'), copy, { done: () => t('Copied') }) : nothing}
    ${entry ? html`<button @click=${this.#send('copies', entry)}>${t('Copies and settings')}</button>` : nothing}
    ${entry && canUnpin && isOwned(pin!) ? html`<button class="danger" @click=${this.#send('remove', entry)}>${t('Unpin…')}</button>` : nothing}
    ${
      opened === undefined || !isDirectory(opened.self)
        ? html`<light-fetch
            .path=${byCid}
            .name=${opened?.self.name ?? path.at(-1) ?? nameAt(this.place, pin)}
          ></light-fetch>`
        : nothing
    }`
  }

  #folderActions({ self, location }: Opened): TemplateResult {
    const [{ root }, path, isList] = [this.place, this.place.path.join('/'), isDirectory(self)]
    const folder = this.#root.value?.folder
    const changes = async (): Promise<void> => {
      const { ChangesDialog } = await import('./changes.ts')
      const rights = { canRead: this.canChange, canRestore: this.#canWrite }
      await present(new ChangesDialog(root, { path, deleted: isList }, rights))
    }
    const links = async (): Promise<void> =>
      present(new (await import('./links.ts')).LinksDialog(folder!, isList ? undefined : path))
    return html`${isList && this.#canWrite ? addButtons(this.place) : nothing}
    ${this.#doing.button(isList ? t('Deleted files') : t('Earlier versions'), changes)}
    ${this.canChange && folder?.role === 'owner' ? this.#doing.button(isList ? t('Links to files') : t('Send to somebody…'), links) : nothing}
    ${revealButton(location!, this.#doing)}
    ${path !== '' && this.#canWrite ? html`<button class="danger" @click=${this.#send('remove', self)}>${t('Delete…')}</button>` : nothing}`
  }

  #send(type: 'copies' | 'remove', detail: Entry): () => void {
    return () => this.dispatchEvent(new CustomEvent(type, { detail, bubbles: true }))
  }

  #inside({ self, entries, isAll }: Opened): unknown {
    if (self.kind === 'link') return html`<p class="empty">${t('This is a symbolic link.')}</p>`
    if (self.kind === 'glyph')
      return html`<p class="empty"><a href=${glyphHref(self.cid ?? self.name)}>${t('Practise with this glyph')}</a></p>`
    if (isData(self))
      return html`<p class="empty">${t('This is structured data, and not a file. Its download is a CAR archive.')}</p>`
    if (!isDirectory(self)) {
      if (self.place.source === 'folder' && !this.canChange)
        return html`<p class="empty">${t('A read-only page does not open the files of private folders.')}</p>`
      return keyed(`${self.size} ${self.time}`, html`<content-view .entry=${self}></content-view>`)
    }
    if (entries.length === 0)
      return html`<p class="empty">
        ${t('An empty folder.')} ${this.#canWrite ? t('Drop files here to add them.') : nothing}
      </p>`
    const filter = (text: string) => {
      this.#filter = text
      this.requestUpdate()
    }
    const shown = entries.filter(({ name }) => matches(name, this.#filter ?? ''))
    return html`${filterFor(entries.length, this.#filter, filter)}
    ${shown.length === 0 ? html`<p class="empty">${t('No name contains this.')}</p>` : html`<file-list .entries=${shown} .canChange=${this.canChange} .canRemove=${this.#canWrite}></file-list>`}
    ${isAll ? nothing : html`<p class="quiet">${t('These are the first {0}. Search to see others.', count(entries.length))}</p>`}`
  }

  #addresses({ self, location }: Opened): TemplateResult {
    const [title, address] = location === undefined ? ['CID', self.cid] : [t('On the node’s machine'), location]
    const { pin, url } = this.#root.value ?? {}
    const link = url
      ? html`${isLocal(url) ? t('The gateway serves it only to the node’s own machine, at:') : t('Anybody can open it at:')}
          <a href=${url} target="_blank" rel="noreferrer">${url}</a>`
      : t(
          'The address of this page works only for those who are signed in. To send a file to somebody else, put it into a private folder and choose “Send to somebody…”.',
        )
    return html`<p class="quiet address">${title}: <code>${address}</code></p>
      ${pin === undefined ? nothing : html`<p class="quiet address">${link}</p>`}`
  }
}

/** The folder or the pin that holds a place. A pin is known even while no node has its content. */
async function rootOf(place: Place, signal: AbortSignal) {
  let folder: FolderRow | undefined
  if (place.source === 'folder') {
    const { folders } = await get<typeof listFolders>('/api/v1/folders', {}, signal)
    folder = folders.find(({ name, id }) => place.root === name || place.root === id)
  }
  const pin = place.source === 'pin' ? await pinAt(place, signal) : undefined
  const asked = pin?.public && get<typeof showGatewayUrl>('/api/v1/gateway/url', { path: cidPathOf(place) }, signal)
  // A node without a gateway has no public address.
  return { folder, pin, url: (await asked?.catch(() => undefined))?.url }
}

customElements.define('content-place', ContentPlace)
