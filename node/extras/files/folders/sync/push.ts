import { isDeepStrictEqual } from 'node:util'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import type { CutContent } from '../format/index.ts'
import { Changed, counted, inParallel, readUnchanged, verified } from './content.ts'
import { codeOf, reasonOf } from './disk.ts'
import { HalfMoves } from './half-moves.ts'
import { Moves } from './moves.ts'
import { conflictPath } from './names.ts'
import { LARGE_BYTES } from './oversized.ts'
import { privacyToStore } from './permissions.ts'
import type { RemoteStep } from './plan.ts'
import type { Change, Room, StoredFile, Version } from './ports.ts'
import { twinsIn } from './reuse.ts'
import { kindOnDisk, linkageOf } from './symlinks.ts'
import type { Entries } from './sync-index.ts'
import type { Parts, Transfer } from './transfer.ts'
import { directoryOf, nameOf, parentOf, same, type BaseEntry } from './tree.ts'

/** The home cell drops a commit when the device sends another, so older ones need not be remembered. */
const MAX_OFFERS = 4
const MAX_UNSENT = 1000

/** What the base holds for a path once the step is done. */
const outcomeOf = (step: RemoteStep): BaseEntry | null =>
  step.do === 'upload' ? step.file : step.do === 'add directory' ? step.directory : null

type Upload = RemoteStep & { do: 'upload' }
type BeforeCommit = (steps: RemoteStep[]) => Promise<void>

interface Obstacles {
  /** The paths on the disk that the plan could not look at or send. */
  skipped: string[]
  /** The deletions that a person has confirmed. */
  accepted: ReadonlySet<string>
}

/** Carries out the steps that change the stored version. */
export class Push {
  /** The deletions that may be one half of a move, each with the other half, which cannot be sent. */
  readonly waiting = new Map<string, string>()
  readonly #transfer: Transfer
  readonly #parts: Parts
  readonly #signal: AbortSignal
  readonly #steps: RemoteStep[]
  readonly #moves: Moves
  /** The references of the stored files that have the content of an upload, by its hash. */
  readonly #twins: Map<string, string>
  /** The uploads whose content this push has stored. */
  readonly #written = new Set<string>()
  readonly #beforeCommit: BeforeCommit | undefined
  #room: Room | undefined

