// Conditions travel to the asked node in the topic `select` (protocols/query/spec.md). A node that does not know a
// field refuses, so the requester puts the plain question and applies the conditions itself.
import type { QueryParams, QueryRequest } from '../../../protocols/query/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { labelsAt } from '../../mesh/cell/index.ts'
import { MAX_CONDITIONS, MAX_LABELS, parseConditions, parseLabels } from './conditions.ts'
import { cursorIn, UntrustedValue } from './fields.ts'
import { USUAL_ROWS } from './endpoint.ts'
import type { QueryFilter } from './routes.ts'

export const SELECT = 'select'

const PAGE_ROWS = 1000
/** An asked node looks through this many pages, and then returns a cursor with which the requester continues. */
const MAX_PAGES_FOR_PEER = 10
/** A peer could send pages for ever. */
const MAX_PAGES = 10_000

interface Selection extends QueryFilter {
  what: string
  params: QueryParams
}

type Source = (request: QueryRequest) => AsyncIterable<unknown>

/** Applies the conditions to the plain answers of the node with this name. */
export function selectRows(source: Source, name: string, selection: Selection, maxPages = MAX_PAGES) {
  const { what, where = [] } = selection
  const meets = parseConditions(what, where)
  return fillPage(selection, (params) => source({ what, params }), { keeps: (data) => meets({ name, data }), maxPages })
}

/** Asks a peer for the rows that meet the conditions. */
export async function* selectAt(source: Source, name: string, selection: Selection): AsyncGenerator<unknown> {
  const { what, where = [], labels = [] } = selection
  const numbered = (prefix: string, texts: readonly string[]) =>
    Object.fromEntries(texts.map((text, at) => [`${prefix}${at}`, text]))
  const select = (topic: string, params: QueryParams) =>
    source({ what: SELECT, params: { ...params, ...numbered('label', labels), topic } })
  const ask = (params: QueryParams) => select(what, { ...params, ...numbered('where', where) })
  let hasRows = false
  try {
    for await (const row of fillPage(selection, ask, { maxPages: MAX_PAGES })) {
      hasRows = true
      yield row
    }
  } catch (error) {
    if (hasRows || codeOf(error) !== 'E_QUERY_UNKNOWN') throw error
    yield* selectRows(labels.length === 0 ? source : ({ params }) => select(what, params), name, selection)
  }
}

/** Reads a peer's request for `select`. */
export function selectionIn(given: QueryParams): Selection {
  const what = String(given['topic'])
  const declared = declaredTable('queries')
  if (!Object.hasOwn(declared, what))
    throw new CodedError('E_QUERY_UNKNOWN', `this node does not know the query "${what}"`)
  const texts = (prefix: string, length: number): string[] =>
    Array.from({ length }, (_, at) => given[`${prefix}${at}`]).filter((text) => typeof text === 'string')
  const params = Object.fromEntries(Object.entries(given).filter(([name]) => !/^(topic|where\d|label\d)$/.test(name)))
  return { what, params, where: texts('where', MAX_CONDITIONS), labels: texts('label', MAX_LABELS) }
}

/** Answers a peer's request for `select`. */
export function answerSelection(
  node: Pick<Parts, 'cellState' | 'membership'>,
  source: Source,
  selection: Selection,
): AsyncIterable<unknown> | [] {
  const { peerId, name } = node.membership.self
  try {
    if (!parseLabels(selection.labels ?? [])(node.cellState ? labelsAt(node.cellState.tree, peerId) : new Map()))
      return []
    return selectRows(source, name, selection, MAX_PAGES_FOR_PEER)
  } catch (cause) {
    // A later release may know more fields. This code makes it apply the conditions itself.
    throw new CodedError('E_QUERY_UNKNOWN', messageOf(cause), { cause })
  }
}

/**
 * Reads pages until the wanted number of rows is reached. If rows may remain, the last row is `{ next }`.
 *
 * @param keeps - omitted if the source has applied the conditions, and marks its own last page
 */
async function* fillPage(
  { what, params, allRows }: Selection,
  fetch: (params: QueryParams) => AsyncIterable<unknown>,
  { keeps, maxPages }: { keeps?: (data: unknown) => boolean; maxPages: number },
): AsyncGenerator<unknown> {
  const { cursor: key, maxRows = Infinity } = declaredTable('queries')[what] ?? {}
  if (key === undefined || params['cid'] !== undefined) {
    // The cap of a topic without pages applies to the matches, so that no match hides behind other rows.
    let left = maxRows
    for await (const row of fetch(keeps && left < Infinity ? { ...params, uncapped: true } : params)) {
      if (!(keeps?.(row) ?? true)) continue
      yield row
      if (--left === 0) break
    }
    return
  }
  const wanted = Math.min(PAGE_ROWS, Math.max(1, Math.trunc(Number(params['limit'])) || USUAL_ROWS))
  let room = allRows === true ? Infinity : wanted
  let after = params['after']
  const page = (limit: number) => fetch({ ...params, limit, ...(after !== undefined && { after }) })
  for (let pages = 0; pages < maxPages; pages++) {
    const limit = keeps === undefined ? Math.min(room, PAGE_ROWS) : PAGE_ROWS
    let next: typeof after
    let last: typeof after
    let count = 0
    for await (const row of page(limit)) {
      next = cursorIn(row)
      if (next !== undefined) continue
      if (keeps?.(row) ?? true) {
        if (room-- === 0) return yield { next: count === 0 ? after : (last ?? (await cursorAfter(page(count)))) }
        yield row
      }
      last = new UntrustedValue(row).at(key).value() ?? undefined
      // The plain answers of some topics do not mark a full page.
      if (++count >= limit && keeps !== undefined) next = last
    }
    if (next === undefined) return
    if (next === after) throw new CodedError('E_QUERY_PROTOCOL', 'the peer sent the same page twice')
    after = next
    if (room === 0 && keeps === undefined) break
  }
  yield { next: after }
}

/** Where only the end of a page has a cursor, a place within the page is found by asking for a shorter one. */
async function cursorAfter(page: AsyncIterable<unknown>): Promise<string> {
  let last: unknown
  for await (const row of page) last = row
  const cursor = cursorIn(last)
  if (cursor !== undefined) return cursor
  throw new CodedError('E_QUERY_BUSY', 'the rows changed while they were read', { hint: 'ask again' })
}
