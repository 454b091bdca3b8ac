import { html, nothing, type TemplateResult } from 'lit'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import type { ReceivedRow } from '../../../../../../mesh/shares/received.ts'
import { Action } from '../../action.ts'
import { get } from '../../api.ts'
import { present } from '../../dialog.ts'
import { count, list, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { problemOfPart, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { shareKindText } from './kind-words.ts'
import { hrefOf } from './places.ts'
import { listReceived } from './received-list.ts'

const MAX_ROWS = 1000
const ROOMS: Partial<Record<string, string>> = { signal: '#/coherence', space: '#/data' }

/** What other owners share with this cell. It shows nothing in a mesh of one owner. */
class ReceivedShares extends Room {
  readonly #received = new Live(this, listReceived, { on: ['share'], everyMs: 15_000, isCostly: true })
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal), {
    on: ['folder'],
    restMs: 5000,
  })
  readonly #opening = new Action(this)

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#received
    if (value === undefined) return problemOfPart(error)
    const { rows, silent, partial } = value
    const cells = rows.slice(0, MAX_ROWS).map((row) => [this.#name(row), shareKindText(row.kind), row.cell])
    return html`<section>
      <h2>${t('Shared with you')}</h2>
      ${problemOfPart(error)} ${this.#opening.result}
      ${rows.length > 0 ? tableOf([t('Name'), t('Kind'), t('Shared by')], cells) : nothing}
      ${rows.length + silent.length === 0 ? html`<p class="quiet">${t('No other owner shares anything with this cell.')}</p>` : nothing}
      ${rows.length > MAX_ROWS ? html`<p class="quiet">${t('{0} more', count(rows.length - MAX_ROWS))}</p>` : nothing}
      ${silent.length === 0 ? nothing : html`<p class="watch">${t('No answer came from {0}.', list(silent))} ${t('This list may be incomplete.')}</p>`}
      ${partial.length === 0 ? nothing : html`<p class="quiet">${t('This list has only the first shares of {0}.', list(partial))}</p>`}
    </section>`
  }

  #name(row: ReceivedRow): TemplateResult {
    const { cell, kind, name, label, read } = row
    const link = (href: string, text: string) => html`<a href=${href}><bdi>${text}</bdi></a>`
    if (kind === 'name') return link(hrefOf({ source: 'pin', root: `@${cell}/${name}`, path: [], name }), name)
    if (kind === 'pin')
      return link(
        hrefOf({ source: 'pin', root: name, path: [], ...(label && { name: label }) }),
        label ?? shortCid(name),
      )
    if (kind === 'folder') return this.#folder(row)
    const room = ROOMS[kind]
    return typeof room === 'string' ? link(room, name) : html`<code>${read ?? name}</code>`
  }

  /** Only a device of a folder can read its name. */
  #folder({ name: id, label }: ReceivedRow): TemplateResult {
    const synced = this.#folders.value?.folders.find((folder) => folder.id === id)?.name
    if (synced !== undefined)
      return html`<a href=${hrefOf({ source: 'folder', root: synced, path: [] })}><bdi>${synced}</bdi></a>`
    if (label === null)
      return html`${id.slice(0, 12)} <span class="quiet">${t('for another device of this cell')}</span>`
    const accept = async () =>
      present(Object.assign(new (await import('./accept-folder.ts')).default(), { wanted: id }))
    return html`<bdi>${label}</bdi>
      ${this.canChange ? this.#opening.button(t('Sync it here…'), accept, { class: 'link' }) : nothing}`
  }
}

customElements.define('received-shares', ReceivedShares)
