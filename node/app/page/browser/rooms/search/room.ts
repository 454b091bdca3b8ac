import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { Hit, SearchDocument } from '../../../../../compute/search/routes.ts'
import { count } from '../../format.ts'
import { icon } from '../../icons.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, sentence, withCommands } from '../../room.ts'
import { t } from '../../words.ts'
import { factsOf } from '../content/files.ts'
import { hrefOf } from '../content/places.ts'
import { find, hrefOfHit, hrefOfSearch, kindOfHit, partsOf, placeNamedBy, searchOf, type Search } from './hits.ts'

const PAGE = 20
const MOST = 500

const KINDS = [
  ['', t('Everything')],
  ['files', t('Files')],
  ['glyphs', t('Glyphs')],
  ['events', t('Events')],
] as const
const AGES = [
  [0, t('Any time')],
  [1, t('Last day')],
  [30, t('Last 30 days')],
  [365, t('Last year')],
] as const

/** The results of the search box. */
export default class SearchRoom extends Room {
  #limit = PAGE
  readonly #found: Live<SearchDocument & { subpath: string }> = new Live(this, async (signal) => {
    const { subpath } = this
    const found = await find(searchOf(subpath), this.#limit, signal)
    // The node waits a few seconds for its index before it answers, so this does not ask in a tight loop.
    if (!found.complete) this.#found.refresh()
    return { ...found, subpath }
  })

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
      <div class="filters">${filter(t('Kind'), KINDS, search, 'kind')} ${filter(t('Time'), AGES, search, 'days')}</div>
      ${place && html`<p><a href=${hrefOf(place)}>${t('Open the content with this CID')}</a></p>`}
      <p class="quiet" role="status">${found && summaryOf(found)}</p>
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
            ${hits.map(itemOf)}
          </ol>`
    }
    ${more && this.#limit < MOST ? html`<p><button @click=${showMore}>${t('Show more')}</button></p>` : nothing}
    ${notice === null ? nothing : html`<p class="quiet">${withCommands(sentence(notice))}</p>`}`
  }
}

function filter<K extends 'kind' | 'days'>(
  label: string,
  options: readonly (readonly [Search[K], string])[],
  search: Search,
  key: K,
): TemplateResult {
  const link = ([value, title]: (typeof options)[number]) =>
    html`<a href=${hrefOfSearch({ ...search, [key]: value })} aria-current=${value === search[key] ? 'true' : nothing}
      >${title}</a
    >`
  return html`<div role="group" aria-label=${label}>${options.map(link)}</div>`
}

function summaryOf({ searched, skipped, complete }: SearchDocument): string {
  return [
    t('Items searched: {0}.', count(searched)),
    skipped === 0 ? '' : t('Files of which only the name was searched: {0}.', count(skipped)),
    complete ? '' : t('The node is still building its index, so more results may follow.'),
  ].join(' ')
}

function itemOf(hit: Hit): TemplateResult {
  const { name, place, path, size, time, snippet } = hit
  const kind = kindOfHit(hit)
  const isInside = (place.kind === 'pin' || place.kind === 'folder') && path !== ''
  const where = [place.name || place.id, ...path.split('/').slice(0, -1)].join(' / ')
  const parts = partsOf(hit).map((part, at) => (at % 2 === 1 ? html`<mark>${part}</mark>` : part))
  return html`<li class="named">
    ${icon(kind)}
    <div>
      <a href=${hrefOfHit(hit)}><bdi>${name || hit.address}</bdi></a>
      <p class="quiet">${isInside ? html`<bdi>${where}</bdi> · ` : nothing}${factsOf({ kind, size, time })}</p>
      ${snippet === '' || snippet === name ? nothing : html`<p dir="auto">${parts}</p>`}
    </div>
  </li>`
}

customElements.define('search-room', SearchRoom)
