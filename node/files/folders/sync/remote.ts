import { inParallel } from './content.ts'
import { reasonOf } from './disk.ts'
import { faultOfListing, faultOfName, isTooDeep, MAX_ENTRIES, TOO_DEEP, TOO_MANY_FILES } from './names.ts'
import type { StoredEntry, VersionReader } from './ports.ts'
import { childOf, parentOf, same, type RemoteEntry, type Tree } from './tree.ts'

/** Lists a stored directory. @throws if it cannot be read or has a name that could leave it */
export async function listChecked(
  reader: VersionReader,
  ref: string,
  signal: AbortSignal,
  sought?: readonly string[],
): Promise<Map<string, StoredEntry>> {
  const listing = await reader.list(ref, signal, sought)
  const fault = faultOfListing(listing.map(([name]) => name))
  if (fault !== undefined) throw new Error(fault)
  return new Map(listing)
}

export const faultOfPath = (path: string, name: string): string | undefined =>
  isTooDeep(path) ? TOO_DEEP : faultOfName(name)

/** Keeps a tree equal to a stored version. It lists only the directories whose reference has changed. */
export class Mirror {
  readonly #tree: Tree<RemoteEntry>
  readonly #reader: VersionReader
  /** The reference of each directory that was read whole, with everything below it. */
  #whole = new Map<string, string>()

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
    for (let level: Array<[string, string]> = whole.get('') === root ? [] : [['', root]]; level.length > 0;) {
      const below: Array<[string, string]> = []
      await inParallel(level, async ([path, ref]) => {
        try {
          this.#take(path, await listChecked(this.#reader, ref, signal), whole, below)
          whole.set(path, ref)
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

  #take(
    directory: string,
    listing: Map<string, StoredEntry>,
    whole: Map<string, string>,
    below: Array<[string, string]>,
  ): void {
    const known = this.#tree.children(directory)
    for (const name of known.keys()) if (!listing.has(name)) this.#tree.set(childOf(directory, name), undefined)
    for (const [name, entry] of listing) {
      const path = childOf(directory, name)
      const old = known.get(name)
      const hasSamePrivacy = old?.kind !== 'blocked' && old?.isPrivate === entry.isPrivate
      if (hasSamePrivacy && old?.kind === 'file' && entry.kind === 'file') {
        if (old.ref === entry.ref && same(old, entry)) continue
      }
      if (hasSamePrivacy && old?.kind === 'directory' && entry.kind === 'directory' && whole.get(path) === entry.ref)
        continue
      const reason = faultOfPath(path, name)
      this.#tree.set(path, reason === undefined ? entry : { kind: 'blocked', reason })
      if (reason === undefined && entry.kind === 'directory') below.push([path, entry.ref])
    }
  }
}
