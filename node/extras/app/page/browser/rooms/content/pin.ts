import { html, nothing, type TemplateResult } from 'lit'
import type { addPin, getPin, recoverPins, showPinStatus } from '../../../../../../files/pins/routes.ts'
import type { PinDocument } from '../../../../../../files/pins/schemas.ts'
import { Action, type Field } from '../../action.ts'
import { get, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { list, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem } from '../../room.ts'
import { t } from '../../words.ts'
import { copiesOf } from './copies.ts'
import { nameAt } from './listing.ts'
import { namesOf } from './names.ts'
import type { Place } from './places.ts'
import { isOwned, keepersOf, rename, unchanged, unpin } from './removal.ts'
import { may, readSelf } from '../../rights.ts'
import './sharing.ts'

/** Shows one pin's holders and why a copy is missing, and changes or removes the pin. */
export class PinDialog extends Dialog {
  #place: Place
  readonly #canChange: boolean
  readonly #self = readSelf(this)
  readonly #shown = new Live(
    this,
    (signal) => {
      const params = { path: this.#place.root }
      return Promise.all([
        get<typeof getPin>('/api/v1/pins/get', params, signal),
        get<typeof showPinStatus>('/api/v1/pins/status', params, signal),
      ])
    },
    { on: ['pin'], restMs: 1000, everyMs: 5000 },
  )
  readonly #doing = new Action(this)

  constructor(place: Place, canChange: boolean) {
    super()
    this.#place = place
    this.#canChange = canChange
  }

  heading = (): string => nameAt(this.#place, this.#shown.value?.[0]) ?? shortCid(this.#place.root)

  content(): TemplateResult {
    const { value, error } = this.#shown
    if (error?.code === 'E_PIN_UNKNOWN') return html`<p role="status">${t('This is no longer pinned.')}</p>`
    if (value === undefined) return html`${missing(error)}`
    const [pin, status] = value
    const others = namesOf(pin).filter((name) => name !== this.heading())
    const canChange = this.#canChange && may(this.#self.value, 'pin.write', 'pin.own')
    const hasFailed = status.copies.some((copy) => copy.status.endsWith('_error'))
    const again = () => post<typeof recoverPins>('/api/v1/pins/recover', { path: pin.cid })
    return html`<p><code>${pin.cid}</code></p>
      ${others.length === 0 ? nothing : html`<p>${t('The same content is also called {0}, and shares these copies.', list(others))}</p>`}
      ${keepersOf(pin) && html`<p>${keepersOf(pin)}</p>`} ${problem(error)}
      ${pin.share && html`<p>${t('Shared with')}: ${list(pin.share)}</p>`}
      <h3>${t('Copies')}</h3>
      <ul class="copies">
        ${copiesOf(status)}
      </ul>
      ${canChange && hasFailed ? this.#doing.button(t('Try again now'), again, { done: () => t('The nodes try again.') }) : nothing}
      ${canChange && !pin.isForeign ? html`<pin-sharing .pin=${pin} .name=${this.heading()} .keepers=${status.hosts?.map(({ host }) => host) ?? []}></pin-sharing>` : nothing}
      ${canChange ? this.#changes(pin) : nothing} ${this.#doing.result}`
  }

  #changes(pin: PinDocument): TemplateResult | typeof nothing {
    if (pin.isForeign) return html`<p class="quiet">${t('This node may change only the pins that it has made.')}</p>`
    const remove = (label: string, allClaims: boolean) => {
      const click = () => unpin(this.#doing, pin, this.heading(), allClaims, () => this.close())
      return html`<button class="danger" @click=${click}>${label}</button>`
    }
    if (!isOwned(pin)) {
      const isForJobs = this.#self.value?.role === 'full' && pin.claims!.every(({ kind }) => kind === 'job')
      return isForJobs ? remove(t('Unpin it anyway…'), true) : nothing
    }
    const name = namesOf(pin).length === 0 ? '' : this.heading()
    const copies = (field: string, label: string, value: number) =>
      html`<label class="field">
        ${label} <input name=${field} type="number" min="-1" max="64" .value=${String(value)} required />
      </label>`
    return html`<h3>${t('Change')}</h3>
      <form @submit=${this.#doing.submit((field) => this.#save(field, pin, name), { done: () => t('Saved.') })}>
        <label class="field">
          ${t('Name')} <input name="name" .value=${name} maxlength="255" ?required=${name !== ''} />
        </label>
        <div class="line">
          ${copies('replicationMin', t('Fewest copies'), pin.replicationMin)}
          ${copies('replicationMax', t('Most copies'), pin.replicationMax)}
        </div>
        <p class="quiet">${t('-1 means every node')}</p>
        <button>${t('Save')}</button>
      </form>
      ${remove(t('Unpin…'), false)}`
  }

  async #save(field: Field, seen: PinDocument, name: string): Promise<void> {
    const [replicationMin, replicationMax] = [Number(field('replicationMin')), Number(field('replicationMax'))]
    await unchanged(seen, name)
    const copies = { path: seen.cid, replicationMin, replicationMax, keepExpiry: true }
    if (replicationMin !== seen.replicationMin || replicationMax !== seen.replicationMax)
      await post<typeof addPin>('/api/v1/pins/add', copies)
    if (field('name') === name) return
    await rename(seen, name, field('name'))
    this.#place = { ...this.#place, name: field('name') }
  }
}

customElements.define('pin-dialog', PinDialog)
