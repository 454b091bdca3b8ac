import type { Folder } from './folder.ts'
import { childOf, nameOf, parentOf } from './tree.ts'

const isAscii = (name: string): boolean => /^[ -~]*$/.test(name)

/**
 * HFS+ lists every name in Unicode's decomposed form, and finds a file under either form. A scan must keep the form
 * that the folder knows, or it would rename `café` on every other device.
 */
export class Spelling {
  readonly #folder: Folder
  /** The names that an interrupted round may have written, and those that another device has handed over, by directory. */
  readonly #incoming: Map<string, string[]>

  constructor(folder: Folder) {
    this.#folder = folder
    const { notes, handed } = folder.index
    const paths = [...notes.incoming.map(([path]) => path), ...handed.keys()].filter((path) => !isAscii(path))
    this.#incoming = Map.groupBy(paths, parentOf)
  }

  /** Puts the known names into a directory's listing, in place of those that the disk has changed. */
  async restore(directory: string, listing: Map<string, boolean>): Promise<void> {
    const { disk, index, local, decomposes } = this.#folder
    if (!decomposes) return
    const [synced, seen] = [index.base.children(directory), local.children(directory)]
    const known = [...synced.keys(), ...seen.keys(), ...(this.#incoming.get(directory) ?? []).map(nameOf)]
    const missing = known.filter((name) => !listing.has(name) && !isAscii(name))
    if (missing.length === 0) return
    const unknown = listing.keys().filter((name) => !synced.has(name) && !seen.has(name))
    const byForm = new Map(unknown.map((name) => [name.normalize('NFD'), name]))
    for (const name of missing) {
      const listed = byForm.get(name.normalize('NFD'))
      if (listed === undefined || !listing.has(listed)) continue
      // A disk that tells the forms apart does not find the old name, and there the file was really renamed.
      if ((await disk.stat(this.#folder.at(childOf(directory, name)))) === undefined) continue
      listing.set(name, listing.get(listed)!).delete(listed)
    }
  }

  /** A watch reports the disk's form of a name. @returns these names, and the other forms of them that the folder knows */
  formsOf(directory: string, names: string[]): string[] {
    const forms = new Set(names.filter((name) => !isAscii(name)).map((name) => name.normalize('NFD')))
    if (forms.size === 0 || !this.#folder.decomposes) return names
    const known = this.#folder.local.children(directory).keys()
    return [...names, ...known.filter((name) => forms.has(name.normalize('NFD')))]
  }
}
