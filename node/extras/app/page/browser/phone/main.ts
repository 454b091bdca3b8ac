/** The page of a phone: the private folders that are shared with it. */
import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import { nameOf, parentOf } from '../../../../files/folders/sync/tree.ts'
import { ApiError } from '../api.ts'
import { present } from '../dialog.ts'
import { icon } from '../icons.ts'
import { Action } from '../action.ts'
import { renew } from '../push/subscription.ts'
import { problem, Room } from '../room.ts'
import { locale, t } from '../words.ts'
import { entry, fileEntry, go } from './directory.ts'
import { ticketIn } from './door.ts'
import { phone, trusted } from './link.ts'
import type { PhoneFolder, PhoneState, FolderPath } from './messages.ts'
import { explained } from './problems.ts'
import { SettingsDialog } from './settings.ts'
import { uploadList } from './uploads.ts'

class KairosPhone extends Room {
  readonly #adding = new Action(this)

  constructor() {
    super()
    phone.shownBy(this)
    // The service worker comes here when it could not store the files of the share sheet.
    if (location.hash !== '#not-shared') return
    this.#adding.error = explained({ code: 'E_DISK_FULL', message: '' })
    history.replaceState(null, '', '/')
  }

  override render(): TemplateResult {
    const { state, trouble } = phone
    const ticket = ticketIn(location.hash)
    if (trouble !== undefined) return html`<main class="door">${stopped(trouble)}</main>`
    if (state === undefined && ticket === undefined) return html`<main><h1 class="asking">Kairos</h1></main>`
    if (state === undefined || state.name === null || (ticket !== undefined && ticket !== state.ticket))
      return html`<main><phone-door></phone-door></main>`
    const isOffline = history.state === 'offline'
    const folder = state.folders.find(({ id }) => id === history.state?.folder) ?? onlyOf(state.folders)
    const spot = folder && { folder: folder.id, path: folder.id === history.state?.folder ? history.state.path : '' }
    const title = isOffline ? t('Offline files') : nameOf(spot?.path ?? '') || (folder?.name ?? t('Your folders'))
    return html`<header class="top">
        ${isOffline ? nothing : wayUp(state, spot)}
        <div>
          <h1><bdi>${title}</bdi></h1>
          ${connection(state)}
        </div>
        <button aria-label=${t('This phone')} @click=${() => present(new SettingsDialog())}>${icon('phone')}</button>
      </header>
      <carried-actions></carried-actions>
      <main>
        ${problem(state.problem === null ? undefined : explained(state.problem))} ${problem(this.#adding.error)}
        ${state.outdated.map(outdated)} ${uploadList(state.uploads, state.isConnected)}
        ${isOffline ? keptFiles(state) : contents(state, folder, spot)}
      </main>
      <nav class="bottom">
        <button aria-current=${!isOffline} @click=${() => go(null)}>${icon('folder')} ${t('Files')}</button>
        <button aria-current=${isOffline} @click=${() => go('offline')}>${icon('download')} ${t('Offline')}</button>
        ${!isOffline && folder?.canWrite && !folder.isWithdrawn ? this.#adder(state, spot!) : nothing}
      </nav>`
  }

  #adder({ uploads }: PhoneState, spot: FolderPath): TemplateResult {
    if (this.#adding.isBusy) return html`<button class="main" disabled>${t('Queueing…')}</button>`
    if (uploads.some(({ step }) => step === 'shared'))
      return html`<button class="main" @click=${() => this.#adding.run(() => phone.call('uploadShared', spot))}>
        ${icon('upload')} ${t('Upload here')}
      </button>`
    const add = ({ target }: Event): void => {
      const files = [...(target as HTMLInputElement).files!]
      void this.#adding.run(() => queueAll(files, spot))
    }
    return html`<label class="button main">
      ${icon('upload')} ${t('Upload')} <input type="file" multiple @change=${add} />
    </label>`
  }
}

