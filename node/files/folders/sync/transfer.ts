import { Changed, inParallel, readUnchanged, TransferBudget, verified } from './content.ts'
import { isAbsence, reasonOf } from './disk.ts'
import type { Folder } from './folder.ts'
import { conflictPath, MAX_DIRECTORY_ENTRIES, MAX_FILES, TOO_MANY_FILES, TOO_WIDE } from './names.ts'
import type { LocalStep, RemoteStep } from './plan.ts'
import type { Change, StoredFile, Version } from './ports.ts'
import type { Scanner } from './scanner.ts'
import type { Entries } from './sync-index.ts'
import { DIRECTORY, nameOf, parentOf, same } from './tree.ts'
import type { BaseEntry, LocalFile } from './tree.ts'
import type { Writer } from './writer.ts'

/** Other devices fetch one batch while the next one is prepared. */
const BATCH_STEPS = 1000
const BATCH_BYTES = 256 * 1024 * 1024
/** The home cell drops a commit when the device sends another, so older ones need not be remembered. */
const MAX_OFFERS = 4

type Work = LocalStep | RemoteStep

const bytesOf = (step: Work): number => (step.do === 'upload' || step.do === 'download' ? step.file.size : 0)

function* batches<Step extends Work>(steps: Step[]): Generator<Step[]> {
  let batch: Step[] = []
  let bytes = 0
  for (const step of steps) {
    const isFull = batch.length >= BATCH_STEPS || bytes + bytesOf(step) > BATCH_BYTES
    // The copy of a file and the directory that takes its place go into one commit.
    if (isFull && batch.length > 0 && batch.at(-1)!.do !== 'copy aside') {
      yield batch
      batch = []
      bytes = 0
    }
    batch.push(step)
    bytes += bytesOf(step)
  }
  if (batch.length > 0) yield batch
}

/** What the base holds for a path once the step is done. */
function outcomeOf(step: Work): BaseEntry | null {
  if (step.do === 'make directory' || step.do === 'add directory') return DIRECTORY
  if (step.do === 'upload') return step.file
  if (step.do !== 'download') return null
  return { kind: 'file', hash: step.file.hash, size: step.file.size, executable: step.file.executable, stamp: '' }
}

export interface Parts {
  folder: Folder
  scanner: Scanner
  writer: Writer
  /** Content that was stored for a commit which lost its race, by path. */
  uploaded: Map<string, StoredFile>
}

/** Carries out one plan. A step that fails is reported, and holds back only the steps at and below its path. */
export class Transfer {
  readonly pending = { files: 0, bytes: 0 }
  readonly failures = new Map<string, string>()
  readonly #parts: Parts
  readonly #signal: AbortSignal
  readonly #budget = new TransferBudget()
  readonly #heldBack = new Set<string>()

  constructor(parts: Parts, steps: Work[], signal: AbortSignal) {
    this.#parts = parts
    this.#signal = signal
    for (const step of steps) this.#count(step, 1)
  }

