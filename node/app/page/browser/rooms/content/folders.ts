import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import { repeat } from 'lit/directives/repeat.js'
import type {
  folderHistory,
  FolderRow,
  FolderStatus,
  listFolderOffers,
  listFolders,
  listFolderTrash,
  restoreFolderTrash,
  showFolder,
  TrashedFile,
} from '../../../../../files/folders/device/routes.ts'
import { get, post } from '../../api.ts'
import { revealButton } from '../../desktop.ts'
import { present, showDialog } from '../../dialog.ts'
import { bytes, count, date, list, shortCid } from '../../format.ts'
import { icon } from '../../icons.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { problem, problemOfPart, Room, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import { ConflictDialog, conflictIn } from './conflict.ts'
import { hrefOf } from './places.ts'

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

const isPausedByHand = ({ causes = [] }: FolderRow): boolean => causes.includes('paused-by-hand')
const isCutOff = ({ state, causes = [] }: FolderRow): boolean =>
  state === 'failed' && causes.includes('home-unreachable')

function reasonOf(folder: FolderRow): TemplateResult | typeof nothing {
  if (folder.reason === null || isPausedByHand(folder)) return nothing
  if (!isCutOff(folder)) return html`<p>${withCommands(sentence(folder.reason))}</p>`
  const { levelWith = [], waitingChanges = 0 } = folder
  return html`<p>
    ${
      levelWith.length === 0
        ? t('Syncing continues when this device reaches the folder’s home cell again.')
        : t('This device is level with {0}. They sync directly until the home cell is back.', list(levelWith))
    }
    ${waitingChanges === 0 ? nothing : t('Changes that wait for the home cell: {0}', count(waitingChanges))}
  </p>`
}

function listOf(title: string, items: readonly unknown[]): TemplateResult | typeof nothing {
  if (items.length === 0) return nothing
  return html`<h3>${title}</h3>
    <ul>
      ${items.slice(0, MOST_SHOWN).map((item) => html`<li>${item}</li>`)}
      ${items.length > MOST_SHOWN ? html`<li>${t('{0} more', count(items.length - MOST_SHOWN))}</li>` : nothing}
    </ul>`
}

function deviceOf({ name, peerId }: FolderStatus['members'][number], devices: FolderStatus['devices']): string {
  const [label, progress] = [name ?? shortCid(peerId), devices?.find((one) => one.peerId === peerId)?.progress]
  if (progress?.versionsBehind) return t('{0} (versions behind: {1})', label, count(progress.versionsBehind))
  return progress?.versionsBehind === 0 && progress.state === 'in sync' ? `${label} (${t('in sync')})` : label
}

