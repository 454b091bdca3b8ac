import { html, nothing, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import type { showUsage, UsageEntry } from '../../../../../../files/du/routes.ts'
import type { revertName } from '../../../../../../files/names/routes.ts'
import type { showNameHistory } from '../../../../../../files/pins/name-routes.ts'
import type { NameHistoryDocument, VersionRow } from '../../../../../../files/pins/name-schemas.ts'
import { Action } from '../../action.ts'
import { get, list, post } from '../../api.ts'
import { bytes, count, exactDate } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, problemOfPart, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { hrefOf } from './places.ts'
import { MAX_VERSIONS } from './removal.ts'
import './version-diff.ts'

const FIRST = 20

const titleOf = ({ number }: VersionRow): string => (number === undefined ? t('Version') : t('Version {0}', number))

/** Lists the versions of one name, the newest first. It compares two of them, and goes back to one. */
class NameVersions extends Room {
  name!: string
  #limit = FIRST
  #compared: { from: VersionRow; to: VersionRow } | undefined
  readonly #history = new Live(
    this,
    (signal) =>
      get<typeof showNameHistory>(
        '/api/v1/names/history',
        { name: this.name, limit: this.#limit, copies: true },
        signal,
      ),
    { on: ['pin', 'name'], restMs: 1000 },
  )
  readonly #usage = new Live(
    this,
    (signal) => list<typeof showUsage>('/api/v1/du', { path: this.name, limit: MAX_VERSIONS }, signal),
    { on: ['pin', 'name'], restMs: 1000, isCostly: true },
  )
  readonly #reverting = new Action(this)

  override render(): TemplateResult {
    const { value, error } = this.#history
    if (value === undefined) return html`${missing(error)}`
    const more = (): void => {
      this.#limit = Math.min(MAX_VERSIONS, this.#limit * 4)
      this.#history.refresh()
    }
    const rest =
      value.versions.length < MAX_VERSIONS
        ? html`<button class="link" @click=${more}>${t('Show older ones')}</button>`
        : html`<p class="quiet">${t('These are the newest {0}.', count(MAX_VERSIONS))}</p>`
    return html`${problem(error)} ${this.#reverting.result}
      <ul aria-label=${t('Versions of {0}', this.name)}>
        ${value.versions.map((version, at) => this.#row(value, version, value.versions[at + 1]))}
      </ul>
      ${value.next === null ? nothing : rest} ${this.#total()}`
  }

  #total(): TemplateResult | typeof nothing {
    const { value, error } = this.#usage
    const total = value?.find((row) => row.type === 'total')
    if (total !== undefined)
      return html`<p class="quiet">${t('Together they take {0} on this node’s disk.', bytes(total.bytes))}</p>`
    // A node that holds no version cannot measure the name.
    return /^E_(PIN_UNKNOWN|CID_|NAME_)/.test(error?.code ?? '') ? nothing : problemOfPart(error)
  }

  #row(history: NameHistoryDocument, version: VersionRow, before: VersionRow | undefined): TemplateResult {
    const { number, cid, time, by, bytes: size, total } = version
    const usage = this.#usage.value?.find((row): row is UsageEntry => row.type === 'entry' && row.number === number)
    const facts = [
      exactDate(time),
      history.names[by] ?? by,
      size === undefined ? [] : bytes(size),
      usage === undefined ? [] : t('dropping it frees {0}', bytes(usage.ownBytes)),
      total === undefined ? [] : t('Copies: {0} of {1}', total.held, total.planned),
    ]
    const isOpen = this.#compared?.to.time === time && this.#compared.to.number === number
    const compare = html`<button
      class="link"
      aria-label=${t('What changed in {0}', titleOf(version))}
      aria-expanded=${isOpen}
      @click=${() => this.#compare(isOpen ? undefined : before, version)}
    >
      ${t('What changed')}
    </button>`
    const canRevert = this.canChange && number !== undefined && cid !== history.versions[0]!.cid
    return html`<li>
      <a href=${hrefOf({ source: 'pin', root: cid, path: [], name: this.name })}>${titleOf(version)}</a>
      <span class="quiet">${facts.flat().join(' · ')}</span>
      ${before === undefined ? nothing : compare} ${canRevert ? this.#revert(number, history) : nothing}
      ${isOpen ? this.#changes(history.versions) : nothing}
    </li>`
  }

  #compare(from: VersionRow | undefined, to: VersionRow): void {
    this.#compared = from && { from, to }
    this.requestUpdate()
  }

  #changes(versions: readonly VersionRow[]): TemplateResult {
    const { from, to } = this.#compared!
    const earlier = versions.slice(versions.findIndex(({ number }) => number === to.number) + 1)
    const choose = ({ target }: Event) => this.#compare(earlier[(target as HTMLSelectElement).selectedIndex], to)
    const diff = html`<version-diff .name=${this.name} .from=${from.cid} .to=${to.cid}></version-diff>`
    return html`<div class="changes">
      <label>
        ${t('Compared with')}
        <select @change=${choose}>
          ${earlier.map((one) => html`<option .selected=${one.number === from.number}>${titleOf(one)}</option>`)}
        </select>
      </label>
      ${keyed(`${from.cid} ${to.cid}`, diff)}
    </div>`
  }

  #revert(number: number, { name, kind, keep }: NameHistoryDocument): TemplateResult {
    const verb = t('Go back to version {0}', number)
    const loss = [
      t('The content of version {0} becomes the next version of {1}.', number, name),
      keep === undefined ? t('All versions stay.') : t('Its rule for old versions ({0}) may then drop some.', keep),
      kind === 'set' ? t('Whoever reads or keeps it gets this content too.') : '',
    ].join(' ')
    const work = () => post<typeof revertName>('/api/v1/names/revert', { name, at: String(number) })
    const done = () => t('{0} has the content of version {1} again.', name, number)
    return this.#reverting.button(`${verb}…`, work, { ask: { loss, verb }, done, class: 'link' })
  }
}

customElements.define('name-versions', NameVersions)
