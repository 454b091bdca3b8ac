import { html, nothing, type TemplateResult } from 'lit'
import type { showFolder } from '../../../../../files/folders/device/routes.ts'
import type { showPinStatus } from '../../../../../../files/pins/routes.ts'
import { Action } from '../../action.ts'
import { ApiError, get } from '../../api.ts'
import { confirmed } from '../../confirm.ts'
import { PageElement } from '../../element.ts'
import { bytes, count, list } from '../../format.ts'
import { Live } from '../../live.ts'
import { problem, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import { copiesOf, countOf } from './copies.ts'
import { directoryText, type Adding } from './drop.ts'
import type { Dropped } from './dropped.ts'
import { folderPath, open } from './listing.ts'
import type { Place } from './places.ts'
import { uploads, type Upload } from './upload.ts'

/** If more uploads than this are finished, they are summarised in one line. */
const MAX_DONE = 3
const MAX_SHOWN = 20
const MAX_NAMED = 3
/** The number of uploads whose copies are polled at a time. */
const MAX_ASKED = 10

/** Shows the progress of the uploads. */
class ContentUploads extends PageElement {
  /** Uploads are polled in turn, so that a copy that cannot be made does not block the others. */
  #turn = 0
  readonly #shownFailures: Upload[] = []
  readonly #update = (): void => this.requestUpdate()

  constructor() {
    super()
    void new Live(this, (signal) => this.#look(signal), { on: ['pin'], everyMs: 1000 })
  }

  override connectedCallback(): void {
    super.connectedCallback()
    uploads.addEventListener('change', this.#update)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    uploads.removeEventListener('change', this.#update)
    uploads.forget((upload) => isHeld(upload) || isSaved(upload))
    // A failure may have come just as the person was leaving.
    const failed = this.#shownFailures.filter((upload) => uploads.all.includes(upload))
    if (failed.length > 0) this.#report(failed, async () => throwFor(failed))
  }

  /** The cards show the results here. Each drop is also an action, which the frame reports once this room is left. */
  async add(dropped: readonly Dropped[], { into, isDoubtful }: Adding): Promise<void> {
    const loss = t('This drop is not on a private folder. {0} would be pinned without encryption.', namesOf(dropped))
    if (dropped.length === 0 || (isDoubtful && !(await confirmed({ loss, verb: t('Pin without encryption') })))) return
    const work = async (): Promise<void> => {
      const added = await uploads.add(dropped, into)
      // Without an answer, the folder's own card says what is wrong.
      if (into !== undefined) await noteUnsynced(added, into).catch(() => undefined)
      const failed = added.filter(({ error }) => error !== undefined)
      if (this.isConnected) this.#shownFailures.push(...failed)
      throwFor(failed)
    }
    this.#report(dropped, work)
  }

  #report(all: readonly Dropped[], work: () => Promise<void>): void {
    void new Action(this).run(work, { name: t('Upload of {0}', namesOf(all)) })
  }

  override render(): TemplateResult {
    const all = uploads.all.filter(({ state }) => state !== 'queued')
    const [held, saved] = [all.filter(isFinished), all.filter(isSaved)].map((done) =>
      done.length > MAX_DONE ? done : [],
    )
    const single = all.filter((upload) => !(isFinished(upload) ? held : isSaved(upload) ? saved : undefined)?.length)
    const summary = (done: Upload[], text: string) =>
      done.length === 0
        ? nothing
        : html`<section class="upload">
            <div class="head"><span role="status">${text}</span> ${closeButton(done)}</div>
          </section>`
    // A failure must not be among those that are left out.
    single.sort((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'))
    return html`${summary(held!, t('Held by all: {0}', count(held!.length)))}
    ${summary(saved!, t('Put into private folders: {0}', count(saved!.length)))}
    ${single.slice(0, MAX_SHOWN).map(cardOf)}
    ${single.length > MAX_SHOWN ? html`<p class="upload quiet">${t('{0} more', count(single.length - MAX_SHOWN))}</p>` : nothing}`
  }

  async #look(signal: AbortSignal): Promise<void> {
    const open = uploads.all.filter((upload) => upload.cid !== undefined && !isHeld(upload))
    const from = open.length > MAX_ASKED ? (this.#turn += MAX_ASKED) % open.length : 0
    const asked = [...open.slice(from), ...open.slice(0, from)].slice(0, MAX_ASKED)
    const statuses = asked.map(async (upload) => {
      upload.status = await get<typeof showPinStatus>('/api/v1/pins/status', { path: upload.cid! }, signal)
      upload.state = 'kept'
    })
    // An upload that is not pinned yet, or no longer, has no status.
    await Promise.allSettled(statuses)
  }
}

function namesOf(all: readonly Dropped[]): string {
  const more = all.length > MAX_NAMED ? [t('{0} more', count(all.length - MAX_NAMED))] : []
  return list([...all.slice(0, MAX_NAMED).map(({ name }) => name), ...more])
}

function throwFor(failed: readonly Upload[]): void {
  const error = failed[0]?.error
  if (error !== undefined)
    throw new ApiError(error.code, `${t('Not kept: {0}.', namesOf(failed))} ${sentence(error.message)}`, error.hint)
}

/** Has the folder scanned, and marks what its listing still lacks. */
async function noteUnsynced(added: readonly Upload[], into: Place): Promise<void> {
  const { state } = await get<typeof showFolder>(folderPath(into), {} as never)
  const { entries, isAll } = await open(into, new AbortController().signal)
  if (state === 'syncing' || !isAll) return
  const names = new Set(entries.map(({ name }) => name.normalize()))
  for (const upload of added)
    if (upload.state === 'kept' && !names.has(upload.savedAs!.normalize()))
      upload.note = t('It is on this device, but is not synced. The folder has stopped, or leaves this path out.')
  uploads.changed()
}

function isHeld({ status }: Upload): boolean {
  const { held = 0, planned } = status === undefined ? {} : countOf(status)
  return held > 0 && held === planned
}

const isFinished = (upload: Upload): boolean => isHeld(upload) && upload.note === undefined

const isSaved = ({ into, state, note }: Upload): boolean => into !== undefined && state === 'kept' && note === undefined

function stateOf(upload: Upload): string {
  const { state, sent, into } = upload
  if (state === 'failed') return t('Not kept')
  if (state === 'ignored') return t('Ignored')
  if (state === 'sending' && sent < 1) return t('{0} % sent', Math.floor(sent * 100))
  if (state === 'pending') return t('Only this node has it so far. The cell pins it as soon as it can.')
  if (state === 'kept' && into !== undefined) return t('In the private folder {0}', directoryText(into))
  return isHeld(upload) ? t('Held by all') : t('Being kept')
}

function cardOf(upload: Upload): TemplateResult {
  const { name, size, sent, state, status, note, error, cancelling } = upload
  const isSending = state === 'sending' && sent < 1
  return html`<section class="upload" aria-label=${t('Upload of {0}', name)}>
    <div class="head">
      <bdi><b>${name}</b></bdi> <span class="quiet">${bytes(size)}</span>
      <span role="status">${stateOf(upload)}</span>
      ${isSending ? html`<button class="link" @click=${() => cancelling.abort()}>${t('Cancel')}</button>` : nothing}
      ${state === 'sending' ? nothing : closeButton([upload])}
    </div>
    ${isSending ? html`<progress aria-label=${t('Sent')} .value=${sent}></progress>` : nothing}
    ${
      status === undefined
        ? nothing
        : html`<ul class="copies">
            ${copiesOf(status)}
          </ul>`
    }
    ${problem(error)} ${note === undefined ? nothing : html`<p class="watch">${withCommands(note)}</p>`}
  </section>`
}

function closeButton(closed: readonly Upload[]): TemplateResult {
  const close = () => uploads.forget((upload) => closed.includes(upload))
  return html`<button class="link" @click=${close}>${t('Close')}</button>`
}

customElements.define('content-uploads', ContentUploads)
export type { ContentUploads }
