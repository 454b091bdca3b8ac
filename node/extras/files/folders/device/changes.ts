/** Finds the changes of files by comparing each version with the one before it. */
import type { Version } from '../format/index.ts'
import { MAX_ENTRIES, TOO_MANY_FILES } from '../sync/names.ts'
import type { StoredEntry, StoredFile, VersionReader } from '../sync/ports.ts'
import { listChecked } from '../sync/remote.ts'
import { childOf, same } from '../sync/tree.ts'
import type { FolderChange, FolderChanges } from './change-routes.ts'

/** A search ends between two versions once it has reached one of these, and says where to continue. */
const LIMITS = { rows: 1000, searchMs: 10_000 }
const MAX_ROWS = 10_000
const MAX_CACHED_ENTRIES = 200_000

interface Dated {
  version: string
  at: number
}

export interface History {
  reader: VersionReader
  /** The top directory of the newest version. */
  tree: string
  /** Returns a page of the versions up to a time, newest first. */
  page(until?: number): Promise<Dated[]>
  open(version: string): Promise<Pick<Version, 'tree' | 'counters'>>
  nameOf(peerId: string): string | null
}

interface Difference {
  path: string
  before: StoredFile | undefined
  after: StoredFile | undefined
}

type Opened = Dated & Pick<Version, 'tree' | 'counters'>
type Listing = ReadonlyMap<string, StoredEntry>

const fileOf = (entry: StoredEntry | undefined) => (entry?.kind === 'file' ? entry : undefined)
const refOf = (entry: StoredEntry | undefined) => (entry?.kind === 'directory' ? entry.ref : undefined)

class Trees {
  readonly #reader: VersionReader
  readonly #signal: AbortSignal
  /** Each version is compared twice, and neighbours share most of their directories. */
  readonly #listings = new Map<string, Listing>()
  #cached = 0

  constructor(reader: VersionReader, signal: AbortSignal) {
    this.#reader = reader
    this.#signal = signal
  }

