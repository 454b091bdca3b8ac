import type { Change, DiffRow, TreeEntry } from './schemas.ts'

/** Renames are sought among this many neighbouring changes, which bounds the memory. */
const MAX_HELD = 100_000

/** Turns the changes of a comparison into the rows that people read, and pairs a removed file with an equal added one. */
export async function* diffRows(batches: AsyncIterable<Change[]> | Iterable<Change[]>): AsyncGenerator<DiffRow[]> {
  const held: DiffRow[] = []
  for await (const batch of batches) {
    for (const change of batch) held.push(...rowsOf(change))
    if (held.length >= MAX_HELD) yield withRenames(held.splice(0))
  }
  if (held.length > 0) yield withRenames(held)
}

function rowsOf({ path, before, after }: Change): DiffRow[] {
  if (before !== undefined && before.type === after?.type) {
    const isOnlyAbove = before.type === 'directory' && before.mode === after.mode && before.mtime === after.mtime
    return isOnlyAbove ? [] : [{ change: 'changed', path, before, after }]
  }
  const rows: DiffRow[] = before === undefined ? [] : [{ change: 'removed', path, before }]
  return after === undefined ? rows : [...rows, { change: 'added', path, after }]
}

/** All empty files are equal, so they say nothing about a rename. */
const keyOf = (entry: TreeEntry | undefined): string | undefined => (entry?.size ? entry.cid : undefined)
const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

function withRenames(rows: DiffRow[]): DiffRow[] {
  const paired = new Set<DiffRow>()
  // Among equal files, one that has kept its name is the better match.
  for (const more of [(row: DiffRow) => `/${nameOf(row.path)}`, () => '']) {
    const free = rows.filter((row) => row.change === 'removed' && keyOf(row.before) && !paired.has(row)).toReversed()
    const removed = Map.groupBy(free, (row) => keyOf(row.before) + more(row))
    for (const row of rows) {
      const source = row.change === 'added' ? removed.get(keyOf(row.after) + more(row))?.pop() : undefined
      if (source === undefined) continue
      paired.add(source)
      Object.assign(row, { change: 'renamed', from: source.path, before: source.before })
    }
  }
  return rows.filter((row) => !paired.has(row))
}
