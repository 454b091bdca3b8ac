import { html, nothing, type TemplateResult } from 'lit'
import type { listEpochs, showValidators } from '../../../../../../mesh/chain/routes.ts'
import type { EpochRow, ValidatorsDocument } from '../../../../../../mesh/chain/schemas.ts'
import type { showStatus } from '../../../../../../ops/status/routes.ts'
import { get, list } from '../../api.ts'
import { showDialog } from '../../dialog.ts'
import { clock, count, date, shortCid } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { readSelf } from '../../rights.ts'
import { missing, Room, sentence, withCommands } from '../../room.ts'
import { tableOf } from '../../table.ts'
import type { CheckedFile } from '../../verified.ts'
import { hrefOf, placeAt } from '../content/places.ts'
import { describeChecked, openEpoch, percent } from './epoch.ts'
import './motions.ts'
import { describeHeadline, describeSigned, titleOf } from './signed.ts'
import { t } from '../../words.ts'

const PAGE = 20
const MOST = 1000
const DAY_MS = 86_400_000

/** Shows the chain: its operators, their motions, and each epoch with its proof. */
export default class ChainRoom extends Room {
  #limit = PAGE
  #checked: CheckedFile | undefined
  readonly #epochs = new Live(
    this,
    (signal) => list<typeof listEpochs>('/api/v1/epochs', { limit: this.#limit }, signal),
    { kept: 'epochs', on: ['epoch'], restMs: 1000 },
  )
  readonly #validators = new Live(this, (signal) => get<typeof showValidators>('/api/v1/validators', {}, signal), {
    kept: 'validators',
    // A resolution begins to hold some epochs after its motion has passed.
    on: ['motion', 'cell', 'epoch'],
    restMs: 2000,
    everyMs: 30_000,
  })
  readonly #problem = new Live(
    this,
    async (signal) => (await get<typeof showStatus>('/api/v1/status', {}, signal)).chain.problem,
    { on: ['epoch', 'peer.connected', 'peer.disconnected'], restMs: 2000, everyMs: 5000 },
  )
  readonly #self = readSelf(this)
  readonly #inviting = new Action(this)
  readonly #checking = new Action(this)

  override render(): TemplateResult {
    const [epochs, validators] = [this.#epochs.value, this.#validators.value]
    const halt = this.#problem.value
    return html`<h1>${t('Chain')}</h1>
      <p class="quiet">
        ${t('The operators sign a shared record of the mesh, one epoch at a time. Anybody can verify it.')}
      </p>
      ${halt && html`<p class="problem">${halt.code === 'E_MESH_NO_QUORUM' ? t('The chain has halted, so no vote is counted until it goes on.') : nothing} ${sentence(halt.message)}</p>`}
      <section>
        <header class="head">
          <h2>${t('Operators')}</h2>
          ${this.#invitation()}
        </header>
        ${this.#inviting.result} ${validators === undefined ? missing(this.#validators.error) : operatorsOf(validators)}
      </section>
      <section>
        <h2>${t('Motions')}</h2>
        <chain-motions .validators=${validators} .canChange=${this.canChange}></chain-motions>
      </section>
      ${resolutionsOf(validators)}
      <section>
        <h2>${t('Check a file')}</h2>
        <p class="quiet">${t('Verify a saved epoch in this browser. The file is not uploaded.')}</p>
        <label class="button file">${t('Choose a file')} <input type="file" @change=${this.#check} /></label>
        <div role="status">
          ${this.#checked === undefined ? nothing : html`<p><span class="good">${t('The file is genuine.')}</span> ${describeChecked(this.#checked)}</p>`}
        </div>
        ${this.#checking.result}
      </section>
      <section>
        <h2>${t('Epochs')}</h2>
        ${epochs === undefined ? missing(this.#epochs.error) : this.#table(epochs)}
      </section>`
  }

  #table(epochs: readonly EpochRow[]): TemplateResult {
    if (epochs.length === 0) return html`<p class="quiet">${t('No epoch is final yet.')}</p>`
    // Each epoch keeps the headline of its time, so a row names its source if that is not the one of the column.
    const source = epochs.find(({ tGlobal }) => tGlobal)?.tGlobal!.source ?? 'clocks'
    const values = epochs.map(({ tGlobal }) =>
      tGlobal?.source === source
        ? describeSigned({ ...tGlobal, tGlobal: tGlobal.value })
        : tGlobal && describeHeadline(tGlobal),
    )
    const hasValues = values.some(Boolean)
    const more = () => {
      this.#limit = Math.min(MOST, this.#limit * 3)
      this.#epochs.refresh()
    }
    const rows = epochs.map(({ height, time, proposerName }, at) => [
      html`<button class="link" @click=${() => openEpoch(height)}>${count(height)}</button>`,
      Date.now() - Date.parse(time) < DAY_MS ? clock(Date.parse(time)) : date(time),
      proposerName,
      ...(hasValues ? [values[at]] : []),
    ])
    const titles = [t('Epoch'), t('Not before'), t('Proposed by'), ...(hasValues ? [titleOf(source)] : [])]
    return html`${tableOf(titles, rows, hasValues ? [t('Proposed by')] : [])}
    ${epochs.length < this.#limit || this.#limit === MOST ? nothing : html`<p><button @click=${more}>${t('Show more')}</button></p>`}
    ${epochs.length < MOST ? nothing : html`<p class="quiet">${withCommands(t('Only the newest {0} epochs are shown. `kairos epoch ls --from HEIGHT` lists older ones.', count(MOST)))}</p>`}`
  }

  /** Only a validator can propose the admission. */
  #invitation(): TemplateResult | typeof nothing {
    const members = this.#validators.value?.operators.flatMap((operator) => operator.members) ?? []
    const isValidator = members.some((one) => one.isValidator && one.peerId === this.#self.value?.peerId)
    const invite = () => showDialog(() => import('./invite-owner.ts'))
    return this.canChange && isValidator ? this.#inviting.button(t('Invite an owner'), invite) : nothing
  }

  #check(event: Event): void {
    const input = event.target as HTMLInputElement
    const [file] = input.files ?? []
    if (file === undefined) return
    input.value = ''
    this.#checked = undefined
    void this.#checking.run(async () => {
      this.#checked = await (await import('../../verified.ts')).checkFile(file)
    })
  }
}

function resolutionsOf(validators: ValidatorsDocument | undefined): TemplateResult | typeof nothing {
  const rows = validators?.resolutions?.map(({ name, document, height }) => [
    name,
    html`<a href=${hrefOf(placeAt(document))} title=${document}><code>${shortCid(document)}</code></a>`,
    count(height),
  ])
  if (rows === undefined || rows.length === 0) return nothing
  return html`<section>
    <h2>${t('Resolutions')}</h2>
    ${tableOf([t('Name'), t('Document'), t('Holds from epoch')], rows)}
  </section>`
}

function operatorsOf({ operators, toleratedFaults }: ValidatorsDocument): TemplateResult {
  const total = operators.reduce((sum, { weight }) => sum + weight, 0)
  const rows = operators.map(({ name, weight, members }) => [
    name,
    percent(weight / total),
    members.flatMap((member) => (member.isValidator ? member.name : [])).join(', ') || t('none'),
  ])
  return html`${tableOf([t('Operator'), t('Weight'), t('Validators')], rows)}
    <p class="quiet">
      ${toleratedFaults === 0 ? t('With fewer than four operators, the chain relies on each of them.') : t('The chain tolerates faults in {0} of them.', toleratedFaults)}
    </p>`
}

customElements.define('chain-room', ChainRoom)
