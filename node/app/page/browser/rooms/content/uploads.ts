import { html, nothing, type TemplateResult } from 'lit'
import type { showPinStatus } from '../../../../../files/pins/routes.ts'
import { get } from '../../api.ts'
import { bytes, count } from '../../format.ts'
import { Live } from '../../live.ts'
import { problem } from '../../room.ts'
import { copiesOf } from './pin.ts'
import { send, type Dropped, type Upload } from './upload.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'

/** The number of concurrent uploads. */
const AT_ONCE = 2
/** If more uploads than this are finished, they are summarised in one line. */
const MAX_DONE = 3
const MAX_SHOWN = 20
/** The number of uploads whose copies are polled at a time. */
const MAX_ASKED = 10

/** Shows the progress of the uploads. */
class ContentUploads extends PageElement {
  #uploads: Upload[] = []
  /** Uploads are polled in turn, so that a copy that cannot be made does not block the others. */
  #turn = 0

  constructor() {
    super()
    void new Live(this, (signal) => this.#look(signal), { on: ['pin'], everyMs: 1000 })
  }

  async add(dropped: readonly Dropped[]): Promise<void> {
    const uploads = dropped.map((one): Upload => {
      const size = one.files.reduce((sum, [, file]) => sum + file.size, 0)
      return { ...one, size, sent: 0, cid: undefined, status: undefined, error: undefined, waits: false }
    })
    this.#uploads.unshift(...uploads)
    this.requestUpdate()
    const waiting = uploads.values()
    const work = async () => {
      for (const upload of waiting) await send(upload, () => this.requestUpdate())
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work))
  }

  override render(): TemplateResult {
    const all = this.#uploads.filter(({ waits }) => !waits)
    const done = all.filter(isHeld)
    const single = done.length > MAX_DONE ? all.filter((upload) => !isHeld(upload)) : all
    return html`${
      done.length > MAX_DONE
        ? html`<section class="upload">
            <div class="head">
              <span role="status">${t('Held by all: {0}', count(done.length))}</span> ${this.#close(done)}
            </div>
          </section>`
        : nothing
    }
    ${single.slice(0, MAX_SHOWN).map((upload) => this.#upload(upload))}
    ${single.length > MAX_SHOWN ? html`<p class="quiet">${t('{0} more', count(single.length - MAX_SHOWN))}</p>` : nothing}`
  }

  #upload(upload: Upload): TemplateResult {
    const { name, size, sent, cid, status, error } = upload
    const state = isHeld(upload)
      ? t('Held by all')
      : sent < 1
        ? t('{0} % sent', Math.floor(sent * 100))
        : t('Being kept')
    return html`<section class="upload" aria-label=${t('Upload of {0}', name)}>
      <div class="head">
        <b>${name}</b> <span class="quiet">${bytes(size)}</span>
        <span role="status">${error === undefined ? state : t('Not kept')}</span>
        ${cid !== undefined || error !== undefined ? this.#close([upload]) : nothing}
      </div>
      ${sent < 1 && error === undefined ? html`<progress aria-label=${t('Sent')} .value=${sent}></progress>` : nothing}
      ${
        status === undefined
          ? nothing
          : html`<ul class="copies">
              ${copiesOf(status)}
            </ul>`
      }
      ${problem(error)}
    </section>`
  }

  #close(uploads: readonly Upload[]): TemplateResult {
    const close = () => {
      this.#uploads = this.#uploads.filter((upload) => !uploads.includes(upload))
      this.requestUpdate()
    }
    return html`<button class="link" @click=${close}>${t('Close')}</button>`
  }

  async #look(signal: AbortSignal): Promise<void> {
    const open = this.#uploads.filter((upload) => upload.cid !== undefined && !isHeld(upload))
    const from = open.length > MAX_ASKED ? (this.#turn += MAX_ASKED) % open.length : 0
    const asked = [...open.slice(from), ...open.slice(0, from)].slice(0, MAX_ASKED)
    const statuses = asked.map(async (upload) => {
      upload.status = await get<typeof showPinStatus>('/api/v1/pins/status', { path: upload.cid! }, signal)
    })
    // An upload that was unpinned meanwhile has no status.
    await Promise.allSettled(statuses)
  }
}

function isHeld({ status }: Upload): boolean {
  return status !== undefined && status.copies.length > 0 && status.copies.every(({ status }) => status === 'pinned')
}

customElements.define('content-uploads', ContentUploads)
export type { ContentUploads }
