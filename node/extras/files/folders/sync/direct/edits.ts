/** Turns the changes on this disk into revisions. */
import { randomBytes } from 'node:crypto'
import { inParallel, timeOfStamp } from '../content.ts'
import { unlessAbsent } from '../disk.ts'
import type { Folder } from '../folder.ts'
import { countOf } from '../past.ts'
import type { RemoteStep } from '../plan.ts'
import type { Scanner } from '../scanner.ts'
import type { Holds } from '../selection.ts'
import { isLink, parentOf, upFrom, type AnyEntry, type BaseEntry } from '../tree.ts'
import { MAX_HANDED, NOT_HANDED, withoutRevision, type HandedUpdates } from './handed.ts'
import { baseEntryOf, keyOf, raise } from './rules.ts'
import { MAX_ACTORS, MAX_PATH_CHARS, type Content, type Revision } from './schemas.ts'

/** A path is `unknown` while it cannot be read. It is `hidden` below a mount or a link, and outside the selection. */
type Sight = Content | { kind: 'unknown' | 'hidden' }

export const DELETED = 'it was deleted or renamed here'

export interface Edit {
  path: string
  content: Content
}

export const isSeen = (sight: Sight): sight is Content => sight.kind !== 'unknown' && sight.kind !== 'hidden'

function contentOf(entry: BaseEntry | undefined): Content {
  if (entry?.kind !== 'file') return entry ?? { kind: 'absent' }
  const { stamp: _, ...file } = entry
  return { ...file, mtimeMs: 0 }
}

/** Describes an edit as the step that would commit it. */
export function stepsOf({ path, content }: Edit): RemoteStep[] {
  if (content.kind === 'ignored') return []
  const entry = baseEntryOf(content)
  if (entry === null) return [{ do: 'erase', path }]
  return [entry.kind === 'file' ? { do: 'upload', path, file: entry } : { do: 'add directory', path, directory: entry }]
}

export class Edits {
  readonly #folder: Folder
  readonly #scanner: Scanner
  readonly #holds: Holds
  /**
   * The name under which this device counts its changes of each path. It is never stored, because a disk that was put
   * back to an earlier state would use the same counts for other content.
   */
  readonly #actors = new Map<string, { actor: string; count: number }>()

  constructor(folder: Folder, scanner: Scanner, holds: Holds) {
    this.#folder = folder
    this.#scanner = scanner
    this.#holds = holds
  }

  /** Tells what the last scan has found at a path. */
  look(path: string): Sight {
    const { local } = this.#folder
    const { ignores } = this.#scanner
    for (const above of upFrom(path)) {
      const entry = local.get(above)
      if (entry?.kind === 'ignored') return { kind: 'ignored' }
      if (entry === undefined && (ignores(above, true) || (above === path && ignores(path, false))))
        return { kind: 'ignored' }
      if (entry?.kind === 'blocked') return { kind: entry.isForeign ? 'hidden' : 'unknown' }
      if (above !== path && isLink(entry)) return { kind: 'hidden' }
    }
    return this.#holds(path) ? contentOf(local.get(path) as BaseEntry | undefined) : { kind: 'hidden' }
  }

  /** Returns the path's revision. Without one, its base stands for it, with the vector of its commit if that is known. */
  current(path: string): Revision {
    const { handed, base } = this.#folder.index
    const { revision, commits = [] } = handed.get(path) ?? {}
    if (revision !== undefined) return revision
    const content = contentOf(base.get(path))
    const vector = commits.find((commit) => keyOf(commit.content) === keyOf(content))?.vector ?? {}
    return { vector, content, author: '', past: [] }
  }

  /** Tells when the content of `current` was written. It is infinite if that is not known. */
  writtenMs(path: string): number {
    const { handed, base } = this.#folder.index
    const [content, entry] = [handed.get(path)?.revision?.content, base.get(path)]
    if (content?.kind === 'file') return content.mtimeMs
    return (entry?.kind === 'file' ? timeOfStamp(entry.stamp) : undefined) ?? Infinity
  }

