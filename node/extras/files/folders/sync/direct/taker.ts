/** Writes the revisions of other devices to this disk. It changes no base, because no version has them. */
import { Semaphore } from '../../../../../../protocols/shared/semaphore.ts'
import { inParallel } from '../content.ts'
import { unlessAbsent } from '../disk.ts'
import { faultOfListing, IGNORE_FILE, MAX_DIRECTORY_ENTRIES, MAX_FILES, TOO_MANY_FILES, TOO_WIDE } from '../names.ts'
import { stemOf } from '../open-files.ts'
import { countOf } from '../past.ts'
import type { LocalStep } from '../plan.ts'
import { folded } from '../pull.ts'
import { faultOfPath } from '../remote.ts'
import { batches, bytesOf, Transfer, type Parts } from '../transfer.ts'
import { nameOf, parentOf, upFrom, type BaseEntry } from '../tree.ts'
import { isSeen, type Edits } from './edits.ts'
import { MAX_HANDED, NOT_HANDED, type Handed, type HandedUpdates } from './handed.ts'
import type { Meetings } from './meetings.ts'
import { follows, join, judgeOffer, keyOf } from './rules.ts'
import type { Revision } from './schemas.ts'

const PARALLEL_READS = 8
/** Directories are made from the top and removed from the bottom. Small files come before large ones. */
const rankOf = (step: LocalStep): [number, number] =>
  ({
    remove: [0, 0],
    'set aside': [0, 0],
    'remove directory': [1, -step.path.length],
    'make directory': [2, step.path.length],
    download: [3, bytesOf(step)],
  })[step.do] as [number, number]

interface Choice {
  peerId: string
  revision: Revision
  /** The path on this disk from which the file was renamed. */
  from?: string
}

export class Taker {
  /** Why offers were not taken, by their paths. */
  readonly left = new Map<string, string>()
  transfer: Transfer | undefined
  readonly #parts: Parts
  readonly #edits: Edits
  readonly #meetings: Meetings
  readonly #reads = new Semaphore(PARALLEL_READS)
  /** The devices from which the last round could not read. Another one with the same revision comes first then. */
  #failing = new Set<string>()

  constructor(parts: Parts, edits: Edits, meetings: Meetings) {
    this.#parts = parts
    this.#edits = edits
    this.#meetings = meetings
  }

