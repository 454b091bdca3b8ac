/** Reads from the history what was stored at some paths. After a restore, this tells older content from newer. */
import { codeOf } from './disk.ts'
import type { StoredEntry, Version, VersionStore } from './ports.ts'
import { childOf } from './tree.ts'

const MAX_VERSIONS = 1000

interface Trace {
  /** The hashes of all files that the path has had. */
  hashes: Set<string>
  /** The oldest version from which on the path has not changed. */
  since: Version | undefined
  /** Whether `since` made the last change. If not, the history ends there. */
  isChange: boolean
}

export const countOf = (counters: Version['counters']): number => Object.values(counters).reduce((a, b) => a + b, 0)

/** A restored writer uses its counts again, so the time must agree with the counters. */
export function precedes(earlier: Version | undefined, later: Pick<Version, 'counters' | 'at'>): boolean {
  if (earlier?.at === undefined || later.at === undefined || earlier.at > later.at) return false
  return Object.entries(earlier.counters).every(([writer, count]) => count <= (later.counters[writer] ?? 0))
}

/**
 * `isWhole` says that the walk has reached the folder's first version.
 * @param from - the walk ends at the version whose counters have this sum
 */
export async function tracesOf(
  store: VersionStore,
  paths: string[],
  signal: AbortSignal,
  from = 0,
): Promise<{ traces: Map<string, Trace>; isWhole: boolean }> {
  const traces = new Map<string, Trace>(
    paths.map((path) => [path, { hashes: new Set(), since: undefined, isChange: false }]),
  )
  const [newest, listed] = [new Map<string, string | undefined>(), new Map<string, string | undefined>()]
  let [later, count]: [Version | undefined, number] = [undefined, 0]

  function note(path: string, hash: string | undefined): void {
    const trace = traces.get(path)!
    if (hash !== undefined) trace.hashes.add(hash)
    if (later === undefined) newest.set(path, hash)
    else if (!trace.isChange && hash !== newest.get(path)) Object.assign(trace, { since: later, isChange: true })
  }

  async function visit(directory: string, ref: string | undefined, below: string[]): Promise<void> {
    // Neighbouring versions share most of their directories.
    if (listed.has(directory) && listed.get(directory) === ref) return
    listed.set(directory, ref)
    const from = directory === '' ? 0 : directory.length + 1
    const byName = Map.groupBy(below, (path) => path.slice(from).split('/')[0]!)
    const entries = new Map<string, StoredEntry>(
      ref === undefined ? [] : await store.list(ref, signal, [...byName.keys()]),
    )
    for (const [name, group] of byName) {
      const [path, entry] = [childOf(directory, name), entries.get(name)]
      if (traces.has(path)) note(path, entry?.kind === 'file' ? entry.hash : entry?.kind)
      const deeper = group.filter((one) => one !== path)
      if (deeper.length > 0) await visit(path, entry?.kind === 'directory' ? entry.ref : undefined, deeper)
    }
  }

  try {
    for await (const id of paths.length === 0 ? [] : store.history(signal)) {
      const version = await store.version(id, signal)
      await visit('', version.root, paths)
      later = version
      if (++count === MAX_VERSIONS || countOf(version.counters) <= from) break
    }
  } catch (error) {
    // A backup without content has cost the earlier versions.
    if (codeOf(error) !== 'E_CONTENT_NOT_FOUND') throw error
  }
  for (const trace of traces.values()) trace.since ??= later
  return { traces, isWhole: later !== undefined && countOf(later.counters) <= 1 }
}
