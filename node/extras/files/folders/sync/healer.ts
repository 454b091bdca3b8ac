/** Finds what the home cell can no longer read of the newest version, and stores it again from this device's files. */
import { elsewhere, suggest } from '../../../../../protocols/shared/advice.ts'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { readUnchanged, verified } from './content.ts'
import { codeOf, reasonOf } from './disk.ts'
import type { Folder } from './folder.ts'
import type { Merger, Outcome } from './merger.ts'
import type { Change, Damage, Skipped, StoredFile, SurveyDepth } from './ports.ts'
import { directoryOf } from './tree.ts'

const BATCH_BYTES = 256 * 1024 * 1024
/** A disk that spoils whatever it is given must not cause a flood of versions. */
const FIRST_PAUSE_MS = 1000
const LAST_PAUSE_MS = 3_600_000
const MAX_REMEMBERED = 10_000

const DAMAGED = 'its stored copy is damaged'
const NO_SOURCE = `${DAMAGED}; a device that has the file and may write stores it again; if none has it, restore an earlier version or delete it`
const LOST_LISTING =
  suggest`a stored listing of the folder is damaged, so some files cannot be restored; ${elsewhere('doctor')} on the home cell says more`
    .text

export class Healer {
  /** What is still unreadable. */
  skipped: Skipped[] = []
  readonly #folder: Folder
  /** How often each path was stored again, and when that may be repeated. */
  readonly #repairs = new Map<string, { count: number; dueMs: number }>()
  #depth: SurveyDepth = 'one node'

  constructor(folder: Folder) {
    this.#folder = folder
  }

