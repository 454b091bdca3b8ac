import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import { repeat } from 'lit/directives/repeat.js'
import type { GivenParams } from '../../../../../../base/http/route.ts'
import type {
  folderHistory,
  FolderRow,
  FolderStatus,
  listFolderOffers,
  listFolders,
  listFolderTrash,
  removeFolder,
  restoreFolderTrash,
  showFolder,
  TrashedFile,
} from '../../../../../files/folders/device/routes.ts'
import { ApiError, get, post, queryOf, send } from '../../api.ts'
import { revealButton } from '../../desktop.ts'
import { present, showDialog } from '../../dialog.ts'
import { bytes, count, list, shortCid, exactDate } from '../../format.ts'
import { icon } from '../../icons.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { problem, problemOfPart, Room, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import { listOtherCells } from '../chain/operators.ts'
import { ConflictDialog, conflictIn } from './conflict.ts'
import { folderPath } from './listing.ts'
import { hrefOf, TOP } from './places.ts'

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

const ROLE_NOTES = {
  owner: '',
  writer: t('This device may change the files, but only an owner can share them.'),
  reader: t('This device may only read this folder.'),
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

function progressOf(folder: FolderRow): TemplateResult {
  const { pending } = folder
  const left = t('Still to sync: {0} ({1})', count(pending.files), bytes(pending.bytes))
  const { bytesPerSecond = 0, secondsLeft } = pending
  const pace =
    secondsLeft === undefined
      ? ''
      : t('{0}/s, about {1} min left', bytes(bytesPerSecond), count(Math.ceil(secondsLeft / 60)))
  const done = Math.max(0, folder.bytes - pending.bytes)
  return html`<p>
    <progress aria-label=${left} max=${done + pending.bytes || 1} value=${done}></progress>
    ${left}${pace && ` · ${pace}`}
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
  /** It is the card's, because a new version replaces this element. */
  action!: Action
  readonly #status = new Live(
    this,
    (signal) => get<typeof showFolder>(folderPath(this.folder.name), {} as never, signal),
    {
      everyMs: 15_000,
    },
  )
  readonly #history = new Live(
    this,
    (signal) => get<typeof folderHistory>(folderPath(this.folder.name, 'versions'), {} as never, signal),
    { on: [] },
  )

  readonly #trash = new Live(
    this,
    (signal) => get<typeof listFolderTrash>(folderPath(this.folder.name, 'trash'), {} as never, signal),
    { on: [] },
  )

  readonly #cells = new Live(this, listOtherCells)

  #keeping({ cell: home, copies }: FolderStatus): TemplateResult | typeof nothing {
    if (!this.canChange || this.folder.role !== 'owner' || copies === null) return nothing
    const hostsOf = (now: FolderStatus['copies']) => (now ?? copies).hosts.map(({ host }) => host)
    const button = (cell: string) => {
      const work = async (): Promise<void> => {
        // The parameter replaces the list, which may have changed meanwhile.
        const now = await get<typeof showFolder>(folderPath(this.folder.name), {} as never)
        await post(
          folderPath(this.folder.name, 'hosts'),
          { with: [...new Set([...hostsOf(now.copies), cell])] } as never,
          'PUT',
        )
      }
      const done = () => t('The list of copies shows the answer of {0}.', cell)
      return this.action.button(t('Ask {0} to keep an encrypted copy', cell), work, { done })
    }
    const others = this.#cells.value?.filter((cell) => cell !== home && !hostsOf(copies).includes(cell)) ?? []
    return others.length === 0 ? nothing : html`<p class="actions">${others.map(button)}</p>`
  }

  #trashed({ id, path, at, stored, litter, superseded }: TrashedFile): TemplateResult {
    const restore = async (): Promise<string | undefined> => {
      const route = folderPath(this.folder.name, 'trash', 'restore')
      const { restored, skipped } = await post<typeof restoreFolderTrash>(route, { file: id } as never)
      if (skipped[0] !== undefined) throw new Error(skipped[0].reason)
      return restored[0]
    }
    const done = (now: string | undefined) => t('It is now at {0}.', now ?? path)
    return html`<bdi>${path}</bdi>
      <span class="quiet">${exactDate(at)}</span>
      ${stored || litter || superseded ? nothing : html`<span class="bad">${t('No saved version has this file.')}</span>`}
      ${this.canChange ? html`<button class="link" aria-label=${t('Put back {0}', path)} @click=${() => this.action.run(restore, { done })}>${t('Put back')}</button>` : nothing}`
  }

  override render(): TemplateResult {
    const status = this.#status.value
    const versions = this.#history.value?.versions ?? []
    const trashed = (this.#trash.value?.files ?? []).toSorted((a, b) => Number(a.stored) - Number(b.stored))
    return html`${problem(this.#status.error ?? this.#history.error ?? this.#trash.error)}
    ${listOf(t('Who has a copy'), status === undefined ? [] : holdersOf(status))} ${status && this.#keeping(status)}
    ${listOf(
      t('Trash'),
      trashed.map((file) => this.#trashed(file)),
    )}
    ${listOf(
      t('Saved versions'),
      versions.map(({ version, at }) => html`${exactDate(at)} <code class="quiet">${version}</code>`),
    )}
    ${versions.length === 0 ? nothing : html`<p>${t('To get a file back, open it and choose “Earlier versions”, or open its directory and choose “Deleted files”.')}</p>`}`
  }
}

/** The conflicts, the skipped files and the changes that wait of one folder. It is on the page only while there are some. */
class FolderConflicts extends Room {
  name!: string
  readonly #status = new Live(this, (signal) => get<typeof showFolder>(folderPath(this.name), {} as never, signal), {
    everyMs: 15_000,
  })

  override render(): TemplateResult {
    const item = (path: string) => {
      const { original, device } = conflictIn(path)
      const settle = () => present(new ConflictDialog(this.name, path))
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
    const problems = html`${problemOfPart(error)} ${this.#action.result}`
    const cards = html`<ul class="cards">
      ${repeat(
        folders,
        ({ id }) => id,
        (folder) => this.#item(folder),
      )}
    </ul>`
    if (this.only !== undefined) return html`${problems} ${cards}`
    const offers = this.#offers.value ?? []
    // A drop beside the cards was probably meant for one of them.
    return html`<section data-drop="">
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
    const details = keyed(
      `${version} ${state === 'paused'}`,
      html`<folder-details .folder=${folder} .action=${this.#action} .canChange=${this.canChange}></folder-details>`,
    )
    const conflicts = html`<folder-conflicts
      .name=${name}
      .canChange=${this.canChange && folder.role !== 'reader'}
    ></folder-conflicts>`
    const files = t('Files: {0} ({1})', count(folder.files), bytes(folder.bytes))
    const href = hrefOf({ source: 'folder', root: name, path: [] })
    return html`<li data-drop=${href}>
      <div class="head">
        ${
          this.only === undefined
            ? html`<div class="named">
                ${icon('private')}
                <div>
                  <h3>
                    <a href=${href}>${name}</a>
                    <span class=${tone}>${text}</span>
                  </h3>
                  <p class="quiet"><code>${directory}</code> · ${files}</p>
                </div>
              </div>`
            : html`<h2 class=${tone}>${sentence(text).slice(0, -1)}</h2>`
        }
        <div class="actions">
          ${this.only === undefined ? revealButton(directory, this.#action) : nothing} ${this.#changes(folder)}
        </div>
      </div>
      ${pending.files === 0 ? nothing : progressOf(folder)}
      ${folder.only === undefined ? nothing : html`<p class="quiet">${t('This device holds only {0}.', list(folder.only))}</p>`}
      ${ROLE_NOTES[folder.role ?? 'owner'] && html`<p class="quiet">${ROLE_NOTES[folder.role!]}</p>`}
      ${reasonOf(folder)}
      ${conflictCopies + waitingChanges === 0 && !this.#incomplete.has(id) ? nothing : keyed(`${conflictCopies} ${waitingChanges}`, conflicts)}
      <details @toggle=${(event: ToggleEvent) => this.#toggled(id, event.newState === 'open')}>
        <summary>${t('Copies and history')}</summary>
        ${this.#opened.has(id) ? details : nothing}
        ${this.canChange && folder.role === 'owner' ? html`<p>${this.#removal(folder, true)}</p>` : nothing}
      </details>
    </li>`
  }

  #changes(folder: FolderRow): TemplateResult {
    const canShare = this.canChange && folder.role === 'owner'
    const members = async () =>
      present(new (await import('./share-folder.ts')).ShareFolderDialog(folder.name, canShare))
    return html`${this.#action.button(canShare ? t('Share…') : t('Members'), members)}
    ${this.canChange ? html`${this.#switch(folder)} ${this.#removal(folder, false)}` : nothing}`
  }

  #switch(folder: FolderRow): TemplateResult {
    const { name, state, reason } = folder
    if (state !== 'paused') return this.#action.button(t('Pause syncing'), () => post(folderPath(name, 'pause'), {}))
    const resume = async (): Promise<void> => {
      // Resuming accepts whatever has paused the folder, so that must be what the person has read.
      const { folders } = await get<typeof listFolders>('/api/v1/folders', {})
      if (folders.some((now) => now.name === name && now.state === 'paused' && now.reason !== reason))
        throw new ApiError('E_PAGE_OUTDATED', t('“{0}” has changed since it was shown, so nothing was done.', name))
      await post(folderPath(name, 'resume'), {})
    }
    if (isPausedByHand(folder)) return this.#action.button(t('Resume syncing'), resume)
    const verb = t('Accept the changes and resume')
    const loss = t('The changes that have paused {0} are then applied, including their deletions.', name)
    return this.#action.button(verb, resume, { ask: { loss, verb } })
  }

  #removal({ id, name, directory }: FolderRow, everywhere: boolean): TemplateResult {
    const remove = async (): Promise<void> => {
      await send(folderPath(id) + queryOf({ everywhere } satisfies Partial<GivenParams<typeof removeFolder>>), {
        method: 'DELETE',
      })
      if (this.only !== undefined && this.isConnected) location.hash = TOP
    }
    const loss = everywhere
      ? t(
          'All saved versions, links and encrypted copies of {0} are deleted for good, and no device syncs it any more. Only the files on the devices stay.',
          name,
        )
      : t(
          'This device stops syncing {0}. Its files stay in {1}, and the other devices and the saved versions stay too.',
          name,
          directory,
        )
    const ask = { loss, verb: t('Remove {0}', name) }
    const done = () => t('{0} is no longer synced. Its files are still in {1}.', name, directory)
    return this.#action.button(everywhere ? t('Remove everywhere…') : t('Remove…'), remove, { ask, done })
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
