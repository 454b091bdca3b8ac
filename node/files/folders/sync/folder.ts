import { join } from 'node:path'
import { Changed } from './content.ts'
import type { Disk } from './disk.ts'
import { checkMarker } from './marker.ts'
import { isConflictCopy, OWN_DIRECTORY } from './names.ts'
import type { SyncOptions } from './ports.ts'
import { SyncIndex } from './sync-index.ts'
import { childOf, parentOf, Tree } from './tree.ts'
import type { AnyEntry, LocalEntry, RemoteEntry } from './tree.ts'

/** What the scanner, the writer and the merger share about one folder. */
export class Folder {
  readonly options: SyncOptions
  readonly disk: Disk
  readonly index: SyncIndex
  readonly local: Tree<LocalEntry>
  readonly remote: Tree<RemoteEntry>
  readonly conflicts = new Set<string>()
  /** The paths at which the three trees may differ. */
  unsettled = new Set<string>()
  /** The device number of the folder's disk. */
  dev: number | undefined
  keepsModes = true
  /** Whether the disk rewrites names to Unicode's decomposed form, as HFS+ does. */
  decomposes = false
  #root: string

  constructor(options: SyncOptions, disk: Disk, onNoDirectory: (path: string) => void) {
    this.options = options
    this.disk = disk
    this.#root = options.directory
    this.index = new SyncIndex(disk, options.stateDirectory, options.marker)
    this.remote = new Tree((path, entry, old) => this.#changed(path, entry, old))
    this.local = new Tree((path, entry, old) => {
      this.#changed(path, entry, old)
      if (entry?.kind !== 'directory') onNoDirectory(path)
      if (entry?.kind === 'file' && isConflictCopy(path)) this.conflicts.add(path)
      else this.conflicts.delete(path)
    })
  }

  at(path: string): string {
    return join(this.#root, path)
  }

  own(name = ''): string {
    return join(this.#root, OWN_DIRECTORY, name)
  }

  /** Finds the folder's disk, which may have been mounted anew. @returns whether it has another device number */
  async locate(): Promise<boolean> {
    await this.check()
    this.#root = await this.disk.realpath(this.options.directory)
    const before = this.dev
    this.dev = (await this.disk.stat(this.#root))?.dev
    return this.dev !== before
  }

  /** @throws unless the folder's marker is in place */
  check(): Promise<void> {
    return checkMarker(this.disk, this.options.directory, this.options.marker)
  }

  /** @throws {Changed} unless the path is a real directory on the folder's disk */
  async checkDirectory(path: string): Promise<void> {
    const facts = await this.disk.stat(this.at(path))
    if (facts?.kind !== 'directory' || facts.dev !== this.dev) throw new Changed()
  }

  /** Also checks the directories above the path, so that nothing is read or written through a link. */
  async checkDirectories(path: string): Promise<void> {
    for (; path !== ''; path = parentOf(path)) await this.checkDirectory(path)
  }

  #changed(path: string, entry: AnyEntry, old: AnyEntry): void {
    this.unsettled.add(path)
    // The planner does not look below a blocked or ignored path, so it may have missed changes there.
    if (entry?.kind !== 'directory' || (old?.kind !== 'blocked' && old?.kind !== 'ignored')) return
    for (const tree of [this.index.base, this.local, this.remote]) this.#unsettleBelow(tree, path)
  }

  #unsettleBelow(tree: Pick<Tree<NonNullable<AnyEntry>>, 'children'>, path: string): void {
    for (const name of tree.children(path).keys()) {
      this.unsettled.add(childOf(path, name))
      this.#unsettleBelow(tree, childOf(path, name))
    }
  }

  unsettleAll(): void {
    for (const tree of [this.index.base, this.local, this.remote]) {
      for (const [path] of tree.entries()) this.unsettled.add(path)
    }
  }
}
