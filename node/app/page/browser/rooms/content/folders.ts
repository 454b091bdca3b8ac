import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type {
  folderHistory,
  FolderRow,
  FolderStatus,
  listFolders,
  showFolder,
} from '../../../../../files/folders/device/routes.ts'
import { get, post } from '../../api.ts'
import { bytes, count, date, shortCid } from '../../format.ts'
import { Action, Live } from '../../live.ts'
import { problem, problemOfPart, Room, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'

const MOST_SHOWN = 20

const STATES: Record<FolderRow['state'], [tone: string, text: string]> = {
  'in sync': ['good', t('in sync')],
  syncing: ['watch', t('syncing')],
  incomplete: ['watch', t('incomplete')],
  paused: ['watch', t('paused')],
  failed: ['bad', t('failed')],
}

const COPIES: Record<string, [tone: string, text: string]> = {
  held: ['good', t('has an encrypted copy')],
  fetching: ['watch', t('is fetching its copy')],
  unreachable: ['watch', t('cannot be reached')],
}

function listOf(title: string, items: readonly unknown[]): TemplateResult | typeof nothing {
  if (items.length === 0) return nothing
  return html`<h4>${title}</h4>
    <ul>
      ${items.slice(0, MOST_SHOWN).map((item) => html`<li>${item}</li>`)}
      ${items.length > MOST_SHOWN ? html`<li>${t('{0} more', count(items.length - MOST_SHOWN))}</li>` : nothing}
    </ul>`
}

function holdersOf({ cell, members, copies }: FolderStatus): unknown[] {
  const devices = t('Devices: {0}', members.map(({ name, peerId }) => name ?? shortCid(peerId)).join(', '))
  if (copies === null) return [devices, t('The home cell {0} does not answer.', cell)]
  const hosts = copies.hosts.map(({ host, state, message }) => {
    const [tone, text] = COPIES[state] ?? ['bad', t('has no current copy')]
    return html`<span class=${tone}>${host} ${text}</span> ${message === '' ? nothing : sentence(message)}`
  })
  const home = t('Encrypted copies in the home cell {0}: {1}', cell, copies.holders)
  return [devices, home, ...(hosts.length === 0 ? [t('No other operator has a copy.')] : hosts)]
}

/** The details of one folder. Reading its status scans the disk, so they are read rarely, and again when it changes. */
class FolderDetails extends Room {
  folder!: FolderRow
  readonly #status = new Live(this, (signal) => get<typeof showFolder>(this.#path(''), {} as never, signal), {
    everyMs: 15_000,
  })
  readonly #history = new Live(this, (signal) =>
    get<typeof folderHistory>(this.#path('/versions'), {} as never, signal),
  )

  #path(end: string): never {
    return `/api/v1/folders/${encodeURIComponent(this.folder.name)}${end}` as never
  }

  override render(): TemplateResult {
    const status = this.#status.value
    const versions = this.#history.value?.versions ?? []
    const restore = `kairos folder restore ${this.folder.name} --at VERSION --to DIRECTORY`
    return html`${problem(this.#status.error ?? this.#history.error)}
    ${listOf(t('Conflict copies'), status?.conflicts.map((path) => html`<code>${path}</code>`) ?? [])}
    ${listOf(t('Skipped files'), status?.skipped.map(({ path, reason }) => html`<code>${path}</code>: ${reason}`) ?? [])}
    ${listOf(t('Who has a copy'), status === undefined ? [] : holdersOf(status))}
    ${listOf(
      t('Saved versions'),
      versions.map(({ version, at }) => html`${date(at)} <code class="quiet">${version}</code>`),
    )}
    ${versions.length === 0 ? nothing : html`<p>${withCommands(t('To get files back, run `{0}`.', restore))}</p>`}`
  }
}

/** The folders that this device syncs. It shows nothing on a node that has none. */
class SyncedFolders extends Room {
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal), {
    everyMs: 2000,
  })
  readonly #action = new Action(this)
  readonly #opened = new Set<string>()

  override render(): TemplateResult | typeof nothing {
    const folders = this.#folders.value?.folders ?? []
    if (folders.length === 0) return problemOfPart(this.#folders.error)
    return html`<h2>${t('Private folders')}</h2>
      <p class="quiet">
        ${withCommands(t('`kairos folder add` makes another. Files that you add on this page are not encrypted.'))}
      </p>
      ${problemOfPart(this.#folders.error)} ${problem(this.#action.error)}
      <ul class="findings">
        ${folders.map((folder) => this.#item(folder))}
      </ul>
      <h2>${t('Pinned content')}</h2>`
  }

  #item(folder: FolderRow): TemplateResult {
    const { id, name, directory, state, reason, version, pending } = folder
    const [tone, text] = STATES[state]
    const left = t('Still to sync: {0} ({1})', count(pending.files), bytes(pending.bytes))
    const done = Math.max(0, folder.bytes - pending.bytes)
    const details = keyed(`${version} ${state === 'paused'}`, html`<folder-details .folder=${folder}></folder-details>`)
    return html`<li>
      <h3>${name} <span class=${tone}>${text}</span></h3>
      <p class="quiet">
        <code>${directory}</code> · ${t('Files: {0} ({1})', count(folder.files), bytes(folder.bytes))}
      </p>
      ${
        pending.files === 0
          ? nothing
          : html`<p><progress aria-label=${left} max=${done + pending.bytes || 1} value=${done}></progress> ${left}</p>`
      }
      ${reason === null ? nothing : html`<p>${withCommands(sentence(reason))}</p>`}
      <details @toggle=${(event: ToggleEvent) => this.#toggled(id, event.newState === 'open')}>
        <summary>${t('Conflicts, copies and history')}</summary>
        ${this.#opened.has(id) ? details : nothing}
      </details>
      ${this.canChange ? this.#switch(folder) : nothing}
    </li>`
  }

  #switch({ name, state }: FolderRow): TemplateResult {
    const [verb, label] =
      state === 'paused' ? ['resume', t('Accept the changes and resume')] : ['pause', t('Pause syncing')]
    const run = async (): Promise<void> => {
      await this.#action.run(() => post(`/api/v1/folders/${encodeURIComponent(name)}/${verb}`, {}))
      this.#folders.refresh()
    }
    return html`<p><button ?disabled=${this.#action.isBusy} @click=${run}>${label}</button></p>`
  }

  #toggled(id: string, isOpen: boolean): void {
    if (isOpen) this.#opened.add(id)
    else this.#opened.delete(id)
    this.requestUpdate()
  }
}

customElements.define('folder-details', FolderDetails)
customElements.define('synced-folders', SyncedFolders)
