import { join, sep } from 'node:path'
import { Changed } from './content.ts'
import type { Disk, Facts } from './disk.ts'
import { checkMarker } from './marker.ts'
import { isConflictCopy, OWN_DIRECTORY } from './names.ts'
import { isOpen, privacy } from './permissions.ts'
import type { SyncOptions } from './ports.ts'
import { SyncIndex } from './sync-index.ts'
import { Trash } from './trash.ts'
import { childOf, isLink, parentOf, Tree } from './tree.ts'
import type { AnyEntry, LocalEntry, Privacy, RemoteEntry } from './tree.ts'
import { IS_MAC } from '../../../../base/system/system.ts'

/** What the scanner, the writer and the merger share about one folder. */
export class Folder {
  readonly options: SyncOptions
  readonly disk: Disk
  readonly index: SyncIndex
  readonly trash: Trash
  readonly local: Tree<LocalEntry>
  readonly remote: Tree<RemoteEntry>
  readonly conflicts = new Set<string>()
  /** The paths at which the three trees may differ. */
  unsettled = new Set<string>()
  /** The device number of the folder's disk. */
  dev: number | undefined
  keepsModes = true
  /** Whether the disk rewrites names to Unicode's decomposed form, as HFS+ does. A full disk cannot be probed. */
  decomposes = IS_MAC
  #root: string

  constructor(options: SyncOptions, disk: Disk, onNoDirectory: (path: string) => void) {
    this.options = options
    this.disk = disk
    this.#root = options.directory
    this.index = new SyncIndex(disk, options.stateDirectory, options.marker)
    this.remote = new Tree((path, entry, old) => this.#changed(path, entry, old))
    this.trash = new Trash(disk, options, this.remote)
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

  privacyOf(facts: Facts | undefined): Privacy {
    return privacy(this.keepsModes && facts !== undefined && facts.kind !== 'link' && !isOpen(facts))
  }

  /** Finds the folder's disk. @returns whether it was mounted anew, or a copy has taken the folder's place */
  async locate(): Promise<boolean> {
    const { ino, ctimeMs } = await checkMarker(this.disk, this.options.directory, this.options.marker)
    this.#root = await this.disk.realpath(this.options.directory)
    const dev = (await this.disk.stat(this.#root))?.dev
    const known = this.index.notes.markerFile
    const isCopy = this.#isCopy({ ino, ctimeMs })
    // A copy may be older than the base, as when it lay hidden below a mount.
    if (isCopy) this.unsettleAll()
    if (known?.ino !== ino || known.ctimeMs !== ctimeMs)
      await this.index.save({
        markerFile: { ino, ctimeMs },
        ...(isCopy && { reset: true, offers: [], keptDirectory: false }),
      })
    const isNew = isCopy || dev !== this.dev
    this.dev = dev
    return isNew
  }

  /** @throws unless the folder's marker is in place */
  async check(): Promise<void> {
    if (this.#isCopy(await checkMarker(this.disk, this.options.directory, this.options.marker))) throw new Changed()
  }

  /** One difference is not enough, because FAT numbers its inodes anew, and `chmod` sets the time. */
  #isCopy({ ino, ctimeMs }: Pick<Facts, 'ino' | 'ctimeMs'>): boolean {
    const known = this.index.notes.markerFile
    return known !== null && known.ino !== ino && known.ctimeMs !== ctimeMs
  }

  /** Returns the paths in the folder at which something is mounted. */
  async mounts(): Promise<Set<string>> {
    const prefix = join(this.#root, sep)
    const inside = (await this.disk.mounts()).filter((path) => path.startsWith(prefix))
    return new Set(inside.map((path) => path.slice(prefix.length)))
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
    // The planner does not look below a link or a blocked or ignored path, so it may have missed changes there.
    if (entry?.kind !== 'directory' || (old?.kind !== 'blocked' && old?.kind !== 'ignored' && !isLink(old))) return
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
