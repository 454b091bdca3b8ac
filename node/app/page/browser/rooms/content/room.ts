import { html, nothing, type TemplateResult } from 'lit'
import type { listPublic } from '../../../../../files/gateway/routes.ts'
import type { listPinStatuses, showPinStatus } from '../../../../../files/pins/routes.ts'
import type { PinStatusDocument } from '../../../../../files/pins/schemas.ts'
import { get, list } from '../../api.ts'
import { count, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, problemOfPart, Room } from '../../room.ts'
import './folders.ts'
import './models.ts'
import './pin.ts'
import './plans.ts'
import type { PinDialog } from './pin.ts'
import { chosenIn, droppedIn, type Dropped } from './upload.ts'
import './uploads.ts'
import type { ContentUploads } from './uploads.ts'
import { t } from '../../words.ts'

const PAGE = 50
const MOST = 1000

interface Found {
  pins: readonly PinStatusDocument[]
  isAll: boolean
}

/** Shows the cell's pins and their holders. Files that are dropped here are added and pinned. */
export default class ContentRoom extends Room {
  #search = ''
  #limit = PAGE
  #chosen: string | undefined
  #isOver = false
  readonly #found = new Live(this, (signal) => find(this.#search, this.#limit, signal), {
    kept: () => (this.#search === '' ? 'pins' : undefined),
    on: ['pin'],
    restMs: 1000,
  })
  readonly #sites = new Live(this, (signal) => list<typeof listPublic>('/api/v1/gateway/pins', {}, signal), {
    on: ['pin'],
    restMs: 1000,
    everyMs: 15_000,
  })

  override render(): TemplateResult {
    const found = this.#found.value
    return html`<div
      class="drop ${this.#isOver ? 'over' : ''}"
      @dragover=${this.#over}
      @dragleave=${this.#leave}
      @drop=${this.#drop}
    >
      <header class="head">
        <h1>${t('Content')}</h1>
        ${this.canChange ? this.#adding() : nothing}
      </header>
      <content-uploads></content-uploads>
      <synced-folders .canChange=${this.canChange}></synced-folders>
      ${this.#links()}
      <input
        type="search"
        class="search"
        aria-label=${t('Search pins')}
        placeholder=${t('Search by name or CID')}
        @input=${this.#searched}
      />
      ${found === undefined ? missing(this.#found.error) : html`${problem(this.#found.error)} ${this.#pins(found)}`}
      <kairos-models .canChange=${this.canChange}></kairos-models>
      <learning-plans></learning-plans>
      <pin-dialog
        .pin=${found?.pins.find(({ cid }) => cid === this.#chosen)}
        .canChange=${this.canChange}
        @changed=${() => this.#found.refresh()}
        @closed=${() => this.#choosePin(undefined)}
      ></pin-dialog>
    </div>`
  }

  #links(): TemplateResult | typeof nothing {
    const sites = this.#sites.value?.slice(0, PAGE) ?? []
    if (sites.length === 0) return problemOfPart(this.#sites.error)
    return html`<p class="line sites">
      ${t('Public on the gateway:')}
      ${sites.map(({ cid, name, url }) => html`<a href=${url} target="_blank" rel="noreferrer">${name || shortCid(cid)}</a>`)}
    </p>`
  }

  #adding(): TemplateResult {
    return html`<div class="line">
      <label class="button">${t('Add files')} <input type="file" multiple @change=${this.#choose} /></label>
      <label class="button">${t('Add a folder')} <input type="file" webkitdirectory @change=${this.#choose} /></label>
    </div>`
  }

  #pins({ pins, isAll }: Found): TemplateResult {
    if (pins.length === 0) {
      const what = this.#search === '' ? t('Nothing is pinned yet.') : t('No pin has this name.')
      return html`<p class="empty">
        ${what} ${this.canChange ? t('Drop files or folders here to pin them.') : nothing}
      </p>`
    }
    return html`<table>
        <thead>
          <tr>
            <th>${t('Name')}</th>
            <th>${t('Copies')}</th>
            <th class="wide">${t('Held by')}</th>
            <th class="wide">CID</th>
          </tr>
        </thead>
        <tbody>
          ${pins.map((pin) => this.#row(pin))}
        </tbody>
      </table>
      ${isAll ? nothing : this.#more()}`
  }

  #row(pin: PinStatusDocument): TemplateResult {
    const { cid, name, copies } = pin
    const holders = copies.filter(({ status }) => status === 'pinned').map(({ name }) => name)
    const hosts = pin.hosts?.flatMap(({ host, state }) => (state === 'held' ? host : [])) ?? []
    const lacking = copies.find(({ status }) => status !== 'pinned')
    const tone = holders.length === copies.length ? 'good' : lacking?.status.endsWith('_error') ? 'bad' : 'watch'
    return html`<tr>
      <th scope="row"><button class="link" @click=${() => this.#open(cid)}>${name || t('without a name')}</button></th>
      <td><span class=${tone}>${t('{0} of {1}', holders.length, copies.length)}</span></td>
      <td class="wide">${[...holders, ...hosts].join(', ')}</td>
      <td class="wide"><code title=${cid}>${shortCid(cid)}</code></td>
    </tr>`
  }

  #more(): TemplateResult {
    if (this.#limit >= MOST)
      return html`<p class="quiet">${t('These are the first {0}. Search to see others.', count(MOST))}</p>`
    const more = () => {
      this.#limit = Math.min(MOST, this.#limit * 2)
      this.#found.refresh()
    }
    return html`<p><button @click=${more}>${t('Show more')}</button></p>`
  }

  #open(cid: string): void {
    this.#choosePin(cid)
    void this.updateComplete.then(() => this.querySelector<PinDialog>('pin-dialog')!.open())
  }

  /** A video stops playing when it is no longer shown. */
  #choosePin(cid: string | undefined): void {
    this.#chosen = cid
    this.requestUpdate()
  }

  #searched(event: InputEvent): void {
    this.#search = (event.target as HTMLInputElement).value.trim()
    this.#limit = PAGE
    this.#found.refresh()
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

async function find(text: string, limit: number, signal: AbortSignal): Promise<Found> {
  if (/^(baf[a-z2-7]{20,}|Qm\w{44})$/.test(text)) {
    const pin = await get<typeof showPinStatus>('/api/v1/pins/status', { path: text }, signal)
    return { pins: [pin], isAll: true }
  }
  const params = { limit, order: 'name' as const, ...(text === '' ? {} : { name: text }) }
  const { statuses, next } = await get<typeof listPinStatuses>('/api/v1/pins/statuses', params, signal)
  return { pins: statuses, isAll: next === null }
}

customElements.define('content-room', ContentRoom)
