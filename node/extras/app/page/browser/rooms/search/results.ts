/** The parts of a list of results, which the room Search and the palace share. */
import { html, nothing, type TemplateResult } from 'lit'
import type { Hit, SearchDocument } from '../../../../../compute/search/routes.ts'
import { count } from '../../format.ts'
import { icon } from '../../icons.ts'
import { t } from '../../words.ts'
import { factsOf } from '../content/files.ts'
import { hrefOfHit, hrefOfSearch, kindOfHit, partsOf, type Search } from './hits.ts'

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

/** @param place - the address at which the search is shown, if that is not the room Search */
export function filtersOf(search: Search, place?: string): TemplateResult {
  return html`<div class="filters">
    ${filter(t('Kind'), KINDS, search, 'kind', place)} ${filter(t('Time'), AGES, search, 'days', place)}
  </div>`
}

function filter<K extends 'kind' | 'days'>(
  label: string,
  options: readonly (readonly [Search[K], string])[],
  search: Search,
  key: K,
  place: string | undefined,
): TemplateResult {
  const link = ([value, title]: (typeof options)[number]) =>
    html`<a
      href=${hrefOfSearch({ ...search, [key]: value }, place)}
      aria-current=${value === search[key] ? 'true' : nothing}
      >${title}</a
    >`
  return html`<div role="group" aria-label=${label}>${options.map(link)}</div>`
}

export function summaryOf({ searched, skipped, complete, corrected }: SearchDocument): string {
  return [
    corrected ? t('No word matched as typed, so similar words were searched.') : '',
    t('Items searched: {0}.', count(searched)),
    skipped === 0 ? '' : t('Files of which only the name was searched: {0}.', count(skipped)),
    complete ? '' : t('The node is still building its index, so more results may follow.'),
  ].join(' ')
}

export function itemOf(hit: Hit, href = hrefOfHit(hit)): TemplateResult {
  const { name, place, path, size, time, snippet } = hit
  const kind = kindOfHit(hit)
  const isInside = (place.kind === 'pin' || place.kind === 'folder') && path !== ''
  const where = [place.name || place.id, ...path.split('/').slice(0, -1)].join(' / ')
  const parts = partsOf(hit).map((part, at) => (at % 2 === 1 ? html`<mark>${part}</mark>` : part))
  return html`<li class="named">
    ${icon(kind)}
    <div>
      <a href=${href}><bdi>${name || hit.address}</bdi></a>
      <p class="quiet">${isInside ? html`<bdi>${where}</bdi> · ` : nothing}${factsOf({ kind, size, time })}</p>
      ${snippet === '' || snippet === name ? nothing : html`<p dir="auto">${parts}</p>`}
    </div>
  </li>`
}
