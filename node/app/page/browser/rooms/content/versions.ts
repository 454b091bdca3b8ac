import { html, nothing, type TemplateResult } from 'lit'
import type { showNameHistory } from '../../../../../files/pins/name-routes.ts'
import type { VersionRow } from '../../../../../files/pins/name-schemas.ts'
import { get } from '../../api.ts'
import { bytes, count, exactDate } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { hrefOf } from './places.ts'
import { MAX_VERSIONS } from './removal.ts'

const FIRST = 20

/** Lists the versions of one name, the newest first. */
class NameVersions extends Room {
  name!: string
  #limit = FIRST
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
    return html`${problem(error)}
      <ul aria-label=${t('Versions of {0}', this.name)}>
        ${value.versions.map((version) => this.#row(version, value.names[version.by] ?? version.by))}
      </ul>
      ${value.next === null ? nothing : rest}`
  }

  #row({ number, cid, time, bytes: size, total }: VersionRow, author: string): TemplateResult {
    const facts = [
      exactDate(time),
      author,
      size === undefined ? [] : bytes(size),
      total === undefined ? [] : t('Copies: {0} of {1}', total.held, total.planned),
    ]
    const href = hrefOf({ source: 'pin', root: cid, path: [], name: this.name })
    return html`<li>
      <a href=${href}>${number === undefined ? t('Version') : t('Version {0}', number)}</a>
      <span class="quiet">${facts.flat().join(' · ')}</span>
    </li>`
  }
}

customElements.define('name-versions', NameVersions)
