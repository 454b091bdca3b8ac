import { counted, humanSize } from '../../../base/cli/text.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { Metrics } from '../../../base/telemetry/metrics.ts'
import type { IndexDocument } from './routes.ts'
import type { SearchIndex } from './search-index.ts'

export function describeIndex(index: SearchIndex | undefined, maxPassages: number): IndexDocument {
  const indexers = index?.indexers ?? []
  const model = index?.meaning.model
  const sums = { items: 0, passages: 0, bytes: 0, embedded: 0 }
  const skipped = { binary: 0, encrypted: 0, huge: 0, malformed: 0, unavailable: 0 }
  for (const { source } of indexers) {
    if (source.embedding !== 'nowhere') sums.passages += source.shelf.slots
    for (const { items, dead, bytes, layout } of source.shelf.segments) {
      sums.items += items.length - dead.size
      sums.bytes += bytes
      if (layout.model === model?.id) sums.embedded += layout.embedded
      for (const item of items) if (item.skipped !== null && !dead.has(item)) skipped[item.skipped] += 1
    }
  }
  const reason = indexers.map(({ failure, source }) => failure ?? source.problem).find(Boolean) ?? null
  const isFull = indexers.some(({ source }) => source.isFull())
  const isBusy = indexers.some(({ stages }) => stages.length > 0)
  const state = index === undefined ? 'none' : reason ? 'failed' : isBusy ? 'indexing' : isFull ? 'full' : 'ready'
  // The pins come first, so a private folder is named only if nothing else lacks an engine.
  const refused = indexers.find(({ unembeddable }) => unembeddable !== undefined && unembeddable.model === model?.id)
  const isPrivate = refused?.source.embedding === 'here'
  const what = isPrivate ? 'private folders are' : 'some content is'
  const notice = refused ? `${what} searched only by words: ${refused.unembeddable!.reason}` : index?.meaning.notice
  return {
    state,
    reason,
    ...sums,
    maxPassages,
    skipped,
    model: model?.name ?? null,
    notice: notice ?? null,
    ...(isPrivate && { isNoticeOnFolders: true }),
  }
}

export function checkIndex(index: IndexDocument): Finding[] {
  const { state, reason, items, bytes, skipped, model, notice } = index
  if (state === 'none') return []
  if (state === 'failed')
    return [
      warning(
        'search',
        `indexing has failed: ${reason}`,
        'check the disk and the cell; the node tries again by itself',
      ),
    ]
  if (state === 'full')
    return [warning('search', 'the index is full, so some content is not searched', 'raise search.max_passages')]
  // A device without an engine of its own is usual, and no fault.
  if (model !== null && notice && !index.isNoticeOnFolders)
    return [warning('search', notice, 'give the model an engine, or set search.model to none')]
  const unread = Object.values(skipped).reduce((sum, count) => sum + count)
  return [good('search', `${counted(items, 'item')} in ${humanSize(bytes)}, ${unread} of them only by name`)]
}

export function measureIndex(metrics: Metrics, describe: () => IndexDocument): void {
  const items = metrics.gauge('kairos_search_items_entries', 'Files, names, glyphs and events in the search index')
  const passages = metrics.gauge('kairos_search_passages_entries', 'Passages in the search index')
  const embedded = metrics.gauge('kairos_search_embedded_entries', 'Passages that have a vector')
  const skipped = metrics.gauge('kairos_search_skipped_entries', 'Files that are indexed only by name', ['reason'])
  const bytes = metrics.gauge('kairos_search_index_bytes', 'Size of the search index on the disk')
  metrics.beforeScrape(() => {
    const index = describe()
    items.set(index.items)
    passages.set(index.passages)
    embedded.set(index.embedded)
    bytes.set(index.bytes)
    for (const [reason, count] of Object.entries(index.skipped)) skipped.set({ reason }, count)
  })
}
