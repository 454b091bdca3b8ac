/** Loads the results of a search. This module draws nothing, so any view of the results can use it. */
import type { findContent, Hit, SearchDocument } from '../../../../../compute/search/routes.ts'
import { get } from '../../api.ts'
import { kindOfFile, type Kind } from '../content/kinds.ts'
import { glyphHref, hrefOf, placeAt, type Place } from '../content/places.ts'

const DAY_MS = 86_400_000

const KINDS = {
  files: ['file', 'directory', 'pin', 'name'],
  glyphs: ['glyph'],
  events: ['event'],
} satisfies Record<string, Hit['kind'][]>

/** A search, as its address states it. */
export interface Search {
  query: string
  kind: keyof typeof KINDS | ''
  /** Only what is at most this many days old; 0 for any age. */
  days: number
}

/** @param subpath - what follows `#/search` or `#/palace` */
export function searchOf(subpath: string): Search {
  const params = new URLSearchParams(subpath.replace(/^[^?]*/, ''))
  const kind = params.get('kind') ?? ''
  return {
    query: params.get('q') ?? '',
    kind: Object.hasOwn(KINDS, kind) ? (kind as Search['kind']) : '',
    days: Math.max(0, Math.floor(Number(params.get('days'))) || 0),
  }
}

export function hrefOfSearch({ query, kind, days }: Search, place = '#/search'): string {
  return `${place}?${new URLSearchParams({ q: query, ...(kind && { kind }), ...(days > 0 && { days: String(days) }) })}`
}

export function find({ query, kind, days }: Search, limit: number, signal: AbortSignal): Promise<SearchDocument> {
  const from = days === 0 ? undefined : Math.max(0, Date.now() - days * DAY_MS)
  const params = { query, limit, kind: kind === '' ? undefined : KINDS[kind], from }
  return get<typeof findContent>('/api/v1/search', params, signal)
}

/** A person may paste an address into the search box. @returns the place that it names, if it is one */
export function placeNamedBy({ query }: Search): Place | undefined {
  const address = query.trim().replace(/^(\/ipfs\/|ipfs:\/\/)/, '')
  return /^(ba[a-z2-7]{50,}|Qm\w{44})(\/|$)/.test(address) ? placeAt(address) : undefined
}

export function hrefOfHit({ kind, address }: Hit): string {
  if (kind === 'event') return `#/journal/${address.slice('journal:'.length)}`
  return kind === 'glyph' ? glyphHref(address) : hrefOf(placeAt(address))
}

export function kindOfHit({ kind, name, place, path }: Hit): Kind {
  if (kind === 'directory') return place.kind === 'folder' && path === '' ? 'private' : 'folder'
  if (kind === 'file') return kindOfFile(name)
  return kind === 'pin' ? 'data' : kind === 'name' ? 'link' : kind
}

/** Cuts the snippet into parts. Every second part is a word that was found. */
export function partsOf({ snippet, marks }: Hit): string[] {
  const cuts = [0, ...marks.flat(), snippet.length]
  return cuts.slice(1).map((end, at) => snippet.slice(cuts[at], end))
}
