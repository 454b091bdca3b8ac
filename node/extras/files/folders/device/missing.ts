/** Names what a recovered version lacks, compared with a newer one of which a host has only the listings. */
import { MAX_ENTRIES } from '../sync/names.ts'
import type { Skipped, StoredEntry, VersionReader } from '../sync/ports.ts'
import { childOf } from '../sync/tree.ts'

export async function missingFrom(
  reader: VersionReader,
  trees: { recovered: string; newer: string },
  signal: AbortSignal,
): Promise<Skipped[]> {
  const missing: Skipped[] = []
  const waiting: { path: string; recovered: string | undefined; newer: string }[] = [{ path: '', ...trees }]
  for (const { path: directory, recovered, newer } of waiting) {
    if (recovered === newer || missing.length + waiting.length > MAX_ENTRIES) continue
    const before = new Map<string, StoredEntry>(recovered === undefined ? [] : await reader.list(recovered, signal))
    for (const [name, entry] of await reader.list(newer, signal)) {
      const [path, had] = [childOf(directory, name), before.get(name)]
      if (entry.kind === 'directory')
        waiting.push({ path, recovered: had?.kind === 'directory' ? had.ref : undefined, newer: entry.ref })
      else if (had?.kind !== 'file') missing.push({ path, reason: 'the host had no room for it' })
      else if (had.hash !== entry.hash)
        missing.push({ path, reason: 'the host had no room for its last change, so an earlier content was written' })
    }
  }
  return missing.sort((a, b) => (a.path < b.path ? -1 : 1))
}
