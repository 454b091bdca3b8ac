import { rest } from '../../../../../protocols/shared/pause.ts'
import { Changed, inParallel } from './content.ts'
import { unlessAbsent } from './disk.ts'
import { isOpen, isPrivate } from './permissions.ts'
import type { LocalStep } from './plan.ts'
import { renamesIn } from './renames.ts'
import { twinsIn } from './reuse.ts'
import { linkageOf } from './symlinks.ts'
import type { Entries } from './sync-index.ts'
import { batches, bytesOf, type Transfer } from './transfer.ts'
import { directoryOf, parentOf, same, upFrom, type BaseEntry, type LocalFile } from './tree.ts'

/** Removals come first, so that a name which differs only in case is free when it is needed. */
const ORDER = ['remove', 'set aside', 'remove directory', 'make directory', 'download']
const RECORD_MS = 250

export const folded = (path: string): string => path.normalize('NFC').toUpperCase()

/** What the base holds for a path once the step is done. */
function outcomeOf(step: LocalStep): BaseEntry | null {
  if (step.do === 'make directory') return directoryOf({})
  if (step.do !== 'download') return null
  const { hash, size, executable } = step.file
  return { kind: 'file', hash, size, executable, stamp: '', ...linkageOf(step.file) }
}

/** Carries out the steps that change the disk. */
export class Pull {
  readonly #transfer: Transfer
  /** The downloads that a rename on this disk takes care of, each with the removal that it replaces. */
  readonly #moves = new Map<LocalStep, { path: string; file: LocalFile }>()
  #twins = new Map<string, { path: string }>()

  constructor(transfer: Transfer) {
    this.#transfer = transfer
  }

