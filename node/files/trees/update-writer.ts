import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  type Stats,
} from 'node:fs'
import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { temporaryPrefix } from '../../base/cli/leftovers.ts'
import { FINE_STEP_MS, settledStamp, stampOf } from '../../base/storage/stamps.ts'
import {
  encodeName,
  getFiles,
  LocalTree,
  parentOf,
  readTar,
  RESTORED_BITS,
  restoreAttributes,
  shareEventLoop,
  writeSparse,
  type Found,
  type Restored,
} from '../content/index.ts'
import { WORTH_WAITING_BYTES } from './stamper.ts'
import type { TreeContext } from './listing.ts'
import type { Known, Listing } from './records.ts'

/** The paths of one request travel in its URL, of which a proxy may take only 8 KiB. */
const REQUEST_CHARACTERS = 6000
const WRITABLE = 0o700

type Wanted = [below: string, entry: Known]

/** Carries out the steps of an update. Each step looks at its file once more, and leaves alone what has changed meanwhile. */
export class UpdateWriter {
  readonly counts = { added: 0, changed: 0, removed: 0 }
  readonly #context: TreeContext
  readonly #tree: LocalTree
  /** What is on the disk, as far as the scan and this writer know. */
  readonly #local: Map<string, Found>
  readonly #kept: Set<string>
  /** The inodes of the directories that were written to. */
  readonly #opened = new Map<string, number>()
  /** The directories that were read-only, with their modes. */
  readonly #unlocked = new Map<string, number>()
  readonly #written = new Map<string, Stats | undefined>()
  readonly #yieldTurn = shareEventLoop()
  #bytes = 0

  constructor(context: TreeContext, tree: LocalTree, local: Map<string, Found>, kept: Set<string>) {
    this.#context = context
    this.#tree = tree
    this.#local = local
    this.#kept = kept
  }

