import { html, nothing, type TemplateResult } from 'lit'
import type {
  createSpace,
  getRegister,
  listRegisters,
  listSpaces,
  observeRegister,
  RegisterDocument,
  removeRegister,
  setRegister,
} from '../../../../../state/registers/routes.ts'
import { get, list, post } from '../../api.ts'
import { date } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { may, readSelf } from '../../rights.ts'
import { missing, problem, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { pager } from './pager.ts'
import { deleteButton, editButton, valueText, type Seen } from './value.ts'

const PAGE = 50

/** The registers of one space. A person resolves concurrent values by choosing the one to keep. */
class RegisterList extends Room {
  #chosen = ''
  #onlyConflicts = false
  /** For each page before the shown one, its last key. */
  #cursors: string[] = []
  readonly #self = readSelf(this)
  readonly #doing = new Action(this)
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
    const { spaces = [], space, registers = [] } = value ?? {}
    const canWrite = this.canChange && may(this.#self.value, 'reg.write')
    const canWriteHere = canWrite && space?.isWritable === true
    const title = t('Add a register')
    const heading = html`<header class="head">
        <h2>${t('Registers')}</h2>
        ${canWriteHere ? editButton(title, { title, key: `${space.name}/`, write: writeOver('none'), reread }) : nothing}
      </header>
      <p class="quiet">
        ${t('Several cells can write a register, even offline. Concurrent values stay until somebody chooses one.')}
      </p>
      ${canWrite && value !== undefined ? this.#spaceForm() : nothing} ${this.#doing.result}`
    if (value === undefined) return html`${heading} ${missing(error)}`
    if (space === undefined)
      return html`${heading}
        <p class="none">${t('Registers belong to a space, and this node has none yet.')}</p>`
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
      ${problem(error)} ${shown.length === 0 ? html`<p class="none">${t('There are no registers here.')}</p>` : nothing}
      ${shown.map((register) => this.#register(register, canWriteHere))}
      <p class="line">${pager(this.#cursors, last, (cursors) => this.#show(cursors))}</p>`
  }

  #spaceForm(): TemplateResult {
    const create = this.#doing.submit(async (field, form) => {
      await post<typeof createSpace>('/api/v1/spaces/create', { name: field('name') })
      form.reset()
      this.#chosen = field('name')
      this.#show([])
    })
    return html`<form class="line" @submit=${create}>
      <input name="name" aria-label=${t('Name of the space')} placeholder=${t('Name of the space')} required />
      <button>${t('Create a space')}</button>
    </form>`
  }

  /** The node refuses each change if a value has arrived that the person has not seen. */
  #register({ key, version: was, values, entangled }: RegisterDocument, canWrite: boolean): TemplateResult {
    const keep = (pick: string) =>
      this.#doing.button(
        t('Keep this value'),
        () => post<typeof observeRegister>('/api/v1/registers/observe', { key, rule: 'pick', pick, was }),
        { ask: { loss: t('The other values of {0} are lost.', key), verb: t('Keep this value') }, class: '' },
      )
    const editing = { title: t('Change {0}', key), key, value: values[0]?.value ?? '', write: writeOver(was), reread }
    const controls = html`<span class="controls">
      ${editButton(t('Change…'), editing)}
      ${deleteButton(this.#doing, key, () => post<typeof removeRegister>('/api/v1/registers/rm', { key, was }))}
    </span>`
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
            ${canWrite ? (values.length > 1 ? keep(id) : controls) : nothing}
          </div>`,
      )}
    </article>`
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
    this.#found.change()
  }
}

const writeOver = (was: string) => (key: string, value: string) =>
  post<typeof setRegister>('/api/v1/registers/set', { key, value, was })

async function reread(key: string): Promise<Seen> {
  const { version, values } = await get<typeof getRegister>('/api/v1/registers/get', { key })
  const texts = values.flatMap(({ value }) => value ?? [])
  return { value: texts.length === 0 ? undefined : texts.join('\n'), write: writeOver(version) }
}

customElements.define('register-list', RegisterList)