  async run(planned: LocalStep[]): Promise<void> {
    const { folder, writer } = this.#transfer.parts
    const steps = (await this.#spareOpenFiles(planned)).toSorted((a, b) => ORDER.indexOf(a.do) - ORDER.indexOf(b.do))
    const renames = renamesIn(steps, folder)
    const early = this.#findMoves(steps, renames)
    await this.#noteOrigins(steps, renames)
    const fetched = steps.flatMap((step) => (step.do === 'download' && !this.#moves.has(step) ? step.file : []))
    this.#twins = twinsIn(folder.local, fetched)
    const done = new Set<object>([...early, ...this.#moves.values()])
    for (const batch of [...batches(early), ...batches(steps.filter((step) => !done.has(step)))]) {
      await this.#carryOut(batch)
      // A later step may want the old name, and would take the file that is still there for a change.
      if (this.#transfer.failures.size === 0) continue
      for (const [{ path: to }, { path: from }] of this.#moves)
        if (this.#transfer.isHeldBack(to))
          this.#transfer.holdBack(from, `it keeps its old name until ${to} can be created`)
    }
    for (const path of writer.origins.keys()) if (!this.#transfer.isHeldBack(path)) writer.origins.delete(path)
  }

  /** A file waits while a program writes it, and then wins the conflict that has arisen. @returns the other steps */
  async #spareOpenFiles(planned: LocalStep[]): Promise<LocalStep[]> {
    const { parts, signal } = this.#transfer
    const { folder, writer, scanner } = parts
    const spared = await writer.openFiles.among(planned)
    for (const [path, reason] of spared) this.#transfer.holdBack(path, reason)
    const contested = new Set(planned.flatMap((step) => (step.do === 'set aside' ? step.path : [])))
    for (const step of planned) {
      const { path } = step
      if (step.do !== 'download' || !contested.has(path) || !writer.openFiles.keepsName(path)) continue
      spared.set(path, '')
      await this.#transfer.attempt(step, async () => {
        scanner.hint(await writer.downloadBeside(path, step.file, signal))
        // The next round takes the file for an edit of its rival, and sends both.
        await folder.index.save({ entries: [[path, outcomeOf(step)]] })
      })
    }
    for (const step of planned) if (spared.has(step.path)) this.#transfer.progress.end(step)
    return planned.filter(({ path }) => !spared.has(path))
  }

  /** @returns the moves and new directories that need no name to become free */
  #findMoves(steps: LocalStep[], renames: Map<string, string>): LocalStep[] {
    if (renames.size === 0) return []
    const leaving = new Map(steps.filter((step) => outcomeOf(step) === null).map((step) => [folded(step.path), step]))
    return steps.filter((step) => {
      if (upFrom(folded(step.path)).some((path) => leaving.has(path))) return false
      if (step.do !== 'download') return true
      const from = renames.get(step.path) ?? ''
      const removal = leaving.get(folded(from))
      if (removal?.do !== 'remove' || removal.path !== from || !same(removal.file, step.file)) return false
      this.#moves.set(step, removal)
      return true
    })
  }

  async #noteOrigins(steps: LocalStep[], renames: Map<string, string>): Promise<void> {
    const { folder, writer } = this.#transfer.parts
    await inParallel(steps, async (step) => {
      const from = step.do === 'set aside' ? step.path : renames.get(step.path)
      if (from === undefined || this.#moves.has(step)) return
      const [facts, stored] = [
        await folder.disk.stat(folder.at(from)).catch(() => undefined),
        folder.remote.get(step.path),
      ]
      if (facts === undefined || facts.kind !== stored?.kind) return
      // A rename is only a guess, which must not open a private entry to others.
      const mustClose = from !== step.path && isPrivate(stored) && isOpen(facts)
      writer.origins.set(step.path, mustClose ? { ...facts, mode: facts.mode & ~0o077 } : facts)
    })
  }

  async #carryOut(batch: LocalStep[]): Promise<void> {
    const { parts, signal } = this.#transfer
    const { folder, writer } = parts
    const entriesOf = (step: LocalStep, entry: BaseEntry | null): Entries => {
      const from = this.#moves.get(step)?.path
      return from === undefined
        ? [[step.path, entry]]
        : [
            [from, null],
            [step.path, entry],
          ]
    }
    await folder.check()
    const neededBytes = batch.reduce((sum, step) => sum + (this.#moves.has(step) ? 0 : bytesOf(step)), 0)
    // A trash that cannot be trimmed must not stop the sync. A download that finds no room reports that itself.
    await folder.trash.trim(signal, neededBytes).catch(() => signal.throwIfAborted())
    await folder.index.save({
      incoming: batch.flatMap((step) => (this.#keepsBase(step) ? [] : entriesOf(step, outcomeOf(step)))),
    })
    const entries: Entries = []
    const run = async (step: LocalStep): Promise<void> => {
      await this.#transfer.attempt(step, async () => {
        for (const [path, entry] of entriesOf(step, await this.#write(step))) {
          folder.local.set(path, entry ?? undefined)
          if (!this.#keepsBase(step)) entries.push([path, entry])
        }
      })
    }
    const ended = new AbortController()
    const recording = this.#keepRecording(entries, ended.signal)
    try {
      for (const [kind, group] of Map.groupBy(batch, (step) => step.do)) {
        if (kind === 'download' || kind === 'remove') await inParallel(group, run)
        else for (const step of group) await run(step)
      }
    } finally {
      ended.abort()
      await recording
      await this.#flush(entries)
      if (writer.needsRecovery) await writer.recover()
      await folder.index.save({ entries, incoming: [] })
    }
  }

  /**
   * Records the finished steps of a long batch. After a kill, an edit of a file that had arrived without being recorded
   * looks like a conflict.
   */
  async #keepRecording(entries: Entries, ended: AbortSignal): Promise<void> {
    for (;;) {
      await rest(RECORD_MS, ended)
      if (ended.aborted) return
      const done = [...entries]
      if (done.length === 0) continue
      try {
        await this.#flush(done)
        await this.#transfer.parts.folder.index.save({ entries: done })
        entries.splice(0, done.length)
      } catch {
        // The end of the batch tries again, and reports the failure.
        return
      }
    }
  }

  /** A file that is set aside may have replaced a directory, whose base shows the deletions that are still to be sent. */
  #keepsBase(step: LocalStep): boolean {
    return step.do === 'set aside' && this.#transfer.parts.folder.index.base.get(step.path)?.kind === 'directory'
  }

  /** If the index got ahead of the disk, a power cut would look like a deletion. */
  #flush(entries: Entries): Promise<void> {
    const { folder } = this.#transfer.parts
    return inParallel([...new Set(entries.map(([path]) => parentOf(path)))], (path) =>
      folder.disk.flushDirectory(folder.at(path)).catch(unlessAbsent),
    )
  }

  async #write(step: LocalStep): Promise<BaseEntry | null> {
    const { parts, signal } = this.#transfer
    const { folder, writer, scanner } = parts
    const { path } = step
    const from = this.#moves.get(step)
    if (from !== undefined)
      return writer.move(from.path, path, from.file).catch((error: unknown) => {
        if (error instanceof Changed) scanner.hint(from.path)
        throw error
      })
    if (step.do === 'download') {
      const old = folder.local.get(path)
      const model = this.#twins.get(step.file.hash)?.path ?? path
      const onBytes = (bytes: number): void => this.#transfer.progress.advance(step, bytes)
      const written = await writer.download(path, step.file, old?.kind === 'file' ? old : undefined, signal, {
        model,
        onBytes,
      })
      this.#twins.set(written.hash, { path })
      return written
    }
    // The scan puts a watch on the new directory.
    if (step.do === 'make directory') return writer.makeDirectory(path).then((entry) => (scanner.hint(path), entry))
    if (step.do === 'remove') await writer.remove(path, step.file)
    else if (step.do === 'set aside') scanner.hint(await writer.setAside(path, step.file))
    else await writer.removeDirectory(path)
    return null
  }
}
