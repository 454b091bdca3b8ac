import { html, nothing, type TemplateResult } from 'lit'
import type { addPin } from '../../../../../files/pins/routes.ts'
import type { endShare, listShares, ShareRow } from '../../../../../mesh/shares/routes.ts'
import { get, post } from '../../api.ts'
import { count, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, withCommands } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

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
        shown.map((one) => [nameOf(one), one.kind, readersOf(one), this.#end(one)]),
      )}
      ${value.length > MAX_ROWS ? html`<p class="quiet">${t('{0} more', count(value.length - MAX_ROWS))}</p>` : nothing}`
  }

  #end({ kind, name, label, audience, end, isRemovable }: ShareRow): TemplateResult {
    if (end === null) return html`<span class="quiet">${t('always shared')}</span>`
    const isPublicPin = kind === 'public' && !name.startsWith('@')
    if (!this.canChange || !(isRemovable || isPublicPin)) return html`<code>${end}</code>`
    const work = (): Promise<unknown> =>
      isPublicPin
        ? post<typeof addPin>('/api/v1/pins/add', { path: name, public: false, keepExpiry: true })
        : post<typeof endShare>('/api/v1/shares/rm', { kind, name })
    const loss = t('{0} can then no longer be read by: {1}.', label ?? name, audience.join(', '))
    const options = { ask: { loss, verb: t('End the share') }, done: () => t('The share has ended.'), class: 'link' }
    return this.#ending.button(t('End the share'), work, options)
  }
}

function nameOf({ name, label }: ShareRow): TemplateResult {
  return html`<bdi title=${name}>${label ?? (/^ba[a-z2-7]{50,}$/.test(name) ? shortCid(name) : name)}</bdi>`
}

function readersOf({ audience, isUnconfirmed }: ShareRow): TemplateResult {
  return html`${audience.join(', ')} ${isUnconfirmed ? html`<b class="watch">${t('unconfirmed')}</b>` : nothing}`
}

customElements.define('shares-part', SharesPart)
customElements.define('share-list', ShareList)