  /** A device that reaches its home cell takes only later revisions of its handed paths. @returns whether it took any */
  async take(signal: AbortSignal): Promise<boolean> {
    const { folder, writer } = this.#parts
    this.left.clear()
    const chosen = await this.#choose()
    // New rules come first, so that nothing is taken or offered that they exclude.
    const paths = chosen.has(IGNORE_FILE) ? [IGNORE_FILE] : [...chosen.keys()]
    const planned = paths.map((path) => this.#stepFor(path, chosen.get(path)!.revision))
    if (planned.length === 0) return false
    const spared = await writer.openFiles.among(planned)
    const steps = planned.filter(({ path }) => !spared.has(path))
    steps.sort((a, b) => rankOf(a)[0] - rankOf(b)[0] || rankOf(a)[1] - rankOf(b)[1])
    const transfer = (this.transfer = new Transfer(this.#parts, steps, signal))
    try {
      for (const batch of batches(steps)) await this.#carryOut(batch, chosen, transfer)
    } finally {
      this.transfer = undefined
    }
    for (const [path, reason] of [...spared, ...transfer.failures]) this.left.set(path, reason)
    this.#failing = new Set(transfer.failures.keys().map((path) => chosen.get(path)!.peerId))
    return steps.some(({ path }) => folder.index.handed.get(path)?.revision === chosen.get(path)!.revision)
  }

  async #choose(): Promise<Map<string, Choice>> {
    const { index, options } = this.#parts.folder
    const [chosen, joined] = [new Map<string, Choice>(), new Map<string, Handed>()]
    let room = MAX_HANDED - [...index.handed.revisions()].length
    const views = [...this.#meetings.views].sort(
      ([a], [b]) => Number(this.#failing.has(a)) - Number(this.#failing.has(b)),
    )
    const offers = views.flatMap(([peerId, view]) =>
      [...view.offers.values()].flatMap(({ revision, path, base }) =>
        revision ? { peerId, revision, path, base } : [],
      ),
    )
    // A directory is chosen before its entries.
    for (const { peerId, revision, path, base } of offers.sort((a, b) => a.path.length - b.path.length)) {
      const handed = index.handed.get(path)
      const isNew = handed?.revision === undefined && !chosen.has(path) && !joined.has(path)
      if (joined.has(path) || (handed?.revision === undefined && !this.#meetings.isAway)) continue
      if (path.split('/').some((name) => faultOfListing([name]) !== undefined)) continue
      const [sight, mine, name] = [
        this.#edits.look(path),
        this.#edits.current(path),
        options.neighbours!.nameOf(peerId),
      ]
      if (!isSeen(sight) || sight.kind === 'ignored' || this.#parts.scanner.isNewLitter(path)) continue
      const verdict = judgeOffer({ mine, base: index.base.get(path), commits: handed?.commits ?? [] }, revision, base)
      if (verdict === 'known') continue
      const reason =
        verdict === 'conflict' || keyOf(sight) !== keyOf(mine.content)
          ? `it was changed both here and on ${name}`
          : verdict === 'other base'
            ? `${name} has changed another version of it`
            : verdict === 'needs a version'
              ? `${name} has deleted or replaced it`
              : isNew && room-- <= 0
                ? 'devices exchange at most 10,000 paths directly'
                : verdict === 'take' && this.#findObstacle(path, revision, chosen)
      if (reason) this.left.set(path, reason)
      else if (verdict === 'join') {
        const both = chosen.has(path) ? undefined : join(mine, revision, this.#recordOf(path).commits)
        if (both !== undefined) joined.set(path, { ...this.#recordOf(path), revision: both })
      } else if (!chosen.has(path) || follows(revision.vector, chosen.get(path)!.revision.vector))
        chosen.set(path, { peerId, revision })
    }
    if (joined.size > 0) await index.save({ handed: [...joined] })
    this.#holdOldNames(offers, chosen)
    this.#holdDoubtfulRemovals(chosen, room < 0)
    return chosen
  }

  /** No version has a handed file, so one that was renamed keeps its old name until the new one has been written. */
  #holdOldNames(offers: Array<Choice & { path: string }>, chosen: Map<string, Choice>): void {
    const { local } = this.#parts.folder
    const removals = [...chosen.keys()].filter((path) => chosen.get(path)!.revision.content.kind === 'absent')
    const leaving = Map.groupBy(removals, (path) => keyOf(local.get(path)))
    for (const { path, revision } of removals.length === 0 ? [] : offers) {
      const [{ content }, sight] = [revision, this.#edits.look(path)]
      if (content.kind !== 'file' || content.size === 0 || sight.kind === 'hidden' || sight.kind === 'ignored') continue
      if (keyOf(local.get(path)) === keyOf(content)) continue
      // A disk that folds case needs the old name free.
      for (const from of leaving.get(keyOf(content))?.filter((old) => folded(old) !== folded(path)) ?? []) {
        chosen.delete(from)
        this.left.set(from, `it keeps its old name until ${path} can be created`)
        if (chosen.has(path)) chosen.get(path)!.from = from
      }
      leaving.delete(keyOf(content))
    }
  }

  /**
   * The new name may be among the changes that the other device could not hand over, or for which this one has no room.
   * A file then goes only if its content stays on this disk under another name.
   */
  #holdDoubtfulRemovals(chosen: Map<string, Choice>, isFull: boolean): void {
    const { local, options } = this.#parts.folder
    const doubtful = [...chosen].filter(
      ([path, { peerId, revision }]) =>
        revision.content.kind === 'absent' &&
        local.get(path)?.kind === 'file' &&
        (isFull || this.#meetings.views.get(peerId)!.state.waiting > 0),
    )
    if (doubtful.length === 0) return
    const staying = new Set(local.entries().flatMap(([path, entry]) => (chosen.has(path) ? [] : [keyOf(entry)])))
    for (const [path, { peerId }] of doubtful.filter(([one]) => !staying.has(keyOf(local.get(one))))) {
      this.left.set(
        path,
        `${options.neighbours!.nameOf(peerId)} has deleted it, or given it a name that has not arrived`,
      )
      for (const above of upFrom(path)) if (chosen.get(above)?.revision.content.kind === 'absent') chosen.delete(above)
    }
  }

  #findObstacle(path: string, { content }: Revision, chosen: ReadonlyMap<string, Choice>): string | undefined {
    const { local, index } = this.#parts.folder
    const parent = parentOf(path)
    // The deletion of a committed journal waits, and a database beside the journal of its past is damaged.
    if (['-wal', '-journal'].some((ending) => index.base.get(stemOf(path) + ending)))
      return 'it is a database whose journal is in a stored version'
    if (content.kind === 'absent' || local.get(path) !== undefined) return undefined
    if (parent !== '' && (chosen.get(parent)?.revision.content ?? local.get(parent))?.kind !== 'directory')
      return 'its directory is missing here'
    if (local.files + chosen.size >= MAX_FILES) return TOO_MANY_FILES
    return local.children(parent).size >= MAX_DIRECTORY_ENTRIES ? TOO_WIDE : faultOfPath(path, nameOf(path))
  }

  #recordOf(path: string): Handed {
    const { handed, base, notes } = this.#parts.folder.index
    const known = handed.get(path) ?? NOT_HANDED
    const isFirst = keyOf(this.#edits.current(path).content) === keyOf(base.get(path))
    return isFirst ? { ...known, sequence: countOf(notes.counters) } : known
  }

  #stepFor(path: string, { content }: Revision): LocalStep {
    const here = this.#parts.folder.local.get(path)
    if (content.kind === 'file') return { do: 'download', path, file: { ...content, ref: '' } }
    if (content.kind === 'directory') return { do: 'make directory', path }
    return here?.kind === 'file' ? { do: 'remove', path, file: here } : { do: 'remove directory', path }
  }

  async #carryOut(batch: LocalStep[], chosen: ReadonlyMap<string, Choice>, transfer: Transfer): Promise<void> {
    const { folder, writer } = this.#parts
    const { index, local, disk } = folder
    const { signal } = transfer
    await folder.check()
    const neededBytes = batch.reduce((sum, step) => sum + bytesOf(step), 0)
    await folder.trash.trim(signal, neededBytes).catch(() => signal.throwIfAborted())
    const intents: HandedUpdates = batch.map(({ path }) => {
      const [old, base] = [local.get(path), index.base.get(path)]
      const isUncommitted = old?.kind === 'file' && (base?.kind !== 'file' || base.hash !== old.hash)
      const superseded = isUncommitted ? old.hash : undefined
      return [path, { ...this.#recordOf(path), taking: chosen.get(path)!.revision, superseded }]
    })
    // The writer finds a file that it had moved aside by `incoming`.
    await index.save({ handed: intents, incoming: batch.map(({ path }) => [path, index.base.get(path) ?? null]) })
    const done: string[] = []
    const run = (step: LocalStep): Promise<void> =>
      transfer.attempt(step, async () => {
        local.set(step.path, await this.#write(step, chosen.get(step.path)!, transfer))
        done.push(step.path)
      })
    try {
      for (const [kind, group] of Map.groupBy(batch, (step) => step.do)) {
        if (kind === 'download' || kind === 'remove') await inParallel(group, run)
        else for (const step of group) await run(step)
      }
    } finally {
      // If the index got ahead of the disk, a power cut would look like a change, and reach the author.
      const directories = [...new Set(done.map(parentOf))]
      await inParallel(directories, (path) => disk.flushDirectory(folder.at(path)).catch(unlessAbsent))
      if (writer.needsRecovery) await writer.recover()
      const taken: HandedUpdates = done.map((path) => {
        const { taking, ...handed } = index.handed.get(path)!
        return [path, { ...handed, revision: taking, returnedMs: undefined }]
      })
      await index.save({ handed: taken, incoming: [] })
    }
  }

  async #write(
    step: LocalStep,
    { peerId, revision, from }: Choice,
    transfer: Transfer,
  ): Promise<BaseEntry | undefined> {
    const { folder, writer, scanner } = this.#parts
    const { path } = step
    if (step.do === 'download') {
      const old = folder.local.get(path)
      const reader = { read: () => this.#meetings.read(peerId, path, step.file, transfer.signal) }
      const how = { model: from ?? path, reader, onBytes: (bytes: number) => transfer.progress.advance(step, bytes) }
      return this.#reads.run(() =>
        writer.download(path, step.file, old?.kind === 'file' ? old : undefined, transfer.signal, how),
      )
    }
    if (step.do === 'make directory') {
      const made = await writer.makeDirectory(path, 'isPrivate' in revision.content)
      // The scan puts a watch on the new directory.
      scanner.hint(path)
      return made
    }
    if (step.do === 'remove') await writer.remove(path, step.file)
    else await writer.removeDirectory(path)
    return undefined
  }
}