  /** Finishes what an interrupted round has taken, and ends the revisions of paths that this device no longer sees. */
  async recover(): Promise<void> {
    const { index, disk, options } = this.#folder
    const [updates, directories] = [[] as HandedUpdates, new Set<string>()]
    for (const [path, { taking, ...handed }] of index.handed) {
      if ((taking ?? handed.revision) === undefined) continue
      const sight = this.look(path)
      if (sight.kind === 'hidden' || options.readOnly()) updates.push([path, withoutRevision(handed)])
      else if (taking === undefined || !isSeen(sight)) continue
      else if (keyOf(sight) !== keyOf(taking.content))
        updates.push([path, handed.revision ? handed : withoutRevision(handed)])
      else {
        updates.push([path, { ...handed, revision: taking, returnedMs: undefined }])
        directories.add(parentOf(path))
      }
    }
    await inParallel([...directories], (path) => disk.flushDirectory(this.#folder.at(path)).catch(unlessAbsent))
    if (updates.length > 0) await index.save({ handed: updates })
    for (const path of this.#actors.keys())
      if (index.handed.get(path)?.revision === undefined) this.#actors.delete(path)
  }

  /** Lists the paths that differ from their revisions, and those of `others` that differ from their bases. */
  find(others: Iterable<string>): Edit[] {
    const { handed, base } = this.#folder.index
    const paths = new Set([...handed.revisions().map(([path]) => path), ...others])
    return [...paths].flatMap((path) => {
      const [content, before] = [this.look(path), handed.get(path)?.revision?.content]
      if (!isSeen(content) || keyOf(content) === keyOf(before ?? base.get(path))) return []
      if (before === undefined && content.kind === 'ignored') return []
      // What was deleted while it was ignored is not deleted elsewhere.
      return before?.kind === 'ignored' && content.kind === 'absent' ? [] : { path, content }
    })
  }

  /** Lists the new names of handed files, with their directories. A rename must not reach another device as a deletion alone. */
  findNewNames(edits: Edit[]): Set<string> {
    const { index, local, unsettled } = this.#folder
    const before = edits.map(
      ({ path, content }) => content.kind === 'absent' && index.handed.get(path)?.revision?.content,
    )
    const gone = new Set(before.flatMap((content) => (content && content.kind === 'file' ? content.hash : [])))
    const hasMoved = (entry: AnyEntry): boolean => entry?.kind === 'file' && entry.size > 0 && gone.has(entry.hash)
    return new Set([...unsettled].filter((path) => hasMoved(local.get(path))).flatMap((path) => [...upFrom(path)]))
  }

  /** @returns why an edit can reach other devices only through the home cell, by its path */
  findWaiting(edits: Edit[]): Map<string, string> {
    const { handed, base } = this.#folder.index
    const gone = new Set(edits.map(({ path, content }) => content.kind !== 'file' && keyOf(base.get(path))))
    let room = MAX_HANDED - [...handed.revisions()].length
    const reasonFor = ({ path, content }: Edit): string | undefined => {
      const before = base.get(path)
      if (content.kind === 'absent' || (before !== undefined && before.kind !== content.kind))
        return before === undefined ? undefined : DELETED
      if (content.kind === 'file' && content.isLink) return 'it is a symbolic link'
      if (handed.get(path)?.revision !== undefined) return undefined
      if (content.kind === 'file' && content.size > 0 && gone.has(keyOf(content))) return 'a file was renamed to it'
      if (path.length > MAX_PATH_CHARS) return 'its path is too long for direct sync'
      return room-- > 0 ? undefined : 'devices exchange at most 10,000 paths directly'
    }
    const reasons = edits.toSorted((a, b) => a.path.length - b.path.length).map((edit) => [edit.path, reasonFor(edit)])
    return new Map(reasons.filter((entry): entry is [string, string] => entry[1] !== undefined))
  }

  /** Raises the vectors. No other device learns of a revision before it is on the disk. */
  async record(edits: Edit[], author: string): Promise<void> {
    const { index, disk } = this.#folder
    const updates: HandedUpdates = []
    const unanswered = new Map(index.notes.offers.flatMap(({ entries }) => entries))
    await inParallel(edits, async ({ path, content }) => {
      const facts = content.kind === 'file' && (await disk.stat(this.#folder.at(path)).catch(() => undefined))
      const timed = facts ? { ...content, mtimeMs: Math.round(facts.mtimeMs) } : content
      const handed = { ...(index.handed.get(path) ?? NOT_HANDED), returnedMs: undefined }
      let before = this.current(path)
      if (keyOf(before.content) === keyOf(index.base.get(path))) handed.sequence = countOf(index.notes.counters)
      if (handed.revision === undefined) {
        // A path that is handed over every day would fill its vector in the middle of some later day.
        if (Object.keys(before.vector).length >= MAX_ACTORS / 2) before = { ...before, vector: {} }
        // The home cell may have gone away in the middle of a commit that has landed.
        if (unanswered.has(path))
          before = handed.sent = this.#raise(path, before, contentOf(unanswered.get(path) ?? undefined), author)
      }
      updates.push([path, { ...handed, revision: this.#raise(path, before, timed, author) }])
    })
    if (updates.length > 0) await index.save({ handed: updates })
  }

  /** An actor goes on only from its own last change, or else two contents could get the same count. */
  #raise(path: string, before: Revision, content: Content, author: string): Revision {
    const last = this.#actors.get(path)
    const actor = last && before.vector[last.actor] === last.count ? last.actor : randomBytes(8).toString('hex')
    const revision = raise(before, actor, { content, author })
    this.#actors.set(path, { actor, count: revision.vector[actor]! })
    return revision
  }
}
