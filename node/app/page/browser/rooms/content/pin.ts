import { html, nothing, type TemplateResult } from 'lit'
import type { addPin, getPin, recoverPins, showPinStatus } from '../../../../../files/pins/routes.ts'
import { allNamesOf } from '../../../../../files/pins/marks/name-text.ts'
import type { PinCopy, PinDocument, PinStatusDocument } from '../../../../../files/pins/schemas.ts'
import type { showValidators } from '../../../../../mesh/chain/routes.ts'
import { Action, type Field } from '../../action.ts'
import { get, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { bytes, date, list, shortCid } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, sentence } from '../../room.ts'
import { t } from '../../words.ts'
import { nameAt } from './listing.ts'
import type { Place } from './places.ts'
import { isOwned, keepersOf, rename, unchanged, unpin } from './removal.ts'
import { may, readSelf } from '../../rights.ts'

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
  readonly #operators = new Live(this, (signal) => get<typeof showValidators>('/api/v1/validators', {}, signal))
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
    const hosts = status.total?.at.filter((holder) => !status.copies.some(({ name }) => name === holder)) ?? []
    const others = allNamesOf(pin).filter((name) => name !== this.heading())
    const canChange = this.#canChange && may(this.#self.value, 'pin.write', 'pin.own')
    const hasFailed = status.copies.some((copy) => copy.status.endsWith('_error'))
    const again = () => post<typeof recoverPins>('/api/v1/pins/recover', { path: pin.cid })
    return html`<p><code>${pin.cid}</code></p>
      ${others.length === 0 ? nothing : html`<p>${t('The same content is also called {0}, and shares these copies.', list(others))}</p>`}
      ${keepersOf(pin) && html`<p>${keepersOf(pin)}</p>`} ${problem(error)}
      ${pin.share && html`<p>${t('Shared with')}: ${list(pin.share)}</p>`}
      <h3>${t('Copies')}</h3>
      <ul class="copies">
        ${copiesOf(status)} ${hosts.map((host) => html`<li class="good">${host} ${t('has it')}</li>`)}
      </ul>
      ${canChange && hasFailed ? this.#doing.button(t('Try again now'), again, { done: () => t('The nodes try again.') }) : nothing}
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
    const name = nameAt(this.#place, pin) ?? ''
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
      ${this.#sharing(pin)} ${remove(t('Unpin…'), false)}`
  }

  #sharing(seen: PinDocument): TemplateResult | typeof nothing {
    const { share = [] } = seen
    const self = this.#self.value
    const all = this.#operators.value?.operators.map(({ name }) => name) ?? []
    const others = all.filter((cell) => cell !== self?.cell && !share.includes(cell))
    if (!may(self, 'share.write') || share.includes('mesh') || others.length === 0) return nothing
    const button = (cell: string) => {
      const work = async () => {
        // The parameter replaces the audience, which may have changed meanwhile.
        const { share: now = [] } = await unchanged(seen, this.heading())
        await post<typeof addPin>('/api/v1/pins/add', { path: seen.cid, share: [...now, cell], keepExpiry: true })
      }
      const verb = t('Share with {0}', cell)
      const loss = t('{0} can then read {1}, and can keep it after the share ends.', cell, this.heading())
      return this.#doing.button(`${verb}…`, work, { ask: { loss, verb }, done: () => t('It is shared.'), class: '' })
    }
    return html`<p class="actions">${others.map(button)}</p>`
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

const WORDS: Partial<Record<PinCopy['status'], string>> = {
  pinned: t('has it'),
  pinning: t('is fetching it'),
  pin_queued: t('will fetch it'),
  pin_error: t('could not fetch it'),
  cluster_error: t('does not answer'),
}

export function copiesOf({ copies }: PinStatusDocument): TemplateResult[] {
  // Reasons contain peer ids, which are replaced with names.
  const named = (text: string) => copies.reduce((told, { peerId, name }) => told.replaceAll(peerId, name), text)
  return copies.map((copy) => copyOf(copy, named))
}

function copyOf({ name, status, reason, progress, proven }: PinCopy, named: (text: string) => string): TemplateResult {
  const part = progress?.totalBytes ? t(' ({0} of {1})', bytes(progress.bytes), bytes(progress.totalBytes)) : ''
  const isBad = status.endsWith('_error')
  return html`<li>
    <span class=${status === 'pinned' ? 'good' : isBad ? 'bad' : ''}
      >${name} ${WORDS[status] ?? status.replaceAll('_', ' ')}</span
    >${part} ${reason === null ? nothing : html`<span class="quiet">${sentence(named(reason.message))}</span>`}
    ${proven === null ? nothing : html`<span class="quiet">${t('Proved {0}.', date(proven))}</span>`}
  </li>`
}

customElements.define('pin-dialog', PinDialog)