  /** Makes the next run look more closely. */
  deepen(depth: SurveyDepth): void {
    if (this.#depth !== 'every block') this.#depth = depth
  }

  /** Has the home cell hash the newest version while the rounds go on. The next round repairs what this finds. */
  async scrub(signal: AbortSignal): Promise<void> {
    const files = (): Iterable<StoredFile> => this.#storedFiles().map(([, file]) => file)
    await this.#folder.options.store.copies.survey('every block', files, signal).catch(() => {
      signal.throwIfAborted()
      // The round repeats the search, and reports its failure.
      this.deepen('every block')
    })
  }

  /** Adds what is unreadable to the skipped files. A download of it fails too, but with a less useful reason. */
  including(others: Skipped[]): Skipped[] {
    const paths = new Set(this.skipped.map(({ path }) => path))
    return paths.size === 0 ? others : [...others.filter(({ path }) => !paths.has(path)), ...this.skipped]
  }

  /** Awaits a round, and then repairs. Damage may be the reason why the round fails. */
  async after(round: Promise<Outcome>, merger: Pick<Merger, 'version'>, signal: AbortSignal): Promise<Outcome> {
    const outcome = await round.catch(async (error: unknown) => {
      if (codeOf(error) === 'E_CONTENT_NOT_FOUND') await this.#run(merger.version, signal).catch(() => undefined)
      throw error
    })
    if (outcome === 'mass change') return outcome
    if (await this.#run(merger.version, signal)) return 'again'
    return outcome === 'settled' && this.skipped.length > 0 ? 'later' : outcome
  }

  /** @param merged - the version that the folder's remote tree shows. @returns whether another round is due at once */
  async #run(merged: string | undefined, signal: AbortSignal): Promise<boolean> {
    const { trash, options } = this.#folder
    const depth = this.#depth
    const damage = await options.store.copies.survey(depth, () => this.#storedFiles().map(([, file]) => file), signal)
    if (this.#depth === depth) this.#depth = 'one node'
    const damaged =
      damage.refs.size === 0
        ? []
        : this.#storedFiles()
            .filter(([, { ref }]) => damage.refs.has(ref))
            .toArray()
    const reasons = new Map(damaged.map(([path]) => [path, NO_SOURCE]))
    if (damage.hasLostListing) reasons.set('.', LOST_LISTING)
    const report = (): Skipped[] => (this.skipped = Array.from(reasons, ([path, reason]) => ({ path, reason })))
    if (report().length === 0 || options.readOnly()) return false
    const head = await options.store.head(signal)
    if (head.id !== merged) return true
    const changes = await this.#storeAgain(damaged, reasons, signal)
    report()
    const listings = this.#listingsFor(damage)
    if (changes.length === 0 && listings === undefined) return false
    await this.#folder.check()
    const parent = listings === undefined ? head : { ...head, root: undefined }
    // No base changes, so the device need not find out whether a commit without an answer has landed.
    const version = await options.store.commit(parent, [...(listings ?? []), ...changes], async () => {}, signal)
    if (version === undefined) return true
    for (const path of [...changes.map((change) => change.path), ...(listings ? ['.'] : [])]) this.#noteRepair(path)
    trash.retry()
    return true
  }

  *#storedFiles(): Generator<[string, StoredFile]> {
    for (const [path, entry] of this.#folder.remote.entries()) if (entry.kind === 'file') yield [path, entry]
  }

  async #storeAgain(
    damaged: Array<[string, StoredFile]>,
    reasons: Map<string, string>,
    signal: AbortSignal,
  ): Promise<Change[]> {
    const sources = this.#sourcesOf(new Set(damaged.map(([, { hash }]) => hash)))
    const [changes, refs] = [[] as Change[], new Map<string, string>()]
    let bytes = 0
    for (const [path, file] of damaged) {
      for (const place of sources.get(file.hash) ?? []) {
        reasons.set(path, `${DAMAGED}, and will be stored again from this device`)
        if (bytes >= BATCH_BYTES || !this.#isDue(path)) break
        try {
          refs.set(file.hash, refs.get(file.hash) ?? (await this.#write(place, file, signal)))
          changes.push({ path, entry: { ...file, ref: refs.get(file.hash)! } })
          bytes += file.size
          break
        } catch (error) {
          signal.throwIfAborted()
          reasons.set(path, `${DAMAGED}, and cannot be stored again: ${reasonOf(error)}`)
        }
      }
    }
    return changes
  }

  /** Maps each hash to the places on this disk that have such content, in the folder or in its trash. */
  #sourcesOf(hashes: ReadonlySet<string>): Map<string, string[]> {
    const { local, trash } = this.#folder
    const sources = new Map(Array.from(hashes, (hash) => [hash, [] as string[]]))
    for (const [path, entry] of hashes.size === 0 ? [] : local.entries())
      if (entry.kind === 'file') sources.get(entry.hash)?.push(this.#folder.at(path))
    for (const file of trash.files) sources.get(file.hash ?? file.storedAs ?? '')?.push(trash.placeOf(file))
    return sources
  }

  async #write(place: string, file: StoredFile, signal: AbortSignal): Promise<string> {
    const { disk, options } = this.#folder
    const differs = (): Error => new Error('the file on this device has changed')
    const facts = await disk.stat(place)
    if (facts?.size !== file.size) throw differs()
    return options.store.write(verified(readUnchanged(disk, place, facts, signal), file, differs), file.size, file)
  }

  /** A device that read all listings before one was lost can write them anew. @returns every entry of the version */
  #listingsFor({ hasLostListing }: Damage): Change[] | undefined {
    if (!hasLostListing || !this.#isDue('.')) return undefined
    const { remote, index } = this.#folder
    // Whatever the new listings lack would be deleted on every device.
    if (remote.size === 0 || index.base.entries().some(([path]) => remote.get(path) === undefined)) return undefined
    const changes: Change[] = []
    for (const [path, entry] of remote.entries()) {
      if (entry.kind === 'blocked') return undefined
      changes.push({ path, entry: entry.kind === 'file' ? entry : directoryOf(entry) })
    }
    return changes
  }

  #isDue(path: string): boolean {
    return performance.now() >= (this.#repairs.get(path)?.dueMs ?? 0)
  }

  #noteRepair(path: string): void {
    const { count = 0, dueMs = 0 } = this.#repairs.get(path) ?? {}
    const repeats = performance.now() > dueMs + LAST_PAUSE_MS ? 0 : count
    if (this.#repairs.size >= MAX_REMEMBERED) this.#repairs.clear()
    const pauseMs = repeats === 0 ? 0 : backoffMs(repeats - 1, FIRST_PAUSE_MS, LAST_PAUSE_MS)
    this.#repairs.set(path, { count: repeats + 1, dueMs: performance.now() + pauseMs })
  }
}