  constructor(transfer: Transfer, steps: RemoteStep[], beforeCommit?: BeforeCommit) {
    this.#beforeCommit = beforeCommit
    this.#transfer = transfer
    this.#parts = transfer.parts
    this.#signal = transfer.signal
    this.#steps = steps
    this.#moves = new Moves(steps, transfer.parts.folder.remote)
    const wanted = steps.flatMap((step) => (step.do === 'upload' && !this.#moves.sourceOf(step) ? step.file : []))
    const twins = twinsIn(transfer.parts.folder.remote, transfer.parts.memory.isStoreDamaged ? [] : wanted)
    this.#twins = new Map(Array.from(twins, ([hash, { file }]) => [hash, file.ref]))
  }

  /** Commits in batches, and stops if another device commits first. @returns whether it sent any commit */
  async run(parent: Version, obstacles: Obstacles): Promise<boolean> {
    for (const [path, reason] of this.#moves.beyondLimits()) this.#transfer.holdBack(path, reason)
    await this.#holdBackOversized()
    const commits = this.#moves.commits()
    const [{ progress }, { store }] = [this.#transfer, this.#parts.folder.options]
    let hasSent = false
    for (const batch of commits) {
      const prepared = new Map<RemoteStep, Change>()
      await inParallel(batch, (step) =>
        this.#transfer.attempt(step, async () => void prepared.set(step, await this.#prepare(step))),
      )
      if (batch === commits.at(-1)) await this.#holdBackHalfMoves(obstacles)
      const ready = batch.filter((step) => this.#mayCommit(step))
      if (ready.length === 0) continue
      const changes = ready.map((step) => prepared.get(step)!)
      const version = await progress.during(
        ready.filter(({ path }) => this.#written.has(path)),
        () => store.sentBytes?.() ?? 0,
        () => this.#commit(parent, ready, changes),
      )
      for (const step of batch) progress.end(step)
      if (version === undefined) return true
      hasSent = true
      parent = version
    }
    this.#parts.uploaded.clear()
    return hasSent
  }

  async #holdBackOversized(): Promise<void> {
    const { folder, oversized } = this.#parts
    const uploads = this.#steps.flatMap((step) => {
      if (step.do !== 'upload' || this.#knownRef(step) !== undefined) return []
      const { hash, size } = step.file
      return { path: step.path, hash, size, newBytes: Math.max(0, size - (this.#modelOf(step)?.size ?? 0)) }
    })
    if (uploads.length === 0) return
    this.#room = await folder.options.store.room()
    const waiting = oversized.among(uploads, this.#room, folder.options.now())
    for (const [path, reason] of waiting) this.#transfer.holdBack(path, reason)
    for (const step of this.#steps) if (waiting.has(step.path)) this.#transfer.progress.end(step)
  }

  #noteRefusal({ path, file: { hash, size } }: Upload, error: unknown, room: Room, by: keyof Room): void {
    this.#parts.oversized.refused({ path, hash, size }, room, {
      by,
      reason: reasonOf(error),
      atMs: this.#parts.folder.options.now(),
    })
  }

  /** Leaves the largest uploads out of a commit that the home cell had no room for. @returns whether there were any */
  #dropLargest(steps: RemoteStep[], error: unknown): boolean {
    const written = steps.filter((step) => step.do === 'upload').filter(({ path }) => this.#written.has(path))
    const largest = written.reduce((most, { file }) => Math.max(most, file.size), 0)
    if (codeOf(error) !== 'E_QUOTA' || largest < LARGE_BYTES || this.#room === undefined) return false
    for (const step of written) if (step.file.size > largest / 2) this.#noteRefusal(step, error, this.#room, 'home')
    return true
  }

  async #commit(parent: Version, steps: RemoteStep[], changes: Change[]): Promise<Version | undefined> {
    const { folder, uploaded, memory, oversized } = this.#parts
    await folder.check()
    await this.#beforeCommit?.(steps)
    const entries: Entries = steps
      .filter((step) => step.do !== 'copy aside')
      .map((step) => [step.path, outcomeOf(step)])
    const earlier = folder.index.notes.offers.slice(1 - MAX_OFFERS)
    const note = (id: string): Promise<void> =>
      folder.index.save({ offers: [...earlier, { id, parent: parent.id, entries }] })
    const version = await folder.options.store.commit(parent, changes, note, this.#signal).catch((error: unknown) => {
      uploaded.clear()
      memory.isStoreDamaged ||= codeOf(error) === 'E_CONTENT_NOT_FOUND'
      if (this.#dropLargest(steps, error)) return undefined
      throw error
    })
    if (version === undefined) return undefined
    uploaded.clear()
    memory.isStoreDamaged = false
    oversized.committed()
    for (const { entry } of changes) if (entry?.kind === 'file') this.#twins.set(entry.hash, entry.ref)
    await folder.index.save({ entries, counters: version.counters, version: version.id, at: version.at, offers: [] })
    return version
  }

  async #holdBackHalfMoves({ skipped, accepted }: Obstacles): Promise<void> {
    const { folder } = this.#parts
    const [transfer, moves, steps] = [this.#transfer, this.#moves, this.#steps]
    const failed = steps.flatMap((step) => (step.do === 'upload' && transfer.isHeldBack(step.path) ? step.path : []))
    const paths = [...failed, ...skipped]
    const known = new Set(folder.index.notes.unsent)
    const marks = await Promise.all(paths.slice(0, MAX_UNSENT).map((path) => this.#markOf(path)))
    const deletions = steps.flatMap((step) => {
      const stored = step.do === 'erase' || step.do === 'add directory' ? folder.remote.get(step.path) : undefined
      const isOpen = stored?.kind === 'file' && !moves.isDeparture(step) && !accepted.has(step.path)
      return isOpen && !transfer.isHeldBack(step.path) ? { path: step.path, stored } : []
    })
    const unsent = paths.map((path, at) => ({
      path,
      isNew: at < MAX_UNSENT && !known.has(marks[at]!),
      isUpload: at < failed.length,
    }))
    const halves = await HalfMoves.among(folder, deletions.length === 0 ? [] : unsent)
    for (const { path, stored } of deletions) {
      const to = halves.destinationOf(path, stored)
      if (to === undefined) continue
      this.waiting.set(path, to)
      transfer.holdBack(
        path,
        `its deletion is postponed, because it may have moved to ${to}; if it has not, run ${kairos('folder resume', '"')}`,
      )
    }
    this.#holdBackDepartures()
    await this.#noteUnsent(marks, known)
  }

  /** A file stays at its old path until it can arrive at the new one. That may keep another file from arriving there. */
  #holdBackDepartures(): void {
    const arrivals = this.#steps.filter((step) => this.#moves.sourceOf(step) !== undefined)
    const byPath = new Map(arrivals.map((step) => [step.path, step]))
    const stuck = new Set(arrivals.filter((step) => !this.#mayCommit(step)))
    // The loop also visits the steps that it adds.
    for (const step of stuck)
      for (const path of this.#moves.departuresFor(step)) {
        if (this.#transfer.isHeldBack(path)) continue
        this.#transfer.holdBack(path, `it stays in the stored version until the move to ${step.path} can be sent`)
        if (byPath.has(path)) stuck.add(byPath.get(path)!)
      }
    // What is held back also blocks the paths above and below it.
    if (arrivals.some((step) => !stuck.has(step) && !this.#mayCommit(step))) this.#holdBackDepartures()
  }

  /**
   * A failure is new only for the deletions that are found with it. But a scan can see a file at its old place before a move
   * and at its new place after it, so if the disk has changed meanwhile, a second round must agree.
   */
  async #noteUnsent(marks: string[], known: ReadonlySet<string>): Promise<void> {
    const { folder, scanner, memory } = this.#parts
    const isScanCurrent = !scanner.hasHints && !scanner.isBlind
    const unsent = marks.filter((mark) => known.has(mark) || isScanCurrent || memory.unsent.has(mark))
    memory.unsent = new Set(marks)
    const halfMoves = [...this.waiting]
    const isNoted = new Set(unsent).symmetricDifference(known).size === 0
    if (!isNoted || !isDeepStrictEqual(this.waiting, new Map(folder.index.notes.halfMoves)))
      await folder.index.save({ unsent, halfMoves })
  }

  /** A move into a skipped directory changes the directory's time, which makes it count as a new failure. */
  async #markOf(path: string): Promise<string> {
    const { folder } = this.#parts
    const facts = await folder.disk.stat(folder.at(path)).catch(() => undefined)
    return facts?.kind === 'directory' ? `${path}/${facts.mtimeMs}` : path
  }

  #mayCommit(step: RemoteStep): boolean {
    if (this.#transfer.isHeldBack(step.path)) return false
    return !(this.#transfer.hasFailureBelow(step.path) && this.#moves.dropsDirectory(step))
  }

  async #prepare(step: RemoteStep): Promise<Change> {
    const { index, remote } = this.#parts.folder
    const { path } = step
    if (step.do === 'upload') return { path, entry: await this.#upload(step) }
    if (step.do === 'add directory')
      return { path, entry: directoryOf(privacyToStore(step.directory, index.base.get(path), remote.get(path))) }
    if (step.do === 'copy aside') return { path: await this.#copyAside(path, step.file), entry: step.file }
    if (await this.#hasReturned(path)) throw new Changed()
    return { path, entry: undefined }
  }

  /**
   * Writes a stored file to this disk as a conflict copy, before the commit makes other devices remove it. Otherwise a
   * rollback could take its only copy. @returns the path of the copy
   */
  async #copyAside(path: string, file: StoredFile): Promise<string> {
    const { folder, writer } = this.#parts
    for (let attempt = 0; ; attempt++) {
      const copy = conflictPath(path, folder.options.device, file.hash, attempt)
      const [base, local, remote] = [folder.index.base, folder.local, folder.remote].map((tree) => tree.get(copy))
      if (same(local, file) && (remote === undefined ? base === undefined : same(remote, file))) return copy
      if ((base ?? local ?? remote) !== undefined) continue
      folder.local.set(copy, await writer.download(copy, file, undefined, this.#signal))
      await folder.disk.flushDirectory(folder.at(parentOf(copy)))
      return copy
    }
  }

  /** An editor that saves by renaming leaves the path empty for a moment, and a scan can fall into that moment. */
  async #hasReturned(path: string): Promise<boolean> {
    const { folder } = this.#parts
    const parent = parentOf(path)
    if (folder.local.get(path) !== undefined) return false
    if (parent !== '' && folder.local.get(parent)?.kind !== 'directory') return this.#hasReturned(parent)
    if ((await folder.disk.stat(folder.at(path))) === undefined) return false
    return (await folder.disk.list(folder.at(parent))).has(nameOf(path))
  }

  /** Returns the reference of the content if it is stored already. */
  #knownRef(step: Upload): string | undefined {
    const { folder, uploaded } = this.#parts
    const { hash } = step.file
    const candidates = [folder.remote.get(step.path), this.#moves.sourceOf(step)?.file, uploaded.get(step.path)]
    return (
      candidates.filter((one) => one?.kind === 'file').find((one) => one.hash === hash)?.ref ?? this.#twins.get(hash)
    )
  }

  /** Returns a stored file that may have some of the upload's pieces. */
  #modelOf({ path, file }: Upload): StoredFile | undefined {
    const previous = this.#parts.folder.remote.get(path)
    return previous?.kind === 'file' ? previous : this.#moves.ancestorOf(file)
  }

  async #write(step: Upload, content: CutContent): Promise<string> {
    const { store } = this.#parts.folder.options
    this.#written.add(step.path)
    const isAtHome = store.sentBytes?.() === undefined
    const onSent = (bytes: number): void => this.#transfer.progress.advance(step, bytes)
    const ahead = { signal: this.#signal, onSent }
    return store
      .write(isAtHome ? counted(content, onSent) : content, step.file.size, this.#modelOf(step), ahead)
      .catch((error: unknown) => {
        const isFull = ['E_QUOTA', 'E_DISK_FULL'].includes(codeOf(error))
        if (isFull && this.#room !== undefined) this.#noteRefusal(step, error, this.#room, 'own')
        throw error
      })
  }

  async #upload(step: Upload): Promise<StoredFile> {
    const { path, file } = step
    const { folder, uploaded } = this.#parts
    const facts = await folder.disk.stat(folder.at(path))
    if (facts?.kind !== kindOnDisk(file) || facts.size !== file.size) throw new Changed()
    const { hash, size, executable } = file
    const content = verified(
      readUnchanged(folder.disk, folder.at(path), facts, this.#signal),
      file,
      () => new Changed(),
    )
    const source = this.#moves.sourceOf(step)
    const before = source?.path ?? path
    const privacy = file.isLink ? {} : privacyToStore(file, folder.index.base.get(before), folder.remote.get(before))
    const ref = this.#knownRef(step) ?? (await this.#write(step, content))
    const stored: StoredFile = {
      kind: 'file',
      ref,
      hash,
      size,
      executable,
      mtimeMs: Math.round(facts.mtimeMs),
      ...privacy,
      ...linkageOf(file),
    }
    uploaded.set(path, stored)
    return stored
  }
}
