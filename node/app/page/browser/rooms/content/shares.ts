import { html, nothing, type TemplateResult } from 'lit'
import type { removeFunction } from '../../../../../compute/functions/routes.ts'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import type { unpublishName } from '../../../../../files/names/routes.ts'
import type { addPin } from '../../../../../files/pins/routes.ts'
import type { endShare, listShares, ShareRow } from '../../../../../mesh/shares/routes.ts'
import { get, post } from '../../api.ts'
import { count, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, withCommands } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { folderPath } from './listing.ts'

const MAX_ROWS = 1000

/** Everything that leaves the cell. The node reads all its pins for this list, so it is asked only while the list is open. */
class SharesPart extends Room {
  #isOpen = false

  override render(): TemplateResult {
    return html`<details @toggle=${this.#toggle}>
      <summary>${t('What leaves this cell')}</summary>
      ${this.#isOpen ? html`<share-list .canChange=${this.canChange}></share-list>` : nothing}
    </details>`
  }

  #toggle({ target }: Event): void {
    this.#isOpen = (target as HTMLDetailsElement).open
    this.requestUpdate()
  }
}

class ShareList extends Room {
  readonly #shares = new Live(
    this,
    async (signal) => (await get<typeof listShares>('/api/v1/shares', {}, signal)).shares,
    { on: ['pin', 'name'], everyMs: 5000, isCostly: true },
  )
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal))
  readonly #ending = new Action(this)

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#shares
    if (value === undefined) return missing(error)
    const waiting = value.filter((one) => one.isUnconfirmed)
    const shown = [...waiting, ...value.filter((one) => !one.isUnconfirmed)].slice(0, MAX_ROWS)
    const advice = t('Unconfirmed rows come from a backup, and give no access until you run `kairos share confirm`.')
    return html`<p class="quiet">${t('When a share ends, other cells keep what they have already got.')}</p>
      ${waiting.length === 0 ? nothing : html`<p class="watch">${withCommands(advice)}</p>`} ${problem(error)}
      ${this.#ending.result}
      ${tableOf(
        [t('Name'), t('Kind'), t('Shared with'), t('To end it')],
        shown.map((one) => [
          html`<bdi title=${one.name}>${this.#nameOf(one)}</bdi>`,
          one.kind,
          readersOf(one),
          this.#end(one),
        ]),
      )}
      ${value.length > MAX_ROWS ? html`<p class="quiet">${t('{0} more', count(value.length - MAX_ROWS))}</p>` : nothing}`
  }

  /** The home cell knows a folder only by its id, but this node may be one of its devices. */
  #nameOf({ name, label }: ShareRow): string {
    const folder = this.#folders.value?.folders.find(({ id }) => id === name)
    return folder?.name ?? (label || (/^ba[a-z2-7]{50,}$/.test(name) ? shortCid(name) : name))
  }

  #end(row: ShareRow): TemplateResult {
    if (row.end === null) return html`<span class="quiet">${t('always shared')}</span>`
    const work = this.canChange ? endingOf(row) : undefined
    if (work === undefined) return html`<code>${row.end}</code>`
    const [name, others] = [this.#nameOf(row), row.audience.join(', ')]
    const loss =
      row.kind === 'copy'
        ? t('The copy of {0} is then released by: {1}.', name, others)
        : row.kind === 'function'
          ? t('The function {0} is then removed with all its versions.', name)
          : t('{0} can then no longer be read by: {1}.', name, others)
    const options = { ask: { loss, verb: t('End the share') }, done: () => t('The share has ended.'), class: 'link' }
    return this.#ending.button(t('End the share'), work, options)
  }
}

/** Does what the row's command does. Removing a member, a space or a pin ends more than a share, so it has no button here. */
function endingOf({ kind, name, audience, end, isRemovable }: ShareRow): (() => Promise<unknown>) | undefined {
  if (isRemovable) return () => post<typeof endShare>('/api/v1/shares/rm', { kind, name })
  const [, verb, subverb, subject = '', part = ''] = end!.split(' ')
  const change = kind === 'copy' ? { without: audience } : { public: false }
  const endings: Record<string, () => Promise<unknown>> = {
    'pin add': () => post<typeof addPin>('/api/v1/pins/add', { path: name, ...change, keepExpiry: true }),
    'name unpublish': () => post<typeof unpublishName>('/api/v1/names/unpublish', { name: subject }),
    'function rm': () => post<typeof removeFunction>('/api/v1/functions/remove', { name }),
    'folder hosts': () => post(folderPath(name, 'hosts'), { with: [] } as never, 'PUT'),
    'folder unlink': () => post(folderPath(subject, 'links', part), {} as never, 'DELETE'),
    'folder unshare': () => post(folderPath(name, 'nodes', part), {} as never, 'DELETE'),
  }
  // The row of a restored folder stands for all its devices, and names none.
  return part === 'NODE' ? undefined : endings[`${verb} ${subverb}`]
}

function readersOf({ audience, isUnconfirmed }: ShareRow): TemplateResult {
  return html`${audience.join(', ')} ${isUnconfirmed ? html`<b class="watch">${t('unconfirmed')}</b>` : nothing}`
}

customElements.define('shares-part', SharesPart)
customElements.define('share-list', ShareList)
