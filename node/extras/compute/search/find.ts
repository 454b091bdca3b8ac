import { hash } from 'node:crypto'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { countBuffers } from '../../../base/host/heap.ts'
import type { Slice } from '../../../base/host/idle.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Indexer } from './indexer.ts'
import { reasonOf } from './meaning.ts'
import { takingTurns } from './pace.ts'
import { Ranking, type Part, type Query, type Ranked, type Visibility } from './rank.ts'
import type { findContent, Hit, SearchDocument } from './routes.ts'
import type { SearchIndex } from './search-index.ts'
import type { AccessPath, Source } from './sources/source.ts'
import { DamagedSegment, type Item, type Segment } from './store/segment.ts'
import { oneLine, snippetOf } from './text/passages.ts'
import { MAX_QUERY_TERMS, termsOfQuery } from './text/terms.ts'
import { termsNear } from './text/typing.ts'

const TURN_MS = 4
const READ_AT_ONCE = 32
/** Equal hits are shown once, so more than the limit may be needed. */
const SPARE_HITS = 1000
/** About this much of a search's memory is garbage afterwards, for each item that it has scanned. */
const GARBAGE_BYTES = 200

type Params = ParamsOf<typeof findContent>

interface Request {
  params: Params
  caller: Caller
  signal: AbortSignal
}

function addressOf({ address }: Pick<AccessPath, 'address'>, { kind, path }: Item): string {
  return path === '' ? address : `${address}${kind === 'event' ? ':' : '/'}${path}`
}

/** What one caller sees of one source, with the filters of its search. */
class View {
  readonly indexer: Indexer
  readonly #request: Request
  readonly #within: string | undefined
  #last: { group: string; doors: AccessPath[] } | undefined

