import { IS_WINDOWS } from '../../../../base/system/system.ts'
import type { BusyFiles } from './busy-files.ts'
import { Stoppage, type Cause } from './causes.ts'
import { DirectSync } from './direct/direct-sync.ts'
import type { Disk } from './disk.ts'
import { Folder } from './folder.ts'
import { meetHead } from './lineage.ts'
import { MassChange, type Replacement } from './mass-change.ts'
import { IGNORE_FILE } from './names.ts'
import { Oversized } from './oversized.ts'
import { plan, type LocalStep, type RemoteStep, type Step } from './plan.ts'
import type { Skipped, SyncOptions, Version } from './ports.ts'
import { Pull } from './pull.ts'
import { Push } from './push.ts'
import { Mirror } from './remote.ts'
import { preferNewer } from './rewind.ts'
import { Scanner } from './scanner.ts'
import { forgetAdded, holdsOf, type Holds } from './selection.ts'
import type { Ancestors, Entries } from './sync-index.ts'
import { Transfer, type Parts } from './transfer.ts'
import { same } from './tree.ts'
import { Writer } from './writer.ts'

/** `again` asks for another round at once, and `later` for one after a pause, because something failed. */
export type Outcome = 'settled' | 'again' | 'later' | 'mass change'

/** Deletions that never end must not hold up the other changes. */
const MAX_LOOKS = 8

const LOCAL = new Set(['download', 'remove', 'set aside', 'make directory', 'remove directory'])
const REMOTE = new Set(['upload', 'copy aside', 'add directory', 'erase'])
const isLocal = (step: Step): step is LocalStep => LOCAL.has(step.do)
const isRemote = (step: Step): step is RemoteStep => REMOTE.has(step.do)

/** Runs one round at a time: it scans, reads the head, plans, and carries the plan out. It has no timers. */
export class Merger {
  readonly folder: Folder
  readonly scanner: Scanner
  /** It is absent on a device that cannot reach others. */
  readonly direct: DirectSync | undefined
  version: string | undefined
  skipped: Skipped[] = []
  /** The causes that are known of the skipped files. */
  causes: Cause[] = []
  transfer: Transfer | undefined
  /** While this is set, a mass change goes through. It ends when the changes have been sent. */
  acceptsMassChange = false
  readonly #writer: Writer
  readonly #mirror: Mirror
  readonly #massChange = new MassChange()
  readonly #parts: Parts
  readonly #oversized = new Oversized()
  readonly #plan: typeof plan
  #waiting: ReadonlySet<string> = new Set()
  #accepted: ReadonlySet<string> = new Set()
  #absent: ReadonlySet<string> = new Set()
  #looks = 0
  #holds: Holds