function holdersOf({ cell, members, copies, devices: others }: FolderStatus): unknown[] {
  const devices = t('Devices: {0}', members.map((member) => deviceOf(member, others)).join(', '))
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

  readonly #trash = new Live(this, (signal) => get<typeof listFolderTrash>(this.#path('/trash'), {} as never, signal))
  readonly #action = new Action(this)

  #trashed({ id, path, at, stored, litter, superseded }: TrashedFile): TemplateResult {
    const restore = async (): Promise<void> => {
      const { skipped } = await post<typeof restoreFolderTrash>(this.#path('/trash/restore'), { file: id } as never)
      if (skipped[0] !== undefined) throw new Error(skipped[0].reason)
      this.#trash.refresh()
    }
    return html`<bdi>${path}</bdi>
      <span class="quiet">${date(at)}</span>
      ${stored || litter || superseded ? nothing : html`<span class="bad">${t('No saved version has this file.')}</span>`}
      ${this.canChange ? html`<button class="link" aria-label=${t('Put back {0}', path)} @click=${() => this.#action.run(restore)}>${t('Put back')}</button>` : nothing}`
  }

  #path(end: string): never {
    return `/api/v1/folders/${encodeURIComponent(this.folder.name)}${end}` as never
  }

  override render(): TemplateResult {
    const status = this.#status.value
    const versions = this.#history.value?.versions ?? []
    const trashed = (this.#trash.value?.files ?? []).toSorted((a, b) => Number(a.stored) - Number(b.stored))
    const restore = `kairos folder restore ${this.folder.name} --at VERSION --to DIRECTORY`
    return html`${problem(this.#status.error ?? this.#history.error ?? this.#trash.error ?? this.#action.error)}
    ${listOf(t('Who has a copy'), status === undefined ? [] : holdersOf(status))}
    ${listOf(
      t('Trash'),
      trashed.map((file) => this.#trashed(file)),
    )}
    ${listOf(
      t('Saved versions'),
      versions.map(({ version, at }) => html`${date(at)} <code class="quiet">${version}</code>`),
    )}
    ${versions.length === 0 ? nothing : html`<p>${withCommands(t('To get files back, run `{0}`.', restore))}</p>`}`
  }
}

/** The conflicts, the skipped files and the changes that wait of one folder. It is on the page only while there are some. */
class FolderConflicts extends Room {
  name!: string
  readonly #status = new Live(
    this,
    (signal) =>
      get<typeof showFolder>(`/api/v1/folders/${encodeURIComponent(this.name)}` as never, {} as never, signal),
    { everyMs: 15_000 },
  )

  override render(): TemplateResult {
    const item = (path: string) => {
      const { original, device } = conflictIn(path)
      const settle = () => present(new ConflictDialog(this.name, path), () => this.#status.refresh())
      return html`<bdi>${original}</bdi>
        <span class="quiet">${t('was also changed on {0}.', device)}</span>
        ${this.canChange ? html`<button class="link" aria-label=${t('Settle the conflict of {0}', original)} @click=${settle}>${t('Settle…')}</button>` : nothing}`
    }
    const { conflicts = [], skipped = [], direct } = this.#status.value ?? {}
    const explain = ({ path, reason }: (typeof skipped)[number]) => html`<code>${path}</code>: ${reason}`
    return html`${problem(this.#status.error)} ${listOf(t('Conflicts'), conflicts.map(item))}
    ${listOf(t('Skipped files'), skipped.map(explain))}
    ${listOf(t('Changes that wait'), (direct?.waiting ?? []).map(explain))}`
  }
}

/** The folders that this device syncs, and those that its cell offers to it. */
class SyncedFolders extends Room {
  /** If this is set, the element shows only the state of the folder with this name. */
  only: string | undefined
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal), {
    everyMs: 2000,
  })
  readonly #offers = new Live(
    this,
    async (signal) => {
      if (!this.canChange || this.only !== undefined) return []
      return (await get<typeof listFolderOffers>('/api/v1/folder-offers', {}, signal)).offers.map(({ name }) => name)
    },
    { everyMs: 30_000 },
  )
  readonly #action = new Action(this)
  readonly #opened = new Set<string>()
  /** A folder stays in this set while it syncs, so that the list of its skipped files does not flicker. */
  readonly #incomplete = new Set<string>()

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#folders
    if (value === undefined || (value.folders.length === 0 && !this.canChange)) return problemOfPart(error)
    const folders = value.folders.filter(({ name }) => this.only === undefined || name === this.only)
    const problems = html`${problemOfPart(error)} ${problem(this.#action.error)}`
    const cards = html`<ul class="cards">
      ${repeat(
        folders,
        ({ id }) => id,
        (folder) => this.#item(folder),
      )}
    </ul>`
    if (this.only !== undefined) return html`${problems} ${cards}`
    const offers = this.#offers.value ?? []
    return html`<section>
      <header class="head">
        <h2>${t('Private folders')}</h2>
        ${this.canChange ? this.#adding(offers.length > 0) : nothing}
      </header>
      <p class="quiet">${t('A private folder is encrypted, and syncs between your devices.')}</p>
      ${
        offers.length === 0
          ? nothing
          : html`<p>
              ${t('Shared with this node:')} <bdi><b>${list(offers)}</b></bdi>
            </p>`
      }
      ${problems} ${folders.length === 0 ? nothing : cards}
    </section>`
  }

  #adding(isOffered: boolean): TemplateResult {
    const show = (load: Parameters<typeof showDialog>[0]) => () => this.#action.run(() => showDialog(load))
    return html`<div class="actions">
      <button @click=${show(() => import('./add-folder.ts'))}>${t('Add a folder')}</button>
      <button class=${isOffered ? 'main' : ''} @click=${show(() => import('./accept-folder.ts'))}>
        ${t('Accept a folder')}
      </button>
    </div>`
  }

  #item(folder: FolderRow): TemplateResult {
    const { id, name, directory, state, version, pending, conflictCopies, waitingChanges = 0 } = folder
    if (state === 'incomplete') this.#incomplete.add(id)
    if (state === 'in sync') this.#incomplete.delete(id)
    const away = folder.waitingFor === undefined ? t('offline') : t('waiting for {0}', list(folder.waitingFor))
    const [tone, text] = isCutOff(folder) ? ['watch', away] : STATES[state]
    const left = t('Still to sync: {0} ({1})', count(pending.files), bytes(pending.bytes))
    const { bytesPerSecond = 0, secondsLeft } = pending
    const pace =
      secondsLeft === undefined
        ? ''
        : t('{0}/s, about {1} min left', bytes(bytesPerSecond), count(Math.ceil(secondsLeft / 60)))
    const done = Math.max(0, folder.bytes - pending.bytes)
    const details = keyed(
      `${version} ${state === 'paused'}`,
      html`<folder-details .folder=${folder} .canChange=${this.canChange}></folder-details>`,
    )
    const conflicts = html`<folder-conflicts .name=${name} .canChange=${this.canChange}></folder-conflicts>`
    const files = t('Files: {0} ({1})', count(folder.files), bytes(folder.bytes))
    return html`<li>
      <div class="head">
        ${
          this.only === undefined
            ? html`<div class="named">
                ${icon('private')}
                <div>
                  <h3>
                    <a href=${hrefOf({ source: 'folder', root: name, path: [] })}>${name}</a>
                    <span class=${tone}>${text}</span>
                  </h3>
                  <p class="quiet"><code>${directory}</code> · ${files}</p>
                </div>
              </div>`
            : html`<h2 class=${tone}>${sentence(text).slice(0, -1)}</h2>`
        }
        <div class="actions">
          ${this.only === undefined ? revealButton(directory, this.#action) : nothing}
          ${this.canChange ? this.#changes(folder) : nothing}
        </div>
      </div>
      ${
        pending.files === 0
          ? nothing
          : html`<p>
              <progress aria-label=${left} max=${done + pending.bytes || 1} value=${done}></progress>
              ${left}${pace && ` · ${pace}`}
            </p>`
      }
      ${folder.only === undefined ? nothing : html`<p class="quiet">${t('This device holds only {0}.', list(folder.only))}</p>`}
      ${reasonOf(folder)}
      ${conflictCopies + waitingChanges === 0 && !this.#incomplete.has(id) ? nothing : keyed(`${conflictCopies} ${waitingChanges}`, conflicts)}
      <details @toggle=${(event: ToggleEvent) => this.#toggled(id, event.newState === 'open')}>
        <summary>${t('Copies and history')}</summary>
        ${this.#opened.has(id) ? details : nothing}
      </details>
    </li>`
  }

  #changes(folder: FolderRow): TemplateResult {
    const { name, state } = folder
    const resume = isPausedByHand(folder) ? t('Resume syncing') : t('Accept the changes and resume')
    const [verb, label] = state === 'paused' ? ['resume', resume] : ['pause', t('Pause syncing')]
    const run = async (): Promise<void> => {
      await this.#action.run(() => post(`/api/v1/folders/${encodeURIComponent(name)}/${verb}`, {}))
      this.#folders.refresh()
    }
    const share = () =>
      this.#action.run(async () => present(new (await import('./share-folder.ts')).ShareFolderDialog(name)))
    return html`<button @click=${share}>${t('Share…')}</button>
      <button ?disabled=${this.#action.isBusy} @click=${run}>${label}</button>`
  }

  #toggled(id: string, isOpen: boolean): void {
    if (isOpen) this.#opened.add(id)
    else this.#opened.delete(id)
    this.requestUpdate()
  }
}

customElements.define('folder-conflicts', FolderConflicts)
customElements.define('folder-details', FolderDetails)
customElements.define('synced-folders', SyncedFolders)