  constructor(indexer: Indexer, request: Request) {
    this.indexer = indexer
    this.#request = request
    this.#within = request.params.within
      ?.replace(/^\/ipfs\//, '')
      .replace(/(?<=[^/])\/+$/, '')
      .replace(/^folder:[^/]+/, (name) => name.toLowerCase())
  }

  doorTo(item: Item): AccessPath | undefined {
    const { group } = item
    if (this.#last?.group !== group)
      this.#last = { group, doors: this.indexer.source.doorsOf(this.#request.caller, group) }
    for (const door of this.#last.doors)
      if (this.#isWithin(door, item) && (door.allows?.(item.path) ?? true)) return door
    return undefined
  }

  readonly sightOf = (item: Item): Visibility => {
    const { kind, from = 0, to = Infinity } = this.#request.params
    const door = kind?.includes(item.kind) === false ? undefined : this.doorTo(item)
    if (door === undefined) return 'none'
    if (door.hidesLabel !== true) return item.time < from || item.time > to ? 'none' : door.hidesText ? 'label' : 'all'
    // The time is that of the pin, which a filter must not reveal.
    return from > 0 || to < Infinity ? 'none' : item.path === '' ? 'text' : 'undated'
  }

  #isWithin(door: AccessPath, item: Item): boolean {
    const within = this.#within
    if (within === undefined) return true
    // A folder's name matches in any case.
    const address = door.place.kind === 'folder' ? door.address.toLowerCase() : door.address
    return within === address || `${addressOf({ address }, item)}/`.startsWith(`${within}/`)
  }
}

interface ViewedPart extends Part {
  view: View
}

/** @returns undefined if the segment is damaged; its source then indexes the items again */
async function unlessDamaged<T>({ shelf }: Source, segment: Segment, read: Promise<T>): Promise<T | undefined> {
  try {
    return await read
  } catch (error) {
    if (!(error instanceof DamagedSegment)) throw error
    shelf.lose(segment)
    return undefined
  }
}

async function hitOf({ part, item, row, score, matched }: Ranked<ViewedPart>, query: Query): Promise<Hit | undefined> {
  const { segment, view } = part
  const { source } = view.indexer
  const read = await unlessDamaged(source, segment, segment.read(item, row))
  if (read === undefined || (await source.holds?.(item, read.details)) === false) return undefined
  const door = view.doorTo(item)
  if (door === undefined) return undefined
  const { kind, path } = item
  const { name, label, cid, size } = read.details
  const address = addressOf(door, item)
  const isHidden = door.hidesLabel === true && path === ''
  return {
    id: hash('sha256', `${kind} ${address}`).slice(0, 16),
    kind,
    address,
    name: isHidden || name === '' ? door.place.name : name,
    place: door.place,
    path: kind === 'event' ? '' : path,
    cid,
    size: door.hidesText === true && door.place.kind === 'pin' ? null : size,
    time: door.hidesLabel === true ? null : (new Date(item.time).toJSON() as string | null),
    score: Math.round(score * 10_000) / 10_000,
    matched,
    ...snippetOf((door.hidesText ? '' : read.passage) || (isHidden ? '' : oneLine(label)), query.terms),
  }
}

/** An event that recurs, and a file that several versions of a directory share, are shown once. */
function distinct(ranked: readonly Ranked<ViewedPart>[], query: Query): Ranked<ViewedPart>[] {
  const seen = new Set<string>()
  return ranked.filter(({ item: { kind, group, path, stamp } }) => {
    if (query.terms.size === 0 || group === '' || path === '') return true
    const key = kind === 'event' ? stamp : `${stamp}/${path}`
    return !seen.has(key) && seen.add(key)
  })
}

async function scan(index: SearchIndex, request: Request, query: Query, turn: Slice): Promise<Ranking<ViewedPart>> {
  const ranking = new Ranking<ViewedPart>(query)
  for (const indexer of index.indexers) {
    const view = new View(indexer, request)
    for (const segment of indexer.source.shelf.segments) {
      const columns = await unlessDamaged(indexer.source, segment, segment.columns())
      if (columns !== undefined) ranking.scan({ segment, columns, view, sightOf: view.sightOf })
      await turn()
    }
  }
  return ranking
}

/** Finds the terms of visible items that are one typing mistake away from a word of the query. */
async function correctionsOf(index: SearchIndex, request: Request, turn: Slice): Promise<Map<number, number>> {
  const weighted = (terms: number[]) => new Map(terms.slice(0, MAX_QUERY_TERMS).map((term) => [term, 1]))
  const near = await termsNear(request.params.query, turn)
  const found: number[] = []
  for (let at = 0; at < near.length; at += MAX_QUERY_TERMS)
    found.push(...(await scan(index, request, { terms: weighted(near.slice(at)), depth: 1 }, turn)).found)
  return weighted(found)
}

async function rank(index: SearchIndex, request: Request, asked: Query) {
  const { params, signal } = request
  const turn = takingTurns(signal, TURN_MS)
  const exact = await scan(index, request, asked, turn)
  const terms = exact.found.length === 0 ? await correctionsOf(index, request, turn) : new Map<number, number>()
  const corrected = terms.size > 0
  const query = corrected ? { ...asked, terms } : asked
  const ranking = corrected ? await scan(index, request, query, turn) : exact
  const ranked = distinct(await ranking.result(turn), query)
  const page = ranked.slice(params.offset, params.offset + params.limit)
  const hits: (Hit | undefined)[] = []
  for (let at = 0; at < page.length; at += READ_AT_ONCE)
    hits.push(...(await Promise.all(page.slice(at, at + READ_AT_ONCE).map((one) => hitOf(one, query)))))
  const lacking = new Set([...ranking.unembedded].map(({ view }) => view.indexer))
  return { hits, more: ranked.length > params.offset + params.limit, counts: ranking.counts, lacking, corrected }
}

async function meaningOf(index: SearchIndex, { params, signal }: Request) {
  const { model, notice } = index.meaning
  if (params.words || params.query.trim() === '') return { notice: null }
  if (model === undefined) return { notice }
  try {
    return { meaning: { model: model.id, probe: await index.meaning.probe(model, params.query, signal) }, notice: null }
  } catch (error) {
    signal.throwIfAborted()
    return { notice: `only words were searched: ${reasonOf(error)}` }
  }
}

/** These notices say something about all content, so a token does not get them. */
function troubleOf({ indexers }: SearchIndex): string | undefined {
  const failure = indexers.find((indexer) => indexer.failure !== undefined)?.failure
  if (failure !== undefined) return `indexing has failed: ${failure}`
  const problem = indexers.find(({ source }) => source.problem !== undefined)?.source.problem
  return problem && `some content could not be listed: ${problem}`
}

function noticeFor(caller: Caller, index: SearchIndex, aboutModel: string | null): string | null {
  const trouble = caller.may === undefined ? troubleOf(index) : undefined
  if (trouble) return trouble
  if (index.indexers.some(({ source }) => source.isFull(caller)))
    return 'the index is full, so some content is not searched; raise search.max_passages'
  if (caller.may === undefined) return aboutModel
  const needs = ['name.read', 'content.read', 'glyph.read', 'journal.read', 'folder.read']
  if (needs.every((action) => caller.refusal?.(action) !== undefined))
    return `a token finds only what it may read; it needs some of ${needs.join(', ')}`
  if (aboutModel === null || index.meaning.model === undefined) return aboutModel
  return `only words were searched; ${kairos('search --status')} tells the operator why`
}

export async function find(index: SearchIndex, request: Request): Promise<SearchDocument> {
  const { params, caller, signal } = request
  await index.prepare(params.wait, signal)
  const { meaning, notice } = await meaningOf(index, request)
  const terms = params.query.trim() === '' ? new Map<number, number>() : termsOfQuery(params.query)
  const query = { terms, meaning, depth: params.offset + params.limit + (terms.size === 0 ? 1 : SPARE_HITS) }
  const losses = (): number => index.indexers.reduce((sum, { source }) => sum + source.shelf.losses, 0)
  const before = losses()
  let found = await index.lock.run(() => rank(index, request, query), signal)
  if (found.hits.includes(undefined) || losses() !== before) {
    await index.prepare(params.wait, signal)
    found = await index.lock.run(() => rank(index, request, query), signal)
  }
  // Between two searches no candidate survives a collection, so V8 does not enlarge its young generation.
  countBuffers(GARBAGE_BYTES * found.counts.searched)
  const isPending = (indexer: Indexer): boolean =>
    indexer.source.isDue(caller) || (found.lacking.has(indexer) && indexer.model !== undefined)
  return {
    hits: found.hits.filter((hit) => hit !== undefined),
    more: found.more,
    ...found.counts,
    complete: !index.indexers.some(isPending),
    corrected: found.corrected,
    meaning: meaning !== undefined,
    notice: noticeFor(caller, index, notice),
  }
}
