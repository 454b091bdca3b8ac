import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { SearchDocument } from '../../../../../compute/search/routes.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import { hrefOf } from '../content/places.ts'
import { find, hrefOfSearch, placeNamedBy, searchOf } from './hits.ts'
import { filtersOf, itemOf, summaryOf } from './results.ts'

const PAGE = 20
const MOST = 500

/** The results of the search box. */
export default class SearchRoom extends Room {
  #limit = PAGE
  readonly #found: Live<SearchDocument & { subpath: string }> = new Live(
    this,
    async (signal) => {
      const { subpath } = this
      const found = await find(searchOf(subpath), this.#limit, signal)
      // The node waits a few seconds for its index before it answers, so this does not ask in a tight loop.
      if (!found.complete) this.#found.refresh()
      return { ...found, subpath }
    },
    { on: ['pin', 'name', 'folder'] },
  )
  /** A search that is repeated leaves the address as it is. */
  readonly #repeat = (): void => this.#found.refresh()

  override connectedCallback(): void {
    super.connectedCallback()
    addEventListener('submit', this.#repeat)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    removeEventListener('submit', this.#repeat)
  }

  override willUpdate(changed: PropertyValues<this>): void {
    if (!this.hasUpdated || !changed.has('subpath')) return
    this.#limit = PAGE
    this.#found.error = undefined
    this.#found.refresh()
  }

  override render(): TemplateResult {
    const search = searchOf(this.subpath)
    const { value, error } = this.#found
    const found = value?.subpath === this.subpath ? value : undefined
    const place = placeNamedBy(search)
    return html`<h1>
        ${search.query.trim() === '' ? t('The newest in the mesh') : t('Results for “{0}”', search.query)}
      </h1>
      ${filtersOf(search)} ${place && html`<p><a href=${hrefOf(place)}>${t('Open the content with this CID')}</a></p>`}
      <p class="quiet" role="status">${found && summaryOf(found)}</p>
      ${found?.hits.length && search.query.trim() ? html`<p><a href=${hrefOfSearch(search, '#/palace')}>${t('Show the hits in the palace')}</a></p>` : nothing}
      ${found === undefined ? missing(error) : html`${problem(error)} ${this.#hits(found)}`}`
  }

  #hits({ hits, more, complete, notice }: SearchDocument): TemplateResult {
    const showMore = () => {
      this.#limit = Math.min(MOST, this.#limit * 2)
      this.#found.refresh()
    }
    const none = complete ? t('Nothing was found.') : t('Nothing was found so far.')
    return html`${
      hits.length === 0
        ? html`<p class="empty">${none}</p>`
        : html`<ol class="hits">
            ${hits.map((hit) => itemOf(hit))}
          </ol>`
    }
    ${more && this.#limit < MOST ? html`<p><button @click=${showMore}>${t('Show more')}</button></p>` : nothing}
    ${more && hits.length >= MOST ? html`<p class="quiet">${t('Only the first {0} hits are shown. Add a word or choose a filter to find others.', MOST)}</p>` : nothing}
    ${notice === null ? nothing : html`<p class="quiet">${withCommands(sentence(notice))}</p>`}`
  }
}

customElements.define('search-room', SearchRoom)