  /** @param planner - simulations pass one with a planted defect */
  constructor(options: SyncOptions, disk: Disk, onHint: () => void, planner = plan) {
    this.folder = new Folder(options, disk, (path) => this.scanner.unwatch(path))
    this.scanner = new Scanner(this.folder, onHint)
    this.#writer = new Writer(this.folder)
    this.#mirror = new Mirror(this.folder.remote, options.store)
    this.#plan = planner
    this.#holds = holdsOf(options.only ?? [])
    this.#parts = {
      folder: this.folder,
      scanner: this.scanner,
      writer: this.#writer,
      uploaded: new Map(),
      memory: { isStoreDamaged: false, unsent: new Set() },
      oversized: this.#oversized,
    }
    this.direct =
      options.neighbours &&
      new DirectSync({
        parts: this.#parts,
        neighbours: options.neighbours,
        holds: (path) => this.#holds(path),
        wake: onHint,
        isAccepted: () => this.acceptsMassChange,
        judge: (...call) => this.#judge(...call),
      })
  }

  async load(): Promise<void> {
    await this.folder.index.load()
    this.folder.unsettleAll()
  }

  /** Lets the deletions through that wait because they may be halves of moves, and tries the files that had no room or wait for a device. */
  acceptDeletions(): void {
    this.#accepted = this.#waiting
    this.#oversized.forget()
    this.direct?.release()
  }

  /** Call this between rounds. @param save - stores the selection for the next start */
  async select(only: readonly string[], save: () => Promise<void>): Promise<void> {
    const holds = holdsOf(only)
    await forgetAdded(this.folder, this.#holds, holds)
    await save()
    this.#holds = holds
    this.folder.unsettleAll()
  }

  /** @param busy - delays the files that keep changing */
  async round(signal: AbortSignal, busy?: BusyFiles, readHead?: () => Promise<Version>): Promise<Outcome> {
    const { folder, direct } = this
    await this.#scan(signal)
    const early = await direct?.beforeHead(signal)
    if (early !== undefined) return early
    const head = await (readHead?.() ?? folder.options.store.head(signal))
    if (await this.#switchLinks(head)) return 'again'
    const isListed = await this.#mirror.follow(head.root, signal)
    const { version } = folder.index.notes
    if (version !== null && version !== head.id)
      folder.trash.likely = [...new Set([version, ...folder.trash.likely])].slice(0, 4)
    await meetHead(folder, head, signal)
    if (await direct?.beforePlan(head, signal)) return 'again'
    const held = direct?.held
    const { base, ancestors } = folder.index
    const trees = { base, ancestors, local: folder.local, remote: folder.remote }
    const planned = this.#plan(trees, {
      paths: folder.unsettled,
      ignores: this.scanner.ignores,
      holds: this.#holds,
      readOnly: folder.options.readOnly(),
      syncsLinks: folder.index.notes.syncsLinks,
      held,
    })
    const steps = await preferNewer(folder, head, planned, signal)
    folder.unsettled = new Set(steps.map((step) => step.path))
    if (this.#mustLookAgain(steps)) return 'again'
    const verdict = await this.#judge(
      direct ? steps.filter((step) => !direct.wasJudged(step)) : steps,
      undefined,
      signal,
    )
    if (verdict !== undefined) return verdict === 'again' ? verdict : 'mass change'
    await direct?.notePlan(steps)
    await this.#record(steps)
    const pushes = steps.filter(isRemote)
    const { hasMore, failures, causes } = await this.#carryOut(
      steps,
      busy?.withoutDelayed(pushes, trees) ?? pushes,
      head,
      signal,
    )
    busy?.noteSent(trees)
    const skips = steps
      .filter((step) => step.do === 'skip')
      .map(({ path, reason, cause }) => (cause === 'awaits-device' ? held!.get(path)! : { path, reason }))
    this.skipped = [...skips, ...Array.from(failures, ([path, reason]) => ({ path, reason }))]
    this.causes = [...new Set([...steps.flatMap((step) => (step.do === 'skip' && step.cause) || []), ...causes])]
    this.version = head.id
    await direct?.afterMerge(!hasMore, signal)
    if (hasMore) return 'again'
    this.acceptsMassChange = false
    this.#accepted = this.#accepted.intersection(this.#waiting)
    if (this.scanner.hasHints) return 'again'
    const open = failures.size + this.scanner.unreadable.size + (held?.size ?? 0)
    return isListed && open === 0 ? 'settled' : 'later'
  }

  /**
   * Scans, and exchanges files with the other writers, without asking the home cell.
   * @param isCertain - whether the home cell is known to be away, and not only late
   */
  async roundAway(signal: AbortSignal, busy?: BusyFiles, isCertain = true): Promise<Outcome> {
    await this.#scan(signal)
    return this.direct!.roundAway(signal, busy, isCertain)
  }

  /** @returns undefined if the steps are no mass change, or a person has accepted it */
  async #judge(
    steps: Step[],
    replaced: Replacement | undefined,
    signal: AbortSignal,
  ): Promise<Outcome | 'undecided' | undefined> {
    if (this.acceptsMassChange) {
      this.#massChange.forget()
      // The home cell may stay away for long, and the next mass change must pause the folder again.
      this.acceptsMassChange = replaced?.isAway !== true
      return undefined
    }
    const verdict = await this.#massChange.judge(steps, this.folder, signal, replaced)
    if (verdict !== 'unsure') return verdict === 'ordinary' ? undefined : verdict
    this.scanner.hint()
    return 'again'
  }

  /** @returns whether an owner has turned symbolic links on or off, so that the disk must be scanned again */
  async #switchLinks(head: Version): Promise<boolean> {
    const syncsLinks = head.syncsLinks === true && !IS_WINDOWS
    if (syncsLinks === this.folder.index.notes.syncsLinks) return false
    this.scanner.hint()
    this.folder.unsettleAll()
    await this.folder.index.save({ syncsLinks })
    return true
  }

  async #record(steps: Step[]): Promise<void> {
    const { index, remote } = this.folder
    const entries: Entries = steps.filter((step) => step.do === 'record').map((step) => [step.path, step.entry ?? null])
    const ancestors: Ancestors = steps
      .filter((step) => step.do === 'note ancestor')
      .map(({ path, file }) => [path, file])
    // The ancestors of deleted files go whenever new ones come, which bounds their number.
    if (ancestors.length > 0)
      for (const path of index.ancestors.keys()) if (remote.get(path) === undefined) ancestors.push([path, null])
    if (entries.length + ancestors.length > 0) await index.save({ entries, ...(ancestors.length > 0 && { ancestors }) })
  }

  async #scan(signal: AbortSignal): Promise<void> {
    const { folder, scanner } = this
    const { index, local } = folder
    const isRemounted = await folder.locate().catch((error: unknown) => {
      if (this.direct) this.direct.meetings.isReady = false
      // The watches end with the disk.
      scanner.hint()
      throw error
    })
    const { incoming } = index.notes
    if (isRemounted || this.#writer.needsRecovery || incoming.length > 0) {
      scanner.hint()
      await this.#writer.recover()
    }
    if (await scanner.scan(signal)) folder.unsettleAll()
    if (incoming.length === 0) return
    // The last round ended between writing and recording. What it wrote must not pass for the person's edit.
    const entries = incoming.filter(([path, entry]) => same(local.get(path), entry ?? undefined))
    for (const [path] of entries) folder.unsettled.add(path)
    await index.save({ entries, incoming: [] })
  }

  /** A file that moved during the scan may have been seen at neither of its places, so on a busy disk two scans must miss it. */
  #mustLookAgain(steps: Step[]): boolean {
    const absent = new Set(steps.flatMap((step) => (step.do === 'erase' ? step.path : [])))
    const isUnsure = this.scanner.hasHints && !absent.isSubsetOf(this.#absent)
    this.#absent = absent
    this.#looks = isUnsure && this.#looks < MAX_LOOKS ? this.#looks + 1 : 0
    return this.#looks > 0
  }

  #mayHoldFiles(path: string): boolean {
    const entry = this.folder.local.get(path)
    return entry !== undefined && !('isForeign' in entry)
  }

  async #carryOut(
    steps: Step[],
    pushes: RemoteStep[],
    head: Version,
    signal: AbortSignal,
  ): Promise<{ hasMore: boolean; failures: Map<string, string>; causes: Set<Cause> }> {
    const pulls = steps.filter(isLocal)
    // New rules come first, so that a device that joins does not send what they exclude.
    const rules = pulls.filter((step) => step.path === IGNORE_FILE)
    const hasRules = rules.some((step) => step.do === 'download')
    const transfer = new Transfer(this.#parts, hasRules ? rules : [...pulls, ...pushes], signal)
    this.transfer = transfer
    try {
      await new Pull(transfer).run(hasRules ? rules : pulls)
      if (hasRules && transfer.failures.size > 0)
        throw new Stoppage(
          [...transfer.causes][0],
          `${IGNORE_FILE} could not be received: ${[...transfer.failures.values()][0]}`,
        )
      if (hasRules) return { hasMore: true, failures: transfer.failures, causes: transfer.causes }
      const push = new Push(transfer, pushes, async (sent) => this.direct?.noteSending(sent))
      const skipped = steps
        .filter((step) => step.do === 'skip' && this.#mayHoldFiles(step.path))
        .map(({ path }) => path)
      const hasMore = await push.run(head, { skipped, accepted: this.#accepted })
      this.#waiting = new Set(push.waiting.keys())
      return { hasMore, failures: transfer.failures, causes: transfer.causes }
    } finally {
      this.transfer = undefined
    }
  }
}
