import { html, nothing, type TemplateResult } from 'lit'
import type {
  listRegisters,
  listSpaces,
  observeRegister,
  RegisterDocument,
} from '../../../../../state/registers/routes.ts'
import { get, list, post } from '../../api.ts'
import { date } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, noneYet, problem, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { pager } from './pager.ts'
import { valueText } from './value.ts'

const PAGE = 50

/** The registers of one space. A person resolves concurrent values by choosing the one to keep. */
class RegisterList extends Room {
  #chosen = ''
  #onlyConflicts = false
  /** For each page before the shown one, its last key. */
  #cursors: string[] = []
  readonly #resolving = new Action(this)
  readonly #found = new Live(this, (signal) => this.#find(signal), {
    on: ['register'],
    restMs: 100,
    isCostly: true,
    everyMs: 2000,
  })

  async #find(signal: AbortSignal) {
    const { spaces } = await get<typeof listSpaces>('/api/v1/spaces', {}, signal)
    const space = spaces.find(({ name }) => name === this.#chosen) ?? spaces[0]
    if (space === undefined) return { spaces, space, registers: [] }
    const after = this.#cursors.at(-1)
    const params = { prefix: space.name, conflicts: this.#onlyConflicts, limit: PAGE + 1, ...(after && { after }) }
    return { spaces, space, registers: await list<typeof listRegisters>('/api/v1/registers/list', params, signal) }
  }

  override render(): TemplateResult {
    const { value, error } = this.#found
    const heading = html`<h2>${t('Registers')}</h2>
      <p class="quiet">
        ${t('Several cells can write a register, even offline. Concurrent values stay until somebody chooses one.')}
      </p>`
    if (value === undefined) return html`${heading} ${missing(error)}`
    const { spaces, space, registers } = value
    if (space === undefined) return html`${heading} ${noneYet('kairos space create NAME')}`
    const shown = registers.slice(0, PAGE)
    const last = registers.length > PAGE ? shown.at(-1)!.key : undefined
    return html`${heading}
      <p class="line">
        <label
          >${t('Space')}
          <select @change=${this.#choose}>
            ${spaces.map(({ name }) => html`<option .selected=${name === space.name}>${name}</option>`)}
          </select></label
        >
        <label><input type="checkbox" @change=${this.#filter} /> ${t('Only registers with several values')}</label>
      </p>
      ${problem(this.#resolving.error ?? error)}
      ${shown.length === 0 ? html`<p class="none">${t('There are no registers here.')}</p>` : nothing}
      ${shown.map((register) => this.#register(register, this.canChange && space.isWritable))}
      <p class="line">${pager(this.#cursors, last, (cursors) => this.#show(cursors))}</p>`
  }

  #register(register: RegisterDocument, mayResolve: boolean): TemplateResult {
    const { key, values, entangled } = register
    const keep = (id: string) =>
      html`<button ?disabled=${this.#resolving.isBusy} @click=${() => this.#keep(register, id)}>
        ${t('Keep this value')}
      </button>`
    return html`<article>
      <h3>
        ${key}
        ${values.length > 1 ? html`<small class="watch">${t('{0} concurrent values', values.length)}</small>` : ''}
      </h3>
      ${entangled.length > 0 ? html`<p class="quiet">${t('Resolved together with {0}', entangled.join(', '))}</p>` : nothing}
      ${values.map(
        ({ id, value, writer, time }) =>
          html`<div class="line">
            ${value === null ? t('was deleted') : valueText(value)}
            <span class="quiet">${writer}, ${date(time)}</span>
            ${mayResolve && values.length > 1 ? keep(id) : nothing}
          </div>`,
      )}
    </article>`
  }

  /** The node refuses the choice if a value has arrived that the person has not seen. */
  #keep({ key, version }: RegisterDocument, pick: string): void {
    void this.#resolving
      .run(() => post<typeof observeRegister>('/api/v1/registers/observe', { key, rule: 'pick', pick, was: version }))
      .then(() => this.#found.refresh())
  }

  #choose(event: Event): void {
    this.#chosen = (event.target as HTMLSelectElement).value
    this.#show([])
  }

  #filter(event: Event): void {
    this.#onlyConflicts = (event.target as HTMLInputElement).checked
    this.#show([])
  }

  #show(cursors: string[]): void {
    this.#cursors = cursors
    this.#found.refresh()
  }
}

customElements.define('register-list', RegisterList)