/** The files after a failure are not queued either, so the error says where to go on. */
async function queueAll(files: File[], spot: FolderPath): Promise<void> {
  for (const [at, file] of files.entries())
    await phone.call('upload', [file], spot).catch(({ code, message, hint }: ApiError) => {
      const left = t('Not queued: {0} of {1}, beginning with {2}.', files.length - at, files.length, file.name)
      throw new ApiError(code, `${message} ${left}`, hint)
    })
}

const onlyOf = (folders: PhoneFolder[]): PhoneFolder | undefined => (folders.length === 1 ? folders[0] : undefined)

function stopped(trouble: NonNullable<typeof phone.trouble>): TemplateResult {
  if (trouble === 'unsupported')
    return html`<h1>${t('This browser cannot store files.')}</h1>
      <p>${t('Update it, or open the address in a window that is not private.')}</p>`
  const title =
    trouble === 'elsewhere' ? t('Kairos is open in another window.') : t('The light node could not be loaded.')
  return html`<h1>${title}</h1>
    <button class="main" @click=${() => phone.start()}>${t('Try again')}</button>`
}

function wayUp({ folders }: PhoneState, spot: FolderPath | undefined): TemplateResult {
  if (spot === undefined || (spot.path === '' && folders.length === 1))
    return html`<img class="mark" src="page/icon.svg" alt="" />`
  const up = (): void => go(spot.path === '' ? null : { ...spot, path: parentOf(spot.path) })
  return html`<button aria-label=${t('One level up')} @click=${up}>${icon('back')}</button>`
}

function connection({ isConnected, problem: why }: PhoneState): TemplateResult {
  if (isConnected) return html`<small class="good" role="status">${t('Connected')}</small>`
  return html`<small class="watch" role="status">${why === null ? t('Connecting…') : t('Not connected')}</small>`
}

function contents(state: PhoneState, folder: PhoneFolder | undefined, spot: FolderPath | undefined): unknown {
  if (folder?.isWithdrawn)
    return problem(
      new ApiError(
        'E_FOLDER_DENIED',
        t('This folder is no longer shared with this phone.'),
        t('Ask its owner to share it again.'),
      ),
    )
  if (spot !== undefined)
    return keyed(`${spot.folder} ${spot.path}`, html`<phone-directory .spot=${spot}></phone-directory>`)
  if (state.folders.length === 0)
    return html`<p class="empty">
      ${t('The folder appears when the device that made the code has shared it. That device must be on.')}
    </p>`
  return html`<ul class="entries">
    ${state.folders.map(({ id, name, canWrite }) => entry('private', name, canWrite ? '' : t('Read only'), () => go({ folder: id, path: '' })))}
  </ul>`
}

function outdated(path: string): unknown {
  const message = t('The offline copy of {0} is outdated, because this phone is full.', nameOf(path))
  return problem(new ApiError('E_DISK_FULL', message, t('Make room, and open this page again.')))
}

function keptFiles({ kept }: PhoneState): TemplateResult {
  if (kept.length === 0)
    return html`<p class="empty">
      ${t('Open a file and choose “Keep offline”. It is then here without a connection too.')}
    </p>`
  return html`<ul class="entries">
    ${kept.map((file) => fileEntry(nameOf(file.path), file, false, kept))}
  </ul>`
}

customElements.define('kairos-phone', KairosPhone)
document.documentElement.lang = locale
phone.start()
document.addEventListener('visibilitychange', () => document.hidden || phone.start())
for (const type of ['popstate', 'hashchange']) addEventListener(type, () => phone.dispatchEvent(new Event('change')))
for (const type of ['online', 'offline']) addEventListener(type, () => void phone.call('reconnect'))
let wasConnected = false
phone.addEventListener('change', () => {
  const { isConnected = false } = phone.state ?? {}
  if (isConnected && !wasConnected) renew((request) => phone.call('push', request)).catch(() => undefined)
  wasConnected = isConnected
})
// The service worker fetches every file again, so it waits until the light node is loaded.
phone.addEventListener('change', function keepPage() {
  if (phone.state === undefined) return
  phone.removeEventListener('change', keepPage)
  const address = trusted('service-worker', '/page/service-worker.js')
  void navigator.serviceWorker?.register(address, { scope: '/' }).catch(() => undefined)
})
