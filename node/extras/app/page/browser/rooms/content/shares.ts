import { html, nothing, type TemplateResult } from 'lit'
import type { removeFunction } from '../../../../../compute/functions/routes.ts'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import type { showNameHistory, unpublishName } from '../../../../../../files/names/routes.ts'
import type { followName } from '../../../../../../files/pins/follow-routes.ts'
import type { addPin, removePin } from '../../../../../../files/pins/routes.ts'
import type { removePeer } from '../../../../../../mesh/cell/routes.ts'
import type { confirmShares, endShare, listShares, ShareRow } from '../../../../../../mesh/shares/routes.ts'
import type { removeSpace } from '../../../../../state/registers/routes.ts'
import { get, post, refusalOf } from '../../api.ts'
import { count, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { may, readSelf } from '../../rights.ts'
import { missing, problem, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { shareKindText } from './kind-words.ts'
import { folderPath } from './listing.ts'

const MAX_ROWS = 1000
/** Each data set costs a request. The copies of further ones keep their own rows. */
const MAX_MERGED = 100

/** The row of a data set also stands for the copies at its keepers. */
type Row = ShareRow & { keepers?: string[] }

async function listRows(signal: AbortSignal): Promise<Row[]> {
  const { shares } = await get<typeof listShares>('/api/v1/shares', {}, signal)
  const ofKind = (kind: string) => shares.filter((row) => row.kind === kind && !row.isUnconfirmed)
  const [named, copies] = [ofKind('name'), ofKind('copy')]
  const merged = new Set<Row>()
  for (const row of copies.length === 0 ? [] : named.slice(0, MAX_MERGED)) {
    // A keeper has an earlier version until it has got the newest.
    const asked = get<typeof showNameHistory>('/api/v1/names/history', { name: row.name }, signal)
    const cids = (await asked.catch(() => undefined))?.versions.map(({ cid }) => cid) ?? []
    const isReader = (cell: string) => row.audience.includes(cell) || row.audience.includes('mesh')
    const own = copies.filter(({ name, audience }) => cids.includes(name) && audience.every(isReader))
    for (const copy of own) merged.add(copy)
    Object.assign(row, { keepers: [...new Set(own.flatMap(({ audience }) => audience))].sort() })
  }
  return shares.filter((row) => !merged.has(row))
}

/** Everything that leaves the cell. */
class ShareList extends Room {
  readonly #shares = new Live(this, listRows, { on: ['pin', 'name'], everyMs: 5000, isCostly: true })
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal))
  readonly #self = readSelf(this)
  readonly #doing = new Action(this)

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#shares
    if (value === undefined) return missing(error)
    const waiting = value.filter((one) => one.isUnconfirmed)
    const shown = [...waiting, ...value.filter((one) => !one.isUnconfirmed)].slice(0, MAX_ROWS)
    const advice = t('Unconfirmed rows come from a backup, and give no access until you confirm them.')
    return html`<p class="quiet">${t('When a share ends, other cells keep what they have already got.')}</p>
      ${waiting.length === 0 ? nothing : html`<p class="watch">${advice}</p>`} ${problem(error)} ${this.#doing.result}
      ${tableOf(
        [t('Name'), t('Kind'), t('Shared with'), t('To end it')],
        shown.map((one) => [
          html`<bdi title=${one.name}>${this.#nameOf(one)}</bdi>`,
          shareKindText(one.kind),
          this.#readers(one),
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

  #end(row: Row): unknown {
    if (row.ending === null) return html`<span class="quiet">${t('always shared')}</span>`
    const name = this.#nameOf(row)
    const ending = endingOf(row, name)
    if (!this.canChange || !may(this.#self.value, 'share.write') || !ending) return html`<code>${row.end}</code>`
    const button = (verb: string, { loss, work }: Ending) =>
      this.#doing.button(verb, work, { ask: { loss, verb }, done: () => t('The share has ended.'), class: 'link' })
    const isDivisible = row.audience.length > 1 && (row.ending.verb === 'share rm' || row.kind === 'copy')
    if (!isDivisible) return button(t('End the share'), ending)
    const each = row.audience.map((cell) => button(t('End it for {0}', cell), endingOf(row, name, cell)!))
    return [...each, button(t('End it for all'), ending)]
  }

  #readers(row: Row): TemplateResult {
    const { kind, name, audience, keepers = [], isUnconfirmed } = row
    const readers = audience.join(', ')
    if (keepers.length > 0)
      return html`${readers}
        <p class="quiet">${t('Copies at: {0}', keepers.join(', '))}</p>`
    if (!isUnconfirmed) return html`${readers}`
    const confirm = () => post<typeof confirmShares>('/api/v1/shares/confirm', { kind, name })
    const loss = t('{0} then has the access that it had when the backup was made.', this.#nameOf(row))
    const options = { ask: { loss, verb: t('Confirm') }, done: () => t('It is confirmed.'), class: 'link' }
    return html`${readers}
      <b class="watch">${t('unconfirmed')}</b>
      ${this.canChange ? this.#doing.button(t('Confirm'), confirm, options) : nothing}`
  }
}

interface Ending {
  work: () => Promise<unknown>
  loss: string
}

/** The copies of a data set end only for the cells that are named. */
async function endShareOf({ kind, name, audience, keepers = [] }: Row, only: string | undefined): Promise<unknown> {
  const end = (from?: string[]) => post<typeof endShare>('/api/v1/shares/rm', { kind, name, ...(from && { from }) })
  if (only !== undefined) return end([only])
  if (keepers.length === 0) return end()
  if (!audience.includes('mesh')) return end(audience)
  await end(keepers)
  return end().catch((error: unknown) => {
    if (refusalOf(error).code !== 'E_SHARE_UNKNOWN') throw error
  })
}

/** Does what the row's command does, and says what that costs. @param only - the one cell for which it ends */
function endingOf(row: Row, shown: string, only?: string): Ending | undefined {
  const { kind, ending, keepers = [] } = row
  const [subject = '', part = ''] = ending!.args
  const audience = only === undefined ? row.audience : [only]
  const readers = audience.join(', ')
  const unread = t('{0} can then no longer be read by: {1}.', shown, readers)
  const released = t('The copy of {0} is then released by: {1}.', shown, readers)
  const repin = (change: object) =>
    post<typeof addPin>('/api/v1/pins/add', { path: subject, ...change, keepExpiry: true })
  const follow = () => post<typeof followName>('/api/v1/names/follow', { name: subject, pin: {}, public: false })
  switch (ending!.verb) {
    case 'share rm': {
      const cells = keepers.filter((cell) => cell === (only ?? cell)).join(', ')
      const copies = cells && t('The copy of {0} is then released by: {1}.', shown, cells)
      return { loss: `${unread} ${copies}`, work: () => endShareOf(row, only) }
    }
    case 'pin add':
      if (kind === 'copy') return { loss: released, work: () => repin({ without: audience }) }
      return { loss: unread, work: part === '--follow' ? follow : () => repin({ public: false }) }
    case 'pin rm':
      return {
        loss: `${unread} ${t('Every node may then delete its copy of {0}.', shown)}`,
        work: () => post<typeof removePin>('/api/v1/pins/rm', { path: subject }),
      }
    case 'name unpublish':
      return { loss: unread, work: () => post<typeof unpublishName>('/api/v1/names/unpublish', { name: subject }) }
    case 'function rm':
      return {
        loss: t('The function {0} is then removed with all its versions.', shown),
        work: () => post<typeof removeFunction>('/api/v1/functions/remove', { name: subject }),
      }
    case 'space rm':
      return {
        loss: t('The space {0} is then removed from every node. A space that holds values is kept.', shown),
        work: () => post<typeof removeSpace>('/api/v1/spaces/rm', { name: subject }),
      }
    case 'member rm':
      return {
        // A node that waits for its confirmation cannot connect, so it cannot be asked.
        loss: `${t('{0} permanently loses its vote and its membership. To rejoin, it needs a new key and a ticket.', shown)} ${t('Whatever it cannot hand in will be lost.')}`,
        work: () => post<typeof removePeer>('/api/v1/peers/rm', { peer: subject, lost: true }),
      }
    case 'folder hosts': {
      const left = row.audience.filter((cell) => !audience.includes(cell))
      return { loss: released, work: () => post(folderPath(subject, 'hosts'), { with: left } as never, 'PUT') }
    }
    case 'folder unlink':
      return { loss: unread, work: () => post(folderPath(subject, 'links', part), {} as never, 'DELETE') }
    case 'folder unshare':
      // The row of a restored folder stands for all its devices, and names none.
      if (part === 'NODE') return undefined
      return { loss: unread, work: () => post(folderPath(subject, 'nodes', part), {} as never, 'DELETE') }
    default:
      return undefined
  }
}

customElements.define('share-list', ShareList)