  async hasFile(root: string, path: string): Promise<boolean> {
    let entry: StoredEntry | undefined = { kind: 'directory', ref: root }
    for (const name of path.split('/')) entry = (await this.#list(refOf(entry))).get(name)
    return entry?.kind === 'file'
  }

  /** Compares the files at or below a path, and skips the directories that are equal. */
  async differences(before: string | undefined, after: string, only: readonly string[]): Promise<Difference[]> {
    const found: Difference[] = []
    let seen = 0
    const compare = async (directory: string, refs: (string | undefined)[], depth: number): Promise<void> => {
      if (refs[0] === refs[1]) return
      const [old, now] = [await this.#list(refs[0], only[depth]), await this.#list(refs[1], only[depth])]
      const names = depth < only.length ? [only[depth]!] : [...new Set([...old.keys(), ...now.keys()])].sort()
      // A writer can link one directory many times.
      if ((seen += names.length) > 2 * MAX_ENTRIES) throw new Error(TOO_MANY_FILES)
      for (const name of names) {
        const [path, was, is] = [childOf(directory, name), old.get(name), now.get(name)]
        if (depth + 1 >= only.length && !same(fileOf(was), fileOf(is)))
          found.push({ path, before: fileOf(was), after: fileOf(is) })
        if (refOf(was) !== refOf(is)) await compare(path, [refOf(was), refOf(is)], depth + 1)
      }
    }
    await compare('', [before, after], 0)
    return found
  }

  /** @param name - if given, the listing may lack other names, so that a wide directory is not read whole */
  async #list(ref: string | undefined, name?: string): Promise<Listing> {
    this.#signal.throwIfAborted()
    if (ref === undefined) return new Map()
    const key = `${ref}/${name ?? ''}`
    const known = this.#listings.get(key)
    if (known !== undefined) return known
    const listing = await listChecked(this.#reader, ref, this.#signal, name === undefined ? undefined : [name])
    if ((this.#cached += listing.size + 1) > MAX_CACHED_ENTRIES) {
      this.#listings.clear()
      this.#cached = listing.size
    }
    this.#listings.set(key, listing)
    return listing
  }
}

async function* versionsOf(history: History, until: number | undefined): AsyncGenerator<Dated> {
  for (let last: Dated | undefined; ;) {
    const rows = await history.page(last?.at ?? until)
    // A page begins with the versions that have the time of the last one.
    const fresh = rows.slice(rows.findIndex(({ version }) => version === last?.version) + 1)
    if (fresh.length === 0) return
    yield* fresh
    last = fresh.at(-1)
  }
}

/** After thinning, several commits lie between two versions. The counters then tell whether one writer made them all. */
function writerOf(history: History, older: Opened, newer: Opened): FolderChange['writer'] {
  const [peerId, other] = Object.keys(newer.counters).filter((one) => newer.counters[one] !== older.counters[one])
  return peerId === undefined || other !== undefined ? null : { peerId, name: history.nameOf(peerId) }
}

/** @param older - undefined if `newer` is the oldest version */
function rowsOf(history: History, found: Difference[], older: Opened | undefined, newer: Opened): FolderChange[] {
  const common = { at: new Date(newer.at).toISOString(), writer: older ? writerOf(history, older, newer) : null }
  const added = found.filter(({ before, after }) => before === undefined && after!.size > 0)
  const arrivals = Map.groupBy(added.reverse(), ({ after }) => after!.hash)
  return found.map(({ path, before, after }): FolderChange => {
    if (after !== undefined) {
      const change = older === undefined ? 'present' : before === undefined ? 'added' : 'changed'
      return { path, change, ...common, size: after.size, version: newer.version }
    }
    const movedTo = arrivals.get(before!.hash)?.pop()?.path
    const how = movedTo === undefined ? ({ change: 'deleted' } as const) : ({ change: 'moved', movedTo } as const)
    return { path, ...how, ...common, size: before!.size, version: older!.version }
  })
}

export async function findChanges(
  history: History,
  { path, deleted, until }: { path: string; deleted: boolean; until: number | undefined },
  signal: AbortSignal,
  limits = LIMITS,
): Promise<Omit<FolderChanges, 'name' | 'id'>> {
  const only = path.split('/').filter((name) => name !== '' && name !== '.')
  const [trees, startMs] = [new Trees(history.reader, signal), performance.now()]
  const result = { changes: [] as FolderChange[], next: null as string | null, isCut: false, unreadable: 0 }
  const gone = new Set<string>()
  const isWanted = async ({ path, change }: FolderChange): Promise<boolean> => {
    if (!deleted) return true
    if ((change !== 'deleted' && change !== 'moved') || gone.has(path)) return false
    if (await trees.hasFile(history.tree, path)) return false
    if (change === 'deleted') gone.add(path)
    return change === 'deleted'
  }
  const compare = async (older: Opened | undefined, newer: Opened): Promise<void> => {
    for (const row of rowsOf(history, await trees.differences(older?.tree, newer.tree, only), older, newer)) {
      if (!(await isWanted(row))) continue
      result.isCut = result.changes.length === MAX_ROWS
      if (result.isCut) return
      result.changes.push(row)
    }
  }
  const unreadable = (): undefined => (signal.throwIfAborted(), void result.unreadable++)
  let newer: Opened | undefined
  for await (const row of versionsOf(history, until)) {
    const opened = await history.open(row.version).catch(unreadable)
    if (opened === undefined) continue
    const older = { ...row, tree: opened.tree, counters: opened.counters }
    if (newer !== undefined) await compare(older, newer).catch(unreadable)
    const isSpent = result.changes.length >= limits.rows || performance.now() - startMs > limits.searchMs
    if (isSpent && newer !== undefined && older.at < newer.at)
      return { ...result, next: new Date(row.at).toISOString() }
    newer = older
  }
  if (newer !== undefined && !deleted) await compare(undefined, newer).catch(unreadable)
  return result
}