  /** Removals come first, so that a name which differs only in case is free when it is needed. */
  async pull(steps: LocalStep[]): Promise<void> {
    const { folder, writer } = this.#parts
    const order = ['remove', 'set aside', 'remove directory', 'make directory', 'download']
    for (const batch of batches(steps.toSorted((a, b) => order.indexOf(a.do) - order.indexOf(b.do)))) {
      await folder.check()
      await folder.index.save({ incoming: batch.map((step) => [step.path, outcomeOf(step)]) })
      const entries: Entries = []
      const run = (step: LocalStep): Promise<void> =>
        this.#attempt(step, async () => {
          const entry = await this.#write(step)
          folder.local.set(step.path, entry)
          entries.push([step.path, entry ?? null])
        })
      for (const [kind, group] of Map.groupBy(batch, (step) => step.do)) {
        if (kind === 'download' || kind === 'remove') await inParallel(group, run)
        else for (const step of group) await run(step)
      }
      // If the index got ahead of the disk, a power cut would look like a deletion.
      await inParallel([...new Set(entries.map(([path]) => parentOf(path)))], (path) =>
        folder.disk.flushDirectory(folder.at(path)).catch((error: unknown) => {
          if (!isAbsence(error)) throw error
        }),
      )
      if (writer.needsRecovery) await writer.recover()
      await folder.index.save({ entries, incoming: [] })
    }
  }

  /** Commits in batches, and stops if another device commits first. @returns whether it sent any commit */
  async push(steps: RemoteStep[], parent: Version): Promise<boolean> {
    const { folder, uploaded } = this.#parts
    const { store } = folder.options
    let hasSent = false
    for (const batch of batches(this.#withinLimits(steps))) {
      const prepared = new Map<RemoteStep, Change>()
      await inParallel(batch, (step) =>
        this.#attempt(step, async () => void prepared.set(step, await this.#prepare(step))),
      )
      const ready = batch.filter((step) => prepared.has(step) && this.#mayCommit(step))
      if (ready.length === 0) continue
      await folder.check()
      const entries: Entries = ready
        .filter((step) => step.do !== 'copy aside')
        .map((step) => [step.path, outcomeOf(step)])
      const earlier = folder.index.notes.offers.slice(1 - MAX_OFFERS)
      const version = await store
        .commit(
          parent,
          ready.map((step) => prepared.get(step)!),
          (id) => folder.index.save({ offers: [...earlier, { id, parent: parent.id, entries }] }),
          this.#signal,
        )
        .catch((error: unknown) => {
          uploaded.clear()
          throw error
        })
      hasSent = true
      if (version === undefined) return true
      uploaded.clear()
      await folder.index.save({ entries, counters: version.counters, version: version.id, offers: [] })
      parent = version
    }
    uploaded.clear()
    return hasSent
  }

  async #write(step: LocalStep): Promise<BaseEntry | undefined> {
    const { folder, writer, scanner } = this.#parts
    const { path } = step
    if (step.do === 'download') {
      const old = folder.local.get(path)
      return writer.download(path, step.file, old?.kind === 'file' ? old : undefined, this.#signal)
    }
    if (step.do === 'remove') await writer.remove(path, step.file)
    else if (step.do === 'set aside') scanner.hint(await writer.setAside(path, step.file))
    else if (step.do === 'remove directory') await writer.removeDirectory(path)
    else {
      await writer.makeDirectory(path)
      // The scan puts a watch on the new directory.
      scanner.hint(path)
      return DIRECTORY
    }
    return undefined
  }

  async #prepare(step: RemoteStep): Promise<Change> {
    const { path } = step
    if (step.do === 'upload') return { path, entry: await this.#upload(path, step.file) }
    if (step.do === 'add directory') return { path, entry: DIRECTORY }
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

  async #upload(path: string, file: LocalFile): Promise<StoredFile> {
    const { folder, uploaded } = this.#parts
    const facts = await folder.disk.stat(folder.at(path))
    if (facts?.kind !== 'file' || facts.size !== file.size) throw new Changed()
    const remote = folder.remote.get(path)
    const previous = remote?.kind === 'file' ? remote : undefined
    const { hash, size, executable } = file
    const content = verified(
      readUnchanged(folder.disk, folder.at(path), facts, this.#signal),
      file,
      () => new Changed(),
    )
    const known = [previous, uploaded.get(path)].find((stored) => stored?.hash === hash)
    const ref = known?.ref ?? (await folder.options.store.write(content, previous, this.#signal))
    const stored: StoredFile = { kind: 'file', ref, hash, size, executable, mtimeMs: Math.round(facts.mtimeMs) }
    uploaded.set(path, stored)
    return stored
  }

  #withinLimits(steps: RemoteStep[]): RemoteStep[] {
    const { remote } = this.#parts.folder
    const added = new Map<string, number>()
    let files = remote.files
    return steps.filter((step) => {
      if (step.do === 'erase' || remote.get(step.path) !== undefined) return true
      const parent = parentOf(step.path)
      const entries = (added.get(parent) ?? remote.children(parent).size) + 1
      added.set(parent, entries)
      const isOver = step.do === 'upload' && ++files > MAX_FILES
      if (!isOver && entries <= MAX_DIRECTORY_ENTRIES) return true
      this.failures.set(step.path, isOver ? TOO_MANY_FILES : TOO_WIDE)
      this.#heldBack.add(step.path)
      this.#count(step, -1)
      return false
    })
  }

  /** Erasing a directory erases all that is in it, so it waits if a step below it was held back. */
  #mayCommit(step: RemoteStep): boolean {
    if (this.#isHeldBack(step.path)) return false
    if (this.#parts.folder.remote.get(step.path)?.kind !== 'directory') return true
    return !this.#heldBack.values().some((path) => path.startsWith(`${step.path}/`))
  }

  #isHeldBack(path: string): boolean {
    for (; path !== ''; path = parentOf(path)) if (this.#heldBack.has(path)) return true
    return false
  }

  async #attempt(step: Work, task: () => Promise<void>): Promise<void> {
    this.#signal.throwIfAborted()
    try {
      if (!this.#isHeldBack(step.path)) await this.#budget.run(bytesOf(step), task)
    } catch (error) {
      this.#signal.throwIfAborted()
      this.#heldBack.add(step.path)
      this.failures.set(step.path, reasonOf(error))
      if (error instanceof Changed || isAbsence(error)) this.#parts.scanner.hint(step.path)
    }
    this.#count(step, -1)
  }

  #count(step: Work, sign: number): void {
    if (step.do === 'upload' || step.do === 'download') this.pending.files += sign
    this.pending.bytes += sign * bytesOf(step)
  }
}
