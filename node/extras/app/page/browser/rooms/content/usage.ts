import { html, nothing, svg, type TemplateResult } from 'lit'
import type { showUsage, UsageEntry, UsageTotal } from '../../../../../../files/du/routes.ts'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import { get, list } from '../../api.ts'
import { bytes, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, withCommands } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

/** The style sheet has a colour for each of these, and one for all the others together. */
const LARGEST = 8

/** Entries that overlap have their common blocks in a part of its own, so the parts add up to the store. */
interface Part {
  title: unknown
  tone: string
  ownBytes: number
  bytes?: number
}

/** A picture of what fills this node's store, and the table that explains it. */
class StoreUsage extends Room {
  readonly #rows = new Live(this, (signal) => list<typeof showUsage>('/api/v1/du', { limit: LARGEST }, signal), {
    on: ['pin', 'name'],
    restMs: 2000,
    isCostly: true,
  })
  readonly #folders = new Live(this, (signal) => get<typeof listFolders>('/api/v1/folders', {}, signal))

  override render(): TemplateResult {
    const { value, error } = this.#rows
    const total = value?.find((row) => row.type === 'total')
    if (total === undefined) return html`${missing(error)}`
    const parts = this.#parts(
      value!.filter((row) => row.type === 'entry'),
      total,
    )
    const rows = parts.map(({ title, tone, ownBytes, bytes: size }) => [
      html`<span class="swatch ${tone}"></span> <bdi>${title}</bdi>`,
      bytes(ownBytes),
      size === undefined ? '' : bytes(size),
    ])
    return html`${problem(error)}
      <p>${t('The store of this node holds {0}.', bytes(total.bytes))}</p>
      ${parts.length === 0 ? nothing : [barOf(parts), tableOf([t('What'), t('Takes alone'), t('With common blocks')], rows)]}`
  }

  #parts(entries: readonly UsageEntry[], { sharedBytes, unpinnedBytes }: UsageTotal): Part[] {
    const own = entries.map((entry, at) => ({ ...entry, title: this.#title(entry), tone: `tone-${at}` }))
    const rest = [
      { title: t('Blocks that several of these have in common'), tone: 'common', ownBytes: sharedBytes },
      { title: withCommands(t('Not pinned; `kairos repo gc` frees it')), tone: 'unpinned', ownBytes: unpinnedBytes },
    ]
    return [...own, ...rest.filter(({ ownBytes }) => ownBytes > 0)]
  }

  #title({ kind, name, cid }: UsageEntry): string {
    if (kind === 'name' || kind === 'pin') return name || shortCid(cid ?? '')
    if (kind === 'tenant') return t('Copies for {0}', name)
    if (kind === 'others') return t('Everything else')
    if (kind === 'epochs') return t('Epochs')
    if (kind !== 'folder') return name === '' ? kind : `${kind}: ${name}`
    const folder = this.#folders.value?.folders.find(({ id }) => id === name)
    return `${t('Private folder')}: ${folder?.name ?? name.slice(0, 12)}`
  }
}

function barOf(parts: readonly Part[]): TemplateResult {
  const whole = parts.reduce((sum, { ownBytes }) => sum + ownBytes, 0) || 1
  let left = 0
  const pieces = parts.map(({ tone, ownBytes }) => {
    const [x, width] = [left, (100 * ownBytes) / whole]
    left += width
    return svg`<rect class=${tone} x="${x}%" width="${width}%" height="100%" />`
  })
  return html`<svg class="usage" role="img" aria-label=${t('The share of each row in the store')}>${pieces}</svg>`
}

customElements.define('store-usage', StoreUsage)