  /** @param isNeeded - whether the version needs the place of a directory that still holds the user's files */
  async remove(paths: string[], isNeeded = (_below: string): boolean => false): Promise<void> {
    for (const below of paths.toReversed()) {
      await this.#yieldTurn()
      if (!this.#mayChange(below)) continue
      const isDirectory = this.#local.get(below)!.type === 'directory'
      try {
        ;(isDirectory ? rmdirSync : unlinkSync)(this.#tree.at(below))
        if (!isDirectory) this.counts.removed++
      } catch (error) {
        if (!/^(ENOTEMPTY|EEXIST|EBUSY|ENOENT)$/.test(codeOf(error))) throw error
        if (isNeeded(below)) this.#kept.add(below)
        if (codeOf(error) !== 'ENOENT') continue
      }
      this.#local.delete(below)
    }
  }

  /** @param wanted - a directory comes before what it holds */
  async write(stored: string, wanted: readonly Wanted[]): Promise<void> {
    const batches: Wanted[][] = []
    let characters = Infinity
    for (const [below, entry] of wanted) {
      await this.#yieldTurn()
      if (below !== '' && this.#kept.has(parentOf(below))) this.#kept.add(below)
      if (this.#kept.has(below)) continue
      if (entry.type === 'directory') this.#makeDirectory(below)
      else if (entry.type === 'symlink')
        await this.#replace(below, async (path) => symlinkSync(encodeName(entry.link!), path))
      else {
        const more = String(new URLSearchParams({ files: below })).length + 1
        if (characters + more > REQUEST_CHARACTERS) [characters] = [0, batches.push([])]
        characters += more
        batches.at(-1)!.push([below, entry])
      }
    }
    const total = batches.flat().reduce((sum, [, { size }]) => sum + size, 0)
    for (const batch of batches) await this.#fetch(stored, batch, total)
  }

  /**
   * Restores the modes and times of what was touched, and gives the written files their stamps.
   *
   * @param isDue - whether an entry that was not written may have other attributes than the version
   */
  async finish(version: Listing, isDue: (below: string) => boolean): Promise<void> {
    const restored: Restored[] = []
    for (const [below, mode] of this.#unlocked)
      if (this.#local.has(below) && version.get(below)?.mode === undefined) restored.push([below, { mode }])
    for (const [below, entry] of version) {
      if ((entry.mode ?? entry.mtime) === undefined || this.#kept.has(below)) continue
      if (!this.#written.has(below) && !this.#opened.has(below) && !isDue(below)) continue
      if (this.#isAsKnown(below)) restored.push([below, entry])
    }
    await restoreAttributes(this.#tree, restored)
    for (const [below] of restored)
      if (version.get(below)?.type === 'file') this.#written.set(below, lstatSync(this.#tree.at(below)))
    // Until the clock has ticked, a stamp proves nothing. A few files are cheaper to read again than that wait.
    if (this.#bytes > WORTH_WAITING_BYTES) await delay(FINE_STEP_MS + 1)
    for (const [below, stats] of this.#written) version.get(below)!.stamp = stats ? settledStamp(stats, Date.now()) : ''
  }

  async #fetch(stored: string, batch: readonly Wanted[], total: number): Promise<void> {
    const { client, report } = this.#context
    const archive = client.bytes(getFiles, { path: stored, files: batch.map(([below]) => below) })
    const counted = async function* (writer: UpdateWriter): AsyncGenerator<Uint8Array> {
      for await (const chunk of archive) {
        writer.#bytes += chunk.length
        report({ step: 'receive', done: Math.min(writer.#bytes, total), total })
        yield chunk
      }
    }
    const rest = batch.values()
    for await (const file of readTar(counted(this), false, Infinity)) {
      await this.#yieldTurn()
      const [below, entry] = rest.next().value!
      if (file.cid !== entry.cid) throw moved(stored)
      entry.size = file.size
      const old = this.#local.get(below)
      await this.#replace(below, async (path) => {
        await writeSparse(path, file, 0o600, true)
        // Without a stored mode, a file keeps the one that the user has given it.
        const mode = entry.mode ?? (old?.type === 'file' ? old.permissions : undefined)
        if (mode !== undefined) chmodSync(path, mode & RESTORED_BITS)
      })
    }
    if (!rest.next().done) throw moved(stored)
  }

  #makeDirectory(below: string): void {
    if (!this.#mayChange(below)) return
    mkdirSync(this.#tree.at(below), { mode: WRITABLE })
    this.#local.set(below, { type: 'directory', size: 0, stamp: '', permissions: WRITABLE })
    this.#opened.set(below, lstatSync(this.#tree.at(below)).ino)
  }

  /** Makes a file beside its place, and renames it. */
  async #replace(below: string, make: (path: string | Buffer) => Promise<void>): Promise<void> {
    if (!this.#mayChange(below)) return
    const name = `${temporaryPrefix()}${crypto.randomUUID().slice(0, 6)}`
    using beside = new LocalTree(below === '' ? dirname(this.#tree.root) : this.#tree.shown(parentOf(below)))
    try {
      await make(beside.at(name))
      if (!this.#mayChange(below)) return rmSync(beside.at(name))
      renameSync(beside.at(name), this.#tree.at(below))
    } catch (error) {
      rmSync(beside.at(name), { force: true })
      throw error instanceof Error && 'syscall' in error
        ? Object.assign(error, { path: this.#tree.shown(below) })
        : error
    }
    this.counts[this.#local.has(below) ? 'changed' : 'added']++
    const stats = lstatSync(this.#tree.at(below))
    const type = stats.isFile() ? 'file' : 'symlink'
    this.#local.set(below, { type, size: stats.size, stamp: stampOf(stats), permissions: stats.mode })
    this.#written.set(below, stats.isFile() ? stats : undefined)
  }

  /** Opens the path's directory for writing. If the path or its directory has changed since the scan, the path is kept. */
  #mayChange(below: string): boolean {
    const isFree = (below === '' || this.#open(parentOf(below))) && this.#isAsKnown(below)
    if (!isFree) this.#kept.add(below)
    return isFree
  }

  #open(directory: string): boolean {
    if (this.#local.get(directory)?.type !== 'directory') return false
    // A link that has taken the place of a directory above this one would lead to another inode.
    if (!this.#opened.has(directory) && directory !== '' && !this.#isBelowDirectories(directory)) return false
    const stats = lstatSync(this.#tree.at(directory), { throwIfNoEntry: false })
    if (!stats?.isDirectory() || this.#opened.getOrInsert(directory, stats.ino) !== stats.ino) return false
    if ((stats.mode & WRITABLE) === WRITABLE) return true
    this.#unlocked.set(directory, stats.mode)
    chmodSync(this.#tree.at(directory), stats.mode | WRITABLE)
    return true
  }

  #isBelowDirectories(below: string): boolean {
    for (let above = parentOf(below); above !== ''; above = parentOf(above))
      if (lstatSync(this.#tree.at(above), { throwIfNoEntry: false })?.isDirectory() !== true) return false
    return true
  }

  /** What has gone meanwhile loses nothing. */
  #isAsKnown(below: string): boolean {
    const [known, stats] = [this.#local.get(below), lstatSync(this.#tree.at(below), { throwIfNoEntry: false })]
    if (stats === undefined || known === undefined) return stats === undefined
    if (known.type === 'directory') return stats.isDirectory()
    if (known.link === undefined) return stampOf(stats) === known.stamp
    return stats.isSymbolicLink() && readlinkSync(this.#tree.at(below), 'buffer').equals(encodeName(known.link))
  }
}

function moved(stored: string): CodedError {
  return new CodedError('E_VERSION_MOVED', `${stored} got a new version during the update`, {
    hint: 'run the command again',
  })
}
