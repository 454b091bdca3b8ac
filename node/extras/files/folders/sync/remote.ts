import type { ListedChanges, PartCids } from '../format/index.ts'
import { inParallel } from './content.ts'
import { reasonOf } from './disk.ts'
import { faultOfListing, faultOfName, isTooDeep, MAX_DIRECTORY_ENTRIES, MAX_ENTRIES } from './names.ts'
import { TOO_DEEP, TOO_MANY_FILES, TOO_WIDE } from './names.ts'
import type { StoredEntry, VersionReader } from './ports.ts'
import { childOf, parentOf, same, type RemoteEntry, type Tree } from './tree.ts'

/** Lists a stored directory. @throws if it cannot be read or has a name that could leave it */
export async function listChecked(
  reader: VersionReader,
  ref: string,
  signal: AbortSignal,
  sought?: readonly string[],
): Promise<Map<string, StoredEntry>> {
  return checked(await reader.list(ref, signal, sought))
}

function checked(listing: Array<[string, StoredEntry]>): Map<string, StoredEntry> {
  const fault = faultOfListing(listing.map(([name]) => name))
  if (fault !== undefined) throw new Error(fault)
  return new Map(listing)
}

export const faultOfPath = (path: string, name: string): string | undefined =>
  isTooDeep(path) ? TOO_DEEP : faultOfName(name)

interface Listed {
  ref: string
  parts: PartCids | undefined
}

/** A directory that is to be listed, with the parts that the tree has of it. */
type Due = [path: string, ref: string, parts: PartCids | undefined]

/** Keeps a tree equal to a stored version. It lists only the directories, and the parts of them, that have changed. */
export class Mirror {
  readonly #tree: Tree<RemoteEntry>
  readonly #reader: VersionReader
  /** Each directory that was read whole, with everything below it. */
  #whole = new Map<string, Listed>()

  constructor(tree: Tree<RemoteEntry>, reader: VersionReader) {
    this.#tree = tree
    this.#reader = reader
  }

  /** @returns whether every directory could be listed */
  async follow(root: string | undefined, signal: AbortSignal): Promise<boolean> {
    const whole = this.#whole
    // If this call throws, the next one reads everything.
    this.#whole = new Map()
    let complete = true
    if (root === undefined) {
      this.#tree.clear()
      return true
    }
    const top = whole.get('')
    for (let level: Due[] = top?.ref === root ? [] : [['', root, top?.parts]]; level.length > 0;) {
      const below: Due[] = []
      await inParallel(level, async ([path, ref, before]) => {
        try {
          const changes = await this.#listChanges(ref, signal, before)
          this.#take(path, changes, whole, below)
          whole.set(path, { ref, parts: changes.parts })
        } catch (error) {
          if (path === '' || signal.aborted) throw error
          this.#tree.set(path, { kind: 'blocked', reason: reasonOf(error) })
          for (let above = path; above !== ''; above = parentOf(above)) whole.delete(above)
          whole.delete('')
          complete = false
        }
        if (this.#tree.size > MAX_ENTRIES) throw new Error(TOO_MANY_FILES)
      })
      level = below
    }
    if (whole.size > this.#tree.size + 1) {
      for (const path of whole.keys()) if (path !== '' && this.#tree.get(path)?.kind !== 'directory') whole.delete(path)
    }
    this.#whole = whole
    return complete
  }

  async #listChanges(ref: string, signal: AbortSignal, before?: PartCids): Promise<ListedChanges<StoredEntry>> {
    const reader = this.#reader
    return (
      reader.listChanges?.(ref, signal, before) ?? { entries: await reader.list(ref, signal), isUnchanged: () => false }
    )
  }

  #take(directory: string, changes: ListedChanges<StoredEntry>, whole: Map<string, Listed>, below: Due[]): void {
    const [known, listing] = [this.#tree.children(directory), checked(changes.entries)]
    const gone = [...known.keys()].filter((name) => !listing.has(name) && !changes.isUnchanged(name))
    const added = [...listing.keys()].filter((name) => !known.has(name))
    if (known.size - gone.length + added.length > MAX_DIRECTORY_ENTRIES) throw new Error(TOO_WIDE)
    for (const name of gone) this.#tree.set(childOf(directory, name), undefined)
    for (const [name, entry] of listing) {
      const path = childOf(directory, name)
      const old = known.get(name)
      const hasSamePrivacy = old?.kind !== 'blocked' && old?.isPrivate === entry.isPrivate
      if (hasSamePrivacy && old?.kind === 'file' && entry.kind === 'file') {
        if (old.ref === entry.ref && same(old, entry)) continue
      }
      const listed = old?.kind === 'directory' ? whole.get(path) : undefined
      if (hasSamePrivacy && entry.kind === 'directory' && listed?.ref === entry.ref) continue
      const reason = faultOfPath(path, name)
      this.#tree.set(path, reason === undefined ? entry : { kind: 'blocked', reason })
      if (reason === undefined && entry.kind === 'directory') below.push([path, entry.ref, listed?.parts])
    }
  }
}
