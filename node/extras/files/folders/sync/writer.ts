import { stampOf, trustedStamp } from '../../../../base/storage/stamps.ts'
import { createHash } from 'node:crypto'
import { Changed, contentOf, counted, hashOf, readUnchanged, verified } from './content.ts'
import { codeOf, ensureDirectory, isAbsence, moveUnlessTaken, unlessAbsent } from './disk.ts'
import type { Facts, Permissions } from './disk.ts'
import type { Folder } from './folder.ts'
import { conflictPath, NEW, TRASH_DIRECTORY } from './names.ts'
import { OpenFiles } from './open-files.ts'
import { isExposed, isPrivate, permissionsFor, privacy } from './permissions.ts'
import type { StoredFile, VersionReader } from './ports.ts'
import { createLink, kindOnDisk, linkageOf } from './symlinks.ts'
import { childOf, directoryOf, nameOf, parentOf, same } from './tree.ts'
import type { LocalDirectory, LocalFile } from './tree.ts'

const OLD = 'old-'

const keyOf = (path: string): string => createHash('sha256').update(path).digest('hex').slice(0, 32)

interface Filling {
  /** A path whose file may have some or all of the content. */
  model?: string
  onBytes?: (bytes: number) => void
  /** Where the content comes from. The default is the stored versions. */
  reader?: Omit<VersionReader, 'list'>
}

/**
 * Changes the person's files. A new file is written and flushed in the folder's own directory, and then linked into
 * place. An old file is moved there, and goes on to the trash only if it still has the content that was synced.
 */
export class Writer {
  /** Whether the folder's own directory may hold files that a kill or an error left behind. */
  needsRecovery = true
  /** The owner and mode that a new path takes over from the entry that it was renamed from. */
  readonly origins = new Map<string, Facts>()
  readonly openFiles: OpenFiles
  readonly #folder: Folder

  constructor(folder: Folder) {
    this.openFiles = new OpenFiles(folder)
    this.#folder = folder
  }

