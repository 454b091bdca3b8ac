import { checkName } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import { listTree, parentOf } from '../content/index.ts'
import type { TreeProgress } from './progress.ts'
import type { Keeper, Listing } from './records.ts'

/** What the work on a local directory needs. */
export interface TreeContext {
  client: Client
  keeper: Keeper
  signal: AbortSignal
  /** Hears how far the work has come, for each entry or chunk. */
  report(progress: TreeProgress): void
}

/**
 * Lists a stored tree. The node sends only what differs from a listing that is known, whose other entries are taken over
 * as the same objects.
 */
export async function fetchListing({ client, report }: TreeContext, path: string, known?: Listing): Promise<Listing> {
  const listing: Listing = new Map(known)
  /** The earlier entries of these directories are gone. */
  const replaced = new Set<string>()
  const fresh: Listing = new Map()
  for await (const row of client.rows(listTree, { path, since: known?.get('')?.cid })) {
    if (!row.isPartial && listing.get(row.path)?.type === 'directory') replaced.add(row.path)
    if (!row.isPartial) listing.delete(row.path)
    if (row.entry !== undefined) fresh.set(row.path, { ...row.entry, stamp: '' })
    report({ step: 'list', done: fresh.size })
  }
  if (replaced.size > 0)
    for (const below of known!.keys())
      if (below !== '' && replaced.has(parentOf(below))) {
        replaced.add(below)
        listing.delete(below)
      }
  for (const [below, entry] of fresh) {
    // The paths decide where files are written, so they are checked here too.
    if (below !== '') checkName(below.slice(below.lastIndexOf('/') + 1))
    if (below !== '' && (below.startsWith('/') || listing.get(parentOf(below))?.type !== 'directory'))
      throw new CodedError('E_PATH_UNSAFE', `the node has listed ${below} without its directory`)
    listing.set(below, entry)
  }
  return listing
}
