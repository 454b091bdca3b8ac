import { html, nothing, type TemplateResult } from 'lit'
import type { getName, setName } from '../../../../../../files/names/routes.ts'
import type { addPin } from '../../../../../../files/pins/routes.ts'
import type { PinDocument } from '../../../../../../files/pins/schemas.ts'
import type { listShares } from '../../../../../../mesh/shares/routes.ts'
import { Action } from '../../action.ts'
import { ApiError, get, post } from '../../api.ts'
import { Live } from '../../live.ts'
import { may, readSelf } from '../../rights.ts'
import { Room } from '../../room.ts'
import { t } from '../../words.ts'
import { listOtherCells } from '../chain/operators.ts'
import { isOwned, unchanged } from './removal.ts'

type Way = 'share' | 'with'

/** Lets another owner read a pin or keep a copy of it. The readers and keepers of a data set get each new version too. */
class PinSharing extends Room {
  static override properties = { pin: { attribute: false }, name: { attribute: false }, keepers: { attribute: false } }
  declare pin: PinDocument
  declare name: string
  /** The cells that have been asked to keep this content. */
  declare keepers: string[]
  readonly #self = readSelf(this)
  readonly #cells = new Live(this, listOtherCells)
  readonly #isDataSet = new Live(this, (signal) => this.#isNewestOfSet(signal), { on: ['name'] })
  readonly #doing = new Action(this)

  override render(): TemplateResult | typeof nothing {
    const [{ share = [] }, self, isDataSet] = [this.pin, this.#self.value, this.#isDataSet.value]
    if (isDataSet === undefined || !(isDataSet || isOwned(this.pin))) return nothing
    const cells = this.#cells.value ?? []
    const readers =
      may(self, 'share.write') && !share.includes('mesh') ? cells.filter((one) => !share.includes(one)) : []
    const keepers = may(self, 'pin.host') ? cells.filter((one) => !this.keepers.includes(one)) : []
    return html`<p class="actions">
        ${readers.map((cell) => this.#button('share', cell))} ${keepers.map((cell) => this.#button('with', cell))}
      </p>
      ${this.#doing.result}`
  }

  async #isNewestOfSet(signal: AbortSignal): Promise<boolean> {
    const newest = await get<typeof getName>('/api/v1/names/get', { name: this.name }, signal).catch(
      (error: unknown) => {
        if (!(error instanceof ApiError && /^E_(NAME_|CID_|INVALID|FORBIDDEN)/.test(error.code))) throw error
      },
    )
    return newest?.kind === 'set' && newest.cid === this.pin.cid && !newest.name.includes('/')
  }

  #button(way: Way, cell: string): TemplateResult {
    const isDataSet = this.#isDataSet.value
    const verb = way === 'share' ? t('Share with {0}', cell) : t('Ask {0} to keep a copy', cell)
    const loss = [
      t('{0} can then read {1}, and can keep it after the share ends.', cell, this.name),
      isDataSet ? t('This also applies to each later version.') : t('This applies only to this version.'),
    ].join(' ')
    const work = () => (isDataSet ? this.#addToName(way, cell) : this.#addToPin(way, cell))
    const done = () => (way === 'share' ? t('It is shared.') : t('The list of copies shows the answer of {0}.', cell))
    return this.#doing.button(`${verb}…`, work, { ask: { loss, verb }, done, class: '' })
  }

  async #addToPin(way: Way, cell: string): Promise<unknown> {
    // The parameter `share` replaces the audience, which may have changed meanwhile.
    const { cid, share = [] } = await unchanged(this.pin, this.name)
    const change = way === 'share' ? { share: [...share, cell] } : { with: [cell] }
    return post<typeof addPin>('/api/v1/pins/add', { path: cid, ...change, keepExpiry: true })
  }

  /** Both parameters replace the earlier lists. Only the list of shares tells the readers of the name from those of its content. */
  async #addToName(way: Way, cell: string): Promise<unknown> {
    const { name, pin } = this
    const { shares } = await get<typeof listShares>('/api/v1/shares', {})
    const readers = shares.find((row) => row.kind === 'name' && row.name === name && !row.isUnconfirmed)?.audience ?? []
    const isMesh = readers.includes('mesh')
    const keepers = this.keepers.filter((one) => isMesh || readers.includes(one))
    const share = isMesh ? readers : [...new Set([...readers, cell])]
    const change = { share, ...(way === 'with' && { with: [...keepers, cell] }) }
    return post<typeof setName>('/api/v1/names/set', { name, cid: pin.cid, was: pin.cid, ...change })
  }
}

customElements.define('pin-sharing', PinSharing)