  /** Puts back what was moved aside, deletes half-written files, and learns what the disk can store. */
  async recover(): Promise<void> {
    const { disk, index } = this.#folder
    await this.#folder.trash.load()
    const paths = new Map(index.notes.incoming.map(([path]) => [OLD + keyOf(path), path]))
    for (const name of (await disk.list(this.#folder.own())).keys()) {
      if (name.startsWith(NEW)) await disk.unlink(this.#folder.own(name))
      if (!name.startsWith(OLD)) continue
      const path = paths.get(name)
      const base = path === undefined ? undefined : index.base.get(path)
      if (base?.kind === 'file' && (await this.#hasArrived(this.#folder.own(name), base)))
        await disk.unlink(this.#folder.own(name))
      else await this.#dispose(this.#folder.own(name), path, base?.kind === 'file' ? base.hash : undefined, false)
    }
    await this.#probe()
    this.needsRecovery = false
  }

  /** @param model - the path of a file on this disk that probably has all or much of the content */
  async download(
    path: string,
    file: StoredFile,
    old: LocalFile | undefined,
    signal: AbortSignal,
    how: Filling = {},
  ): Promise<LocalFile> {
    const { disk, options } = this.#folder
    const temporary = this.#folder.own(NEW + keyOf(path))
    const before = old === undefined ? await this.#checkFree(path) : await this.#checkUnchanged(path, old)
    const entry = isExposed(path, this.#folder.remote, this.#folder.local) ? { ...file, ...privacy(true) } : file
    const permissions = permissionsFor(entry, before?.kind === 'link' ? undefined : (before ?? this.origins.get(path)))
    try {
      await this.#fill(file, how, { temporary, permissions }, signal)
      const written = await disk.stat(temporary)
      const place = async (): Promise<void> => {
        if (!(await moveUnlessTaken(disk, temporary, this.#folder.at(path)))) throw new Changed()
      }
      await this.#folder.checkDirectories(parentOf(path))
      await (old === undefined ? place() : this.#replace(path, old, before!, place))
      const after = await disk.stat(this.#folder.at(path))
      const isOurs = after !== undefined && after.ino === written?.ino && after.mtimeMs === written.mtimeMs
      const stamp = isOurs && after.size === file.size ? trustedStamp(after, options.now()) : ''
      return {
        kind: 'file',
        hash: file.hash,
        size: file.size,
        executable: file.executable,
        stamp,
        ...linkageOf(file),
        ...this.#folder.privacyOf(written),
      }
    } catch (error) {
      await disk.unlink(temporary).catch((failure: unknown) => (this.needsRecovery ||= !isAbsence(failure)))
      throw error
    }
  }

  async remove(path: string, old: LocalFile): Promise<void> {
    await this.#replace(path, old, await this.#checkUnchanged(path, old))
  }

  /** Follows another device's rename. The file keeps its owner, mode and attributes, and needs no room. */
  async move(from: string, to: string, old: LocalFile): Promise<LocalFile> {
    const { disk } = this.#folder
    await this.#checkFree(to)
    await this.#folder.checkDirectories(parentOf(to))
    const before = await this.#checkUnchanged(from, old)
    const aside = this.#folder.own(OLD + keyOf(from))
    await disk.rename(this.#folder.at(from), aside)
    try {
      const isSame = (facts?: Facts): boolean => facts?.ino === before.ino && facts.mtimeMs === before.mtimeMs
      if (!isSame(await disk.stat(aside)) || !(await moveUnlessTaken(disk, aside, this.#folder.at(to))))
        throw new Changed()
    } catch (error) {
      this.needsRecovery = true
      throw error
    }
    return { ...old, stamp: '' }
  }

  /** Renames a file to a conflict copy. @returns the path of the copy */
  async setAside(path: string, old: LocalFile): Promise<string> {
    await this.#checkUnchanged(path, old)
    await this.openFiles.check(path)
    // A link and an unlink would lose a file that an editor saves between the two.
    for (let attempt = 0; ; attempt++) {
      const copy = conflictPath(path, this.#folder.options.device, old.hash, attempt)
      if (this.#isKnown(copy) || (await this.#folder.disk.stat(this.#folder.at(copy))) !== undefined) continue
      await this.#folder.disk.rename(this.#folder.at(path), this.#folder.at(copy))
      return copy
    }
  }

  /** Writes the stored rival of a file as a conflict copy, so that the file keeps its name. @returns the copy's path */
  async downloadBeside(path: string, rival: StoredFile, signal: AbortSignal): Promise<string> {
    const { disk } = this.#folder
    for (let attempt = 0; ; attempt++) {
      const copy = conflictPath(path, 'elsewhere', rival.hash, attempt)
      if (this.#isKnown(copy) || (await disk.stat(this.#folder.at(copy))) !== undefined) continue
      await this.download(copy, rival, undefined, signal, { model: path })
      await disk.flushDirectory(this.#folder.at(parentOf(copy)))
      return copy
    }
  }

  async makeDirectory(path: string, isClosed = isPrivate(this.#folder.remote.get(path))): Promise<LocalDirectory> {
    const { disk } = this.#folder
    await this.#checkFree(path)
    await this.#folder.checkDirectories(parentOf(path))
    await disk.mkdir(this.#folder.at(path), permissionsFor(privacy(isClosed), this.origins.get(path)))
    return directoryOf(this.#folder.privacyOf(await disk.stat(this.#folder.at(path))))
  }

  async removeDirectory(path: string): Promise<void> {
    await this.#folder.checkDirectories(path)
    for (const [name, entry] of this.#folder.local.children(path)) {
      if (entry.kind !== 'ignored' || !entry.isLitter) continue
      const litter = childOf(path, name)
      if ((await this.#folder.disk.stat(this.#folder.at(litter)))?.kind === 'file')
        await this.#folder.trash.put(this.#folder.at(litter), litter, { isLitter: true })
      this.#folder.local.set(litter, undefined)
    }
    await this.#folder.disk.rmdir(this.#folder.at(path)).catch((error: unknown) => {
      const isNews = codeOf(error) === 'ENOTEMPTY' && this.#folder.local.children(path).size === 0
      throw isNews ? new Changed() : error
    })
  }

  /** Writes the content to a new file. The model may have changed since the scan, so only the hash vouches for the result. */
  async #fill(
    file: StoredFile,
    { model, onBytes = () => undefined, reader = this.#folder.options.store }: Filling,
    { temporary, permissions }: { temporary: string; permissions: Permissions },
    signal: AbortSignal,
  ): Promise<void> {
    const { disk, local } = this.#folder
    if (file.isLink) return createLink(disk, temporary, file, reader.read(file, signal))
    const how = { ...permissions, mtimeMs: file.mtimeMs }
    const create = (content: AsyncIterable<Uint8Array>): Promise<void> =>
      disk.create(temporary, counted(verified(content, file), onBytes), how)
    const own = model === undefined ? undefined : local.get(model)
    if (own?.kind !== 'file' || own.isLink)
      return disk.create(temporary, contentOf({ disk, reader }, file, signal, onBytes), how)
    const place = this.#folder.at(model!)
    async function* content(): AsyncGenerator<Uint8Array> {
      for await (const chunk of disk.read(place, file.size)) yield (signal.throwIfAborted(), chunk)
    }
    if (own.hash === file.hash)
      try {
        return await create(content())
      } catch {
        signal.throwIfAborted()
        await disk.unlink(temporary).catch(unlessAbsent)
      }
    const slice = (offset: number, length: number): Promise<Uint8Array> => disk.slice(place, offset, length)
    return create(reader.read(file, signal, { size: own.size, content, slice }))
  }

  /** Tells whether a move had already linked this very file to its new name. */
  async #hasArrived(aside: string, file: LocalFile): Promise<boolean> {
    const { disk, index } = this.#folder
    const facts = await disk.stat(aside)
    for (const [path, entry] of index.notes.incoming) {
      const there = same(entry ?? undefined, file) ? await disk.stat(this.#folder.at(path)) : undefined
      if (facts !== undefined && there !== undefined && stampOf(there) === stampOf(facts)) return true
    }
    return false
  }

  #isKnown(path: string): boolean {
    return this.#folder.remote.get(path) !== undefined || this.#folder.index.base.get(path) !== undefined
  }

  async #checkFree(path: string): Promise<undefined> {
    const { disk, decomposes, local } = this.#folder
    const name = nameOf(path)
    if ((await disk.stat(this.#folder.at(path))) === undefined) return undefined
    await this.#folder.checkDirectories(parentOf(path))
    // The listed file may be one that the folder knows under another form of this name.
    const isTwin = (other: string): boolean => other !== name && other.normalize('NFD') === name
    const isTaken = decomposes && local.children(parentOf(path)).keys().some(isTwin)
    if (!isTaken && (await disk.list(this.#folder.at(parentOf(path)))).has(name)) throw new Changed()
    throw new Error('this file system cannot distinguish the name from another name in the same directory')
  }

  async #checkUnchanged(path: string, old: LocalFile): Promise<Facts> {
    const { disk } = this.#folder
    await this.#folder.checkDirectories(parentOf(path))
    const facts = await disk.stat(this.#folder.at(path))
    if (facts?.kind !== kindOnDisk(old)) throw new Changed()
    if (stampOf(facts) === old.stamp) return facts
    if (old.stamp !== '' || (await hashOf(readUnchanged(disk, this.#folder.at(path), facts))) !== old.hash)
      throw new Changed()
    return facts
  }

  /** Moves the old file aside, and lets `place` fill its path. Without `place`, the file is removed. */
  async #replace(path: string, old: LocalFile, before: Facts, place?: () => Promise<void>): Promise<void> {
    const { disk } = this.#folder
    const aside = this.#folder.own(OLD + keyOf(path))
    await this.openFiles.check(path)
    const now = await disk.stat(this.#folder.at(path))
    if (now === undefined || stampOf(now) !== stampOf(before)) throw new Changed()
    await disk.rename(this.#folder.at(path), aside)
    let wasSynced = false
    let isDone = false
    try {
      await place?.()
      isDone = true
    } finally {
      wasSynced = await this.#dispose(aside, path, old.hash, isDone).catch((error: unknown) => {
        this.needsRecovery = true
        throw error
      })
    }
    if (!wasSynced && place === undefined) throw new Changed()
  }

  /**
   * Puts a file that was moved aside into the trash, if it has the synced content and its step is done or its path is filled.
   * Otherwise the file returns to its path, or becomes a conflict copy. @returns whether it is in the trash
   */
  async #dispose(
    aside: string,
    path: string | undefined,
    synced: string | undefined,
    isDone: boolean,
  ): Promise<boolean> {
    const { disk, options } = this.#folder
    const facts = await disk.stat(aside)
    const hasContent = facts?.kind === 'file' || facts?.kind === 'link'
    const hash = hasContent ? await hashOf(readUnchanged(disk, aside, facts)).catch(() => undefined) : undefined
    const isReachable =
      path !== undefined &&
      (await this.#folder.checkDirectories(parentOf(path)).then(
        () => true,
        () => false,
      ))
    const isSuperseded = hash !== undefined && hash === this.#folder.index.handed.get(path ?? '')?.superseded
    if (path !== undefined && hash !== undefined && (hash === synced || isSuperseded)) {
      if (isDone || !isReachable || (await disk.stat(this.#folder.at(path))) !== undefined) {
        await this.#folder.trash.put(aside, path, { hash, ...(isSuperseded && { supersededAs: hash }) })
        return true
      }
    }
    let target = isReachable ? path : undefined
    for (
      let attempt = 0;
      target === undefined || !(await moveUnlessTaken(disk, aside, this.#folder.at(target)));
      attempt++
    ) {
      target = conflictPath(
        isReachable ? path : nameOf(path ?? 'recovered'),
        options.device,
        hash ?? keyOf(aside),
        attempt,
      )
    }
    await disk.flushDirectory(this.#folder.at(parentOf(target)))
    return false
  }

  async #probe(): Promise<void> {
    const { disk } = this.#folder
    const name = `${NEW}\u00E9`
    try {
      // The trash is made early, because a full disk could not take it.
      await ensureDirectory(disk, this.#folder.own(TRASH_DIRECTORY), 0o700)
      await disk.create(this.#folder.own(name), [], { mode: 0o700, exact: true })
    } catch {
      // A disk that is full or read-only can still send its files.
      return
    }
    const [probe, marker] = await Promise.all([disk.stat(this.#folder.own(name)), disk.stat(this.#folder.own('id'))])
    this.#folder.keepsModes = (((probe?.mode ?? 0) ^ (marker?.mode ?? 0)) & 0o100) !== 0
    this.#folder.decomposes = !(await disk.list(this.#folder.own())).has(name)
    await disk.unlink(this.#folder.own(name))
  }
}
