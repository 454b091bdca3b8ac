/**
 * A file that was moved to a place from which it cannot be sent looks like a deletion beside an unsent path. Such a deletion
 * waits. Every other deletion goes through, so each one needs a sign that links it to the unsent path.
 */
import type { Facts } from './disk.ts'
import type { Folder } from './folder.ts'
import type { StoredFile } from './ports.ts'
import { childOf, nameOf, parentOf } from './tree.ts'

/** A skipped directory with more entries than this may hold any file. */
const MAX_WALKED = 1000

export interface Unsent {
  path: string
  /** It has only just failed, or it is a directory that has changed. Only then does a mere likeness count. */
  isNew: boolean
  /** Its upload has failed, while the other unsent paths were never tried. */
  isUpload: boolean
}

const classOf = (size: number): number => Math.floor(Math.log2(size + 1))
const timeSign = ({ size, mtimeMs }: Pick<Facts, 'size' | 'mtimeMs'>): string => `time ${size} ${Math.round(mtimeMs)}`

export class HalfMoves {
  readonly #folder: Folder
  /** The unsent path that shows each sign. */
  readonly #signs = new Map<string, string>()
  readonly #inodes = new Map<number, { path: string; birthtimeMs: number }>()
  readonly #searchedForMisnamed = new Set<string>()
  #earlier = new Map<string, string>()

  private constructor(folder: Folder) {
    this.#folder = folder
  }

  static async among(folder: Folder, unsent: readonly Unsent[]): Promise<HalfMoves> {
    const halves = new HalfMoves(folder)
    const paths = new Set(unsent.map(({ path }) => path))
    halves.#earlier = new Map(folder.index.notes.halfMoves.filter(([, path]) => paths.has(path)))
    for (const one of unsent) {
      const isSeen = await halves.#look(one, one.path, { entries: MAX_WALKED }).catch(() => false)
      if (!isSeen && one.isNew) halves.#signs.set('anything', one.path)
    }
    return halves
  }

  /** Returns the unsent path to which a deleted file may have moved. */
  destinationOf(path: string, stored: StoredFile): string | undefined {
    const signs = [
      ...(stored.size === 0 ? [] : [`hash ${stored.hash}`]),
      timeSign(stored),
      `name ${nameOf(path)}`,
      ...[0, 1, -1].map((near) => `size ${classOf(stored.size) + near}`),
      'anything',
    ]
    return this.#earlier.get(path) ?? this.#byInode(path) ?? signs.map((sign) => this.#signs.get(sign)).find(Boolean)
  }

  /** A disk gives the inode of a deleted file to the next new one, which is then younger than the stamp. */
  #byInode(path: string): string | undefined {
    const base = this.#folder.index.base.get(path)
    const [, ino = NaN, , ctimeMs = 0] = base?.kind === 'file' ? base.stamp.split(':').map(Number) : []
    const found = this.#inodes.get(ino)
    return found !== undefined && found.birthtimeMs <= ctimeMs ? found.path : undefined
  }

  /** @returns whether every file at or below the path was seen */
  async #look(unsent: Unsent, path: string, budget: { entries: number }): Promise<boolean> {
    const { disk } = this.#folder
    const facts = await disk.stat(this.#folder.at(path))
    if (facts === undefined) return !path.includes('\uFFFD') || this.#lookAtMisnamed(unsent, path)
    if (facts.kind !== 'directory') {
      this.#note(unsent, path, facts)
      return true
    }
    const names = await disk.list(this.#folder.at(path))
    if ((budget.entries -= names.size) < 0) return false
    for (const name of names.keys()) if (!(await this.#look(unsent, childOf(path, name), budget))) return false
    return true
  }

  async #lookAtMisnamed(unsent: Unsent, path: string): Promise<boolean> {
    const key = `${unsent.isNew} ${parentOf(path)}`
    if (this.#searchedForMisnamed.has(key)) return true
    this.#searchedForMisnamed.add(key)
    const entries = (await this.#folder.disk.misnamed?.(this.#folder.at(parentOf(path)))) ?? []
    for (const facts of entries) this.#note(unsent, path, facts)
    return entries.every(({ kind }) => kind !== 'directory')
  }

  #note({ path: found, isNew, isUpload }: Unsent, path: string, facts: Facts): void {
    const { local, remote } = this.#folder
    const scanned = local.get(path)
    this.#inodes.set(facts.ino, { path: found, birthtimeMs: facts.birthtimeMs ?? 0 })
    this.#signs.set(scanned?.kind === 'file' ? `hash ${scanned.hash}` : timeSign(facts), found)
    if (!isNew || remote.get(path) !== undefined) return
    this.#signs.set(`name ${nameOf(path)}`, found)
    if (isUpload) this.#signs.set(`size ${classOf(facts.size)}`, found)
  }
}
