import type { Cause } from './causes.ts'
import type { Ignores } from '../../../../base/storage/ignore.ts'
import { IGNORE_FILE } from './names.ts'
import { hasNewPrivacy } from './permissions.ts'
import type { StoredFile } from './ports.ts'
import { NOT_HELD, type Holds } from './selection.ts'
import { childOf, isLink, nameOf, parentOf, same } from './tree.ts'
import type { BaseEntry, LocalDirectory, LocalEntry, LocalFile, RemoteEntry, Tree } from './tree.ts'

export interface Trees {
  /** What this device and the stored version last had in common. */
  base: Tree<BaseEntry>
  local: Tree<LocalEntry>
  remote: Tree<RemoteEntry>
  /** What the files that have left the base last had in common with the stored version. */
  ancestors?: ReadonlyMap<string, LocalFile>
}

interface PlanOptions {
  /** Every path at which the trees may differ. */
  paths: Iterable<string>
  ignores: Ignores
  /** Whether this device holds a path. The default is every path. */
  holds?: Holds
  readOnly: boolean
  syncsLinks?: boolean
  /** The paths that wait for another device, each with the reason. */
  held?: ReadonlyMap<string, { reason: string }> | undefined
}

/** These steps change the disk. `set aside` renames a file to a conflict copy. */
export type LocalStep =
  | { do: 'download'; path: string; file: StoredFile }
  | { do: 'remove' | 'set aside'; path: string; file: LocalFile }
  | { do: 'make directory' | 'remove directory'; path: string }

/** These steps change the stored version. `copy aside` keeps a stored file as a conflict copy. */
export type RemoteStep =
  | { do: 'upload'; path: string; file: LocalFile }
  | { do: 'copy aside'; path: string; file: StoredFile }
  | { do: 'add directory'; path: string; directory: LocalDirectory }
  | { do: 'erase'; path: string }

export type Step =
  | LocalStep
  | RemoteStep
  | { do: 'record'; path: string; entry: BaseEntry | undefined }
  | { do: 'note ancestor'; path: string; file: LocalFile }
  | { do: 'skip'; path: string; reason: string; cause?: Cause }

const READ_ONLY = 'it was changed here, but this device may only read the folder'
const HIDES_DIRECTORY =
  'it is a symbolic link in place of a synced directory, whose files stay on the other devices; remove the link, or delete the directory on another device'
const NAME_IN_USE =
  'the folder has a file of this name, but here it is a directory with ignored or skipped files; move or delete the directory'

const isLitter = (entry: LocalEntry | undefined): boolean => entry?.kind === 'ignored' && entry.isLitter === true

/** Decides how to merge three trees, and changes none of them. A directory is made before its entries and removed after them. */
export function plan(trees: Trees, options: PlanOptions): Step[] {
  const planner = new Planner(trees, options)
  planner.mergeChildren('')
  return planner.steps
}

class Planner {
  readonly steps: Step[] = []
  readonly #trees: Trees
  readonly #options: PlanOptions
  /** The names to look at in each directory. */
  readonly #focus = new Map<string, Set<string>>()
  /** How many entries each side has for the other. Only such an entry brings a deleted directory back. */
  readonly #news = { local: 0, remote: 0 }

  constructor(trees: Trees, options: PlanOptions) {
    this.#trees = trees
    this.#options = options
    for (let path of options.paths) {
      for (; path !== ''; path = parentOf(path)) {
        const names = this.#focus.get(parentOf(path)) ?? new Set()
        if (names.has(nameOf(path))) break
        this.#focus.set(parentOf(path), names.add(nameOf(path)))
      }
    }
  }

  /** @returns whether any of the names is left after the merge */
  mergeChildren(path: string, names: Iterable<string> = this.#focus.get(path) ?? []): boolean {
    let left = false
    for (const name of names) left = this.#merge(childOf(path, name)) || left
    return left
  }

