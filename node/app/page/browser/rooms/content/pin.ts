import { html, nothing, type TemplateResult } from 'lit'
import type { addPin, recoverPins, removePin, showPinStatus } from '../../../../../files/pins/routes.ts'
import type { PinCopy, PinStatusDocument } from '../../../../../files/pins/schemas.ts'
import { get, post } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { bytes, date, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, sentence } from '../../room.ts'
import { TOP } from './places.ts'
import { t } from '../../words.ts'

/** Shows one pin's holders and why a copy is missing, and changes or removes the pin. */
export class PinDialog extends Dialog {
  readonly #cid: string
  readonly #canChange: boolean
  readonly #status = new Live(
    this,
    (signal) => get<typeof showPinStatus>('/api/v1/pins/status', { path: this.#cid }, signal),
    { on: ['pin'], restMs: 1000, everyMs: 5000 },
  )
  readonly #doing = new Action(this)
  #isRemoving = false

  constructor(cid: string, canChange: boolean) {
    super()
    this.#cid = cid
    this.#canChange = canChange
  }

  heading = (): string => this.#status.value?.name || this.#status.value?.fileName || shortCid(this.#cid)

  content(): TemplateResult {
    const { value: pin, error } = this.#status
    if (pin === undefined) return html`${missing(error)}`
    const hosts = pin.total?.at.filter((holder) => !pin.copies.some(({ name }) => name === holder)) ?? []
    return html`<p><code>${pin.cid}</code></p>
      ${problem(error)}
      <h3>${t('Copies')}</h3>
      <ul class="copies">
        ${copiesOf(pin)} ${hosts.map((host) => html`<li class="good">${host} ${t('has it')}</li>`)}
      </ul>
      ${this.#canChange ? this.#changes(pin) : nothing} ${problem(this.#doing.error)}`
  }

  #changes({ cid, name, replicationMin, replicationMax, copies }: PinStatusDocument): TemplateResult {
    const hasFailed = copies.some(({ status }) => status.endsWith('_error'))
    const again = () => this.#do(() => post<typeof recoverPins>('/api/v1/pins/recover', { path: cid }))
    const remove = () =>
      this.#do(async () => {
        await post<typeof removePin>('/api/v1/pins/rm', { path: cid })
        this.close()
        if (location.hash.includes(cid)) location.hash = TOP
      })
    const ask = () => {
      this.#isRemoving = true
      this.requestUpdate()
    }
    return html`${hasFailed ? html`<button ?disabled=${this.#doing.isBusy} @click=${again}>${t('Try again now')}</button>` : nothing}
      <h3>${t('Change')}</h3>
      <form @submit=${this.#change}>
        <label class="line name">${t('Name')} <input name="name" .value=${name} maxlength="255" /></label>
        <label>
          ${t('Copies: from')}
          <input name="min" type="number" min="-1" max="64" .value=${String(replicationMin)} required /> ${t('to')}
          <input name="max" type="number" min="-1" max="64" .value=${String(replicationMax)} required />
          <span class="quiet">${t('-1 means every node')}</span>
        </label>
        <button ?disabled=${this.#doing.isBusy}>${t('Save')}</button>
      </form>
      ${
        this.#isRemoving
          ? html`<div class="problem">
              <p>${t('Every node may then delete its copy.')}</p>
              <button class="danger" ?disabled=${this.#doing.isBusy} @click=${remove}>${t('Unpin')}</button>
            </div>`
          : html`<button class="danger" @click=${ask}>${t('Unpin…')}</button>`
      }`
  }

  #change(event: SubmitEvent): void {
    event.preventDefault()
    const form = new FormData(event.target as HTMLFormElement)
    const [replicationMin, replicationMax] = [Number(form.get('min')), Number(form.get('max'))]
    const options = { path: this.#cid, name: String(form.get('name')), replicationMin, replicationMax }
    this.#do(() => post<typeof addPin>('/api/v1/pins/add', { ...options, keepExpiry: true }))
  }

  #do(work: () => Promise<unknown>): void {
    void this.#doing.run(work).then(() => this.#status.refresh())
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
