import { bundleOf, parseTilePath, TILE_WIDTH } from '../../../consensus/tlog/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { TypedBytes } from '../../base/http/serve.ts'
import type { JournalStore } from './store.ts'

/** A journal that is here: this node's own, or on a witness its copy of another one. */
export interface Source {
  readonly store: JournalStore
  checkpoint(): Promise<string>
}

/**
 * Answers what tools for transparency logs ask below the log's prefix (C2SP tlog-tiles).
 *
 * @param path - `checkpoint`, `tile/LEVEL/INDEX` or `tile/entries/INDEX`
 * @throws {CodedError} E_JOURNAL_EMPTY if the resource does not exist
 */
export async function readResource({ store, checkpoint }: Source, path: string): Promise<TypedBytes> {
  if (path === 'checkpoint') return typed('text/plain; charset=utf-8', Buffer.from(await checkpoint()))
  const tile = path.startsWith('tile/') ? parseTilePath(path.slice('tile/'.length)) : undefined
  if (tile === undefined) throw nothing(path)
  const { level, index, width } = tile
  const unit = level === 'entries' ? 1 : TILE_WIDTH ** level
  // Serve only what a tree of this size contains. A partial tile may be requested with any smaller width.
  if ((index * TILE_WIDTH + width) * unit > store.size) throw nothing(path)
  const all = level === 'entries' ? await store.bundle(index) : await store.tile(level, index)
  // Only the hashes of pruned entries remain.
  if (all.length === 0) throw nothing(path)
  const part = all.slice(0, width)
  return typed('application/octet-stream', level === 'entries' ? bundleOf(part) : Buffer.concat(part))
}

function typed(type: string, bytes: Uint8Array): TypedBytes {
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    yield bytes
  }
  return { type, chunks: chunks() }
}

export function nothing(path: string): CodedError {
  return new CodedError('E_JOURNAL_EMPTY', `the journal has no ${path.slice(0, 100)}`, {
    hint: 'below /tlog/PEER/ there are checkpoint, tile/LEVEL/INDEX and tile/entries/INDEX',
  })
}