  /** @returns whether the path is left after the merge */
  #merge(path: string): boolean {
    const base = this.#trees.base.get(path)
    const local = this.#trees.local.get(path)
    const remote = this.#trees.remote.get(path)
    if (local?.kind === 'ignored' || (remote !== undefined && this.#options.ignores(path, remote.kind !== 'file'))) {
      this.#dropBase(path)
      if (local !== undefined && local.kind !== 'ignored') this.#skip(path, 'an ignored entry has the same name')
      return remote !== undefined || !isLitter(local)
    }
    if (local?.kind === 'blocked' && local.isForeign) this.#dropBase(path)
    if (local?.kind === 'blocked') return this.#skip(path, local.reason, local.cause)
    if (this.#options.holds?.(path) === false) return this.#leaveOut(path, base, local) || remote !== undefined
    const held = this.#options.held?.get(path)
    if (held !== undefined) return this.#skip(path, held.reason, 'awaits-device')
    if (isLink(local) && remote !== undefined && remote.kind !== 'file' && !same(local, base)) {
      this.#dropBase(path)
      return this.#skip(path, HIDES_DIRECTORY)
    }
    if (remote?.kind === 'blocked') return this.#skip(path, remote.reason)
    if (isLink(remote) && (this.#options.syncsLinks !== true || path.startsWith(IGNORE_FILE)))
      return this.#skip(path, 'it is a symbolic link, which this device does not create')
    if (local?.kind === 'directory') {
      if (remote?.kind !== 'directory') return this.#mergeLocalDirectory(path, base, local, remote)
      this.#agree(path, local)
      this.mergeChildren(path)
      return true
    }
    if (remote?.kind === 'directory') return this.#mergeRemoteDirectory(path, base, local)
    const ancestor = base === undefined && local && remote ? this.#trees.ancestors?.get(path) : undefined
    if (ancestor !== undefined) this.#record(path, ancestor)
    return this.#mergeFile(path, base?.kind === 'file' ? base : ancestor, local, remote)
  }

  /** Without a base, nothing that happens while the path is ignored or hidden can later pass for a deletion. */
  #dropBase(path: string): void {
    for (const [at, file] of this.#trees.base.filesAt(path)) this.steps.push({ do: 'note ancestor', path: at, file })
    this.#record(path, undefined)
  }

  /**
   * Takes off the disk what was synced and has not changed since. It never changes the stored version.
   *
   * @returns whether the path is left on the disk
   */
  #leaveOut(path: string, base: BaseEntry | undefined, local: LocalEntry | undefined): boolean {
    if (local?.kind === 'blocked') return this.#skip(path, local.reason, local.cause)
    if (local?.kind === 'file') {
      const { remote, ancestors } = this.#trees
      if (base === undefined && same(local, remote.get(path)) && !same(local, ancestors?.get(path)))
        this.steps.push({ do: 'note ancestor', path, file: local })
      if (!same(local, base)) return this.#skip(path, NOT_HELD)
      this.steps.push({ do: 'remove', path, file: local })
      return false
    }
    if (local?.kind !== 'directory') {
      this.#record(path, undefined)
      return local !== undefined && !isLitter(local)
    }
    const trees = this.#trees
    let left = base?.kind !== 'directory'
    for (const name of new Set([...trees.local.children(path).keys(), ...trees.base.children(path).keys()])) {
      const child = childOf(path, name)
      left = this.#leaveOut(child, trees.base.get(child), trees.local.get(child)) || left
    }
    if (!left) this.steps.push({ do: 'remove directory', path })
    return left
  }

  #mergeFile(path: string, base?: LocalFile, local?: LocalFile, remote?: StoredFile): boolean {
    if (same(local, remote)) {
      this.#agree(path, local)
      return local !== undefined
    }
    if (remote === undefined) {
      if (!same(local, base)) return this.#send({ do: 'upload', path, file: local! })
      this.steps.push({ do: 'remove', path, file: local! })
      return false
    }
    if (local === undefined && same(remote, base) && !this.#options.readOnly) {
      this.steps.push({ do: 'erase', path })
      return false
    }
    if (local !== undefined) {
      const editedHere = local.hash !== base?.hash && local.hash !== remote.hash
      if (same(remote, base) || (editedHere && remote.hash === base?.hash)) {
        return this.#send({ do: 'upload', path, file: local })
      }
      if (editedHere) this.steps.push({ do: 'set aside', path, file: local })
    }
    this.#news.remote++
    this.steps.push({ do: 'download', path, file: remote })
    return true
  }

  #mergeLocalDirectory(
    path: string,
    base: BaseEntry | undefined,
    directory: LocalDirectory,
    remote: StoredFile | undefined,
  ): boolean {
    const [start, news] = [this.steps.length, this.#news.local]
    const left = this.#mergeAll(path, this.#trees.local)
    if (!left && base?.kind === 'directory') {
      this.steps.push({ do: 'remove directory', path })
      if (remote !== undefined) this.steps.push({ do: 'download', path, file: remote })
      return remote !== undefined
    }
    // The directory stays on this disk for its ignored and skipped files. Its base keeps it from being sent again.
    if (base?.kind === 'directory' && news === this.#news.local)
      return remote === undefined || this.#skip(path, NAME_IN_USE)
    this.#news.local++
    if (this.#options.readOnly) return this.#skip(path, READ_ONLY, 'reader-only')
    this.steps.splice(start, 0, { do: 'add directory', path, directory })
    if (remote !== undefined && !same(remote, base))
      this.steps.splice(start, 0, { do: 'copy aside', path, file: remote })
    return true
  }

  #mergeRemoteDirectory(path: string, base: BaseEntry | undefined, local: LocalFile | undefined): boolean {
    const [start, news] = [this.steps.length, this.#news.remote]
    const left = this.#mergeAll(path, this.#trees.remote)
    const isDeletedHere = base?.kind === 'directory' && !this.#options.readOnly
    if (isDeletedHere && !left) {
      this.steps.push({ do: 'erase', path })
      return local !== undefined && this.#send({ do: 'upload', path, file: local })
    }
    // The directory stays in the stored version for the files that this device ignores or does not hold.
    if (isDeletedHere && local === undefined && news === this.#news.remote) return true
    this.#news.remote++
    this.steps.splice(start, 0, { do: 'make directory', path })
    if (local !== undefined)
      this.steps.splice(start, 0, { do: same(local, base) ? 'remove' : 'set aside', path, file: local })
    return true
  }

  #mergeAll(path: string, tree: Tree<LocalEntry> | Tree<RemoteEntry>): boolean {
    return this.mergeChildren(path, new Set([...tree.children(path).keys(), ...this.#trees.base.children(path).keys()]))
  }

  /** The disk and the stored version have the same content at the path. */
  #agree(path: string, local: BaseEntry | undefined): void {
    const { base, remote } = this.#trees
    if (local === undefined || this.#options.readOnly || !hasNewPrivacy(local, base.get(path), remote.get(path)))
      this.#record(path, local)
    else if (local.kind === 'file') this.steps.push({ do: 'upload', path, file: local })
    else this.steps.push({ do: 'add directory', path, directory: local })
  }

  #record(path: string, entry: BaseEntry | undefined): void {
    const base = this.#trees.base.get(path)
    const restamped = base?.kind === 'file' && entry?.kind === 'file' && base.stamp !== entry.stamp
    if (restamped || base?.isPrivate !== entry?.isPrivate || !same(base, entry))
      this.steps.push({ do: 'record', path, entry })
  }

  #send(step: RemoteStep): true {
    this.#news.local++
    if (this.#options.readOnly) return this.#skip(step.path, READ_ONLY, 'reader-only')
    this.steps.push(step)
    return true
  }

  #skip(path: string, reason: string, cause?: Cause): true {
    this.steps.push({ do: 'skip', path, reason, ...(cause && { cause }) })
    return true
  }
}
