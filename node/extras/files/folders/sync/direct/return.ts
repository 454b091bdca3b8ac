/** Prepares the handed paths for the ordinary merge, once the home cell answers again, and notes what that has committed. */
import type { Ignores } from '../../../../../base/storage/ignore.ts'
import type { Folder } from '../folder.ts'
import { conflictOf, IGNORE_FILE } from '../names.ts'
import { countOf, tracesOf } from '../past.ts'
import type { Step } from '../plan.ts'
import type { Version } from '../ports.ts'
import type { Entries } from '../sync-index.ts'
import { childOf, nameOf, parentOf, upFrom } from '../tree.ts'
import { MAX_HANDED, NOT_HANDED, withoutRevision, type Handed, type HandedUpdates } from './handed.ts'
import type { Meetings } from './meetings.ts'
import { baseEntryOf, covers, findAwaited, follows, keyOf, withCommit } from './rules.ts'
import type { Commit, Revision } from './schemas.ts'

/** A path waits this long for another device. A revision that equals its base is kept as long. */
const WAIT_MS = 7 * 86_400_000
/** A device that was away for longer than this takes no part before it has reached the home cell. */
const COMMIT_MS = 30 * 86_400_000
/** The commits of 20,000 ordinary paths take less than this in the index. */
const MAX_LEARNED_BYTES = 16 * 1_048_576
const CHANGES_DISK = new Set(['download', 'remove', 'set aside', 'make directory', 'remove directory'])
const CHANGES_VERSION = new Set(['upload', 'add directory', 'erase'])

const estimateBytes = (path: string, commits: readonly Commit[]): number =>
  commits.reduce((sum, { vector }) => sum + path.length + 300 + 32 * Object.keys(vector).length, 0)

export class Return {
  /** The paths that wait, each with the devices that it waits for. */
  awaited = new Map<string, string[]>()
  readonly #folder: Folder
  readonly #meetings: Meetings
  /** A person has ended the wait of these paths. */
  #released: ReadonlySet<string> = new Set()
  /** The versions of known commits that the history has. */
  #confirmed = new Set<string>()

  constructor(folder: Folder, meetings: Meetings) {
    this.#folder = folder
    this.#meetings = meetings
  }

  /** Whether the merge would send or replace a handed path. */
  get isDue(): boolean {
    const { index, remote } = this.#folder
    return index.handed
      .revisions()
      .some(([path, { content }]) => content.kind !== 'ignored' && keyOf(content) !== keyOf(remote.get(path)))
  }

  /** Ends the wait of every path that was changed without the home cell. Just after its return, `awaited` is still empty. */
  release(): void {
    this.#released = new Set(this.#folder.index.handed.revisions().map(([path]) => path))
  }

  /** Keeps the commits that other devices know of. A device that is always on thus passes them from one laptop to the other. */
  async learn(): Promise<void> {
    const { index, options } = this.#folder
    const [updates, now] = [new Map<string, Handed>(), options.clock.now()]
    let room = index.handed
      .entries()
      .reduce((left, [path, one]) => left - estimateBytes(path, one.commits), MAX_LEARNED_BYTES)
    for (const { offers } of this.#meetings.views.values())
      for (const { path, commits } of offers.values()) {
        const known = updates.get(path) ?? index.handed.get(path)
        if (known === undefined && index.handed.size + updates.size >= 2 * MAX_HANDED) continue
        const handed = known ?? NOT_HANDED
        const recent = commits.filter(({ atMs }) => Math.abs(now - atMs) < COMMIT_MS)
        const merged = recent.reduce(withCommit, handed.commits)
        const growth = estimateBytes(path, merged) - estimateBytes(path, handed.commits)
        if (merged === handed.commits || growth > Math.max(room, 0)) continue
        room -= growth
        updates.set(path, { ...handed, commits: merged })
      }
    if (updates.size > 0) await index.save({ handed: [...updates] })
  }

  /**
   * Moves each base to the newest content that both this disk and the history have had, so that the merge sees edits in
   * turn and no conflict.
   */
  async rebase(head: Version, ignores: Ignores, signal: AbortSignal): Promise<void> {
    const { index } = this.#folder
    await this.#confirm(head, signal)
    const [entries, updates] = [[] as Entries, [] as HandedUpdates]
    for (const [path, revision, handed] of index.handed.revisions()) {
      const { content, vector } = revision
      if (content.kind === 'ignored') continue
      const commits = this.#confirmedOf(handed).filter((one) => !one.isRevert || keyOf(one.content) !== keyOf(content))
      const later = commits.find((commit) => covers(commit.vector, vector)) ?? this.#findStoredSuccessor(path, revision)
      const earlier = commits.find((commit) => !commit.isRevert && covers(vector, commit.vector))
      if (later !== undefined || this.#isStoredAsCopy(path, revision)) {
        const isReplaced = later !== undefined && content.kind === 'file' && keyOf(later.content) !== keyOf(content)
        const isInBase = keyOf(content) === keyOf(index.base.get(path))
        if (!isInBase) entries.push([path, baseEntryOf(content)])
        updates.push([
          path,
          withoutRevision({ ...handed, superseded: isReplaced && !isInBase ? content.hash : undefined }),
        ])
      } else if (earlier?.content.kind === 'directory' && ignores(path, true)) {
        // The merge would drop this base again in every round.
        continue
      } else if (earlier !== undefined && this.#isAfterBase(path, earlier, handed)) {
        entries.push([path, baseEntryOf(earlier.content)])
        updates.push([path, { ...handed, sequence: Math.max(earlier.sequence, handed.sequence ?? 0) }])
      }
    }
    // A new entry for a path also removes what was below it, so a directory comes first.
    entries.sort(([a], [b]) => a.length - b.length)
    for (const [path] of updates) this.#folder.unsettled.add(path)
    if (updates.length > 0) await index.save({ entries, handed: updates })
  }

  /** Finds the paths that the merge must leave alone for now. */
  async findWaiting(head: Version, self: string, signal: AbortSignal): Promise<void> {
    const { index, remote, options } = this.#folder
    const { views, others, obstacle } = this.#meetings
    const partners = others.filter((peerId) => index.notes.partners.includes(peerId))
    const cutoff = options.clock.cutoff(WAIT_MS)
    // No device could answer while direct sync is off.
    const open = [...(obstacle === undefined ? index.handed.revisions() : [])].filter(
      ([path, , { returnedMs = Infinity }]) => {
        // Rules that are not received would let this device send what they exclude.
        const hasNewRules = path === IGNORE_FILE && keyOf(remote.get(path)) !== keyOf(index.base.get(path))
        return returnedMs > cutoff && !this.#released.has(path) && !hasNewRules
      },
    )
    const judge = ([path, revision, handed]: (typeof open)[number], hasChangedMeanwhile: boolean): string[] => {
      const answers = new Map(
        Array.from(views, ([peerId, view]) => [peerId, { isAway: view.state.isAway, offer: view.offers.get(path) }]),
      )
      const [base, stored, commits] = [index.base.get(path), remote.get(path), this.#confirmedOf(handed)]
      // The head has moved on since this round read it.
      if (keyOf(base) !== keyOf(stored) && handed.commits.some(({ sequence }) => sequence > countOf(head.counters)))
        return keyOf(stored) === keyOf(revision.content) ? [] : partners
      return findAwaited({ revision, base, stored, commits, hasChangedMeanwhile, self, partners, answers })
    }
    const doubtful = open.filter((one) => judge(one, false).length < judge(one, true).length)
    const from = doubtful.reduce((least, [, , { sequence = 0 }]) => Math.min(least, sequence), Infinity)
    const paths = from < countOf(head.counters) ? doubtful.map(([path]) => path) : []
    const { traces } = await tracesOf(options.store, paths, signal, from)
    this.awaited = new Map()
    for (const one of open) {
      const [path, , { sequence = 0 }] = one
      const { isChange = false, since } = traces.get(path) ?? {}
      const peerIds = judge(one, isChange && countOf(since!.counters) > sequence)
      if (peerIds.length > 0) this.awaited.set(path, peerIds)
    }
    this.#freeDirectories()
  }

  /** Call this before the steps are carried out. What the merge writes to the disk must not pass for a person's edit. */
  async notePlan(steps: readonly Step[]): Promise<void> {
    const { index } = this.#folder
    const updates = new Map<string, Handed | null>()
    for (const { path, do: kind } of steps) {
      const handed = index.handed.get(path)
      if (handed?.revision !== undefined && CHANGES_DISK.has(kind))
        updates.set(path, withoutRevision(this.#withRevert(path, handed)))
    }
    if (updates.size > 0) await index.save({ handed: [...updates] })
  }

  /** Call this before each commit. A step that is held back must not be marked, because each mark calls the other devices. */
  async noteSending(steps: readonly Step[]): Promise<void> {
    const { index } = this.#folder
    const updates: HandedUpdates = []
    for (const { path, do: kind } of steps) {
      const handed = index.handed.get(path)
      if (handed?.revision !== undefined && CHANGES_VERSION.has(kind) && handed.sent !== handed.revision)
        updates.push([path, { ...handed, sent: handed.revision }])
    }
    if (updates.length > 0) await index.save({ handed: updates })
  }

  /** Notes the revisions that this device has committed. The base shows that, also after a crash. */
  async noteCommits(): Promise<void> {
    const { index } = this.#folder
    const { version, counters, offers } = index.notes
    const updates: HandedUpdates = []
    for (const [path, revision, { sent, ...handed }] of index.handed.revisions()) {
      if (sent === undefined) continue
      if (version === null || keyOf(sent.content) !== keyOf(index.base.get(path))) {
        if (offers.length === 0) updates.push([path, handed])
        continue
      }
      const commits = withCommit(handed.commits, this.#commitOf(sent, version))
      const isLatest = covers(sent.vector, revision.vector)
      updates.push([path, isLatest ? { commits } : { ...handed, commits, sequence: countOf(counters) }])
    }
    if (updates.length > 0) await index.save({ handed: updates })
  }

  /** Begins the wait of each revision, and forgets what no device can need any more. */
  async expire(): Promise<void> {
    const { index, options } = this.#folder
    const [now, waitCutoff] = [options.clock.now(), options.clock.cutoff(WAIT_MS)]
    const updates: HandedUpdates = []
    for (const [path, known] of index.handed) {
      const commits = known.commits.filter(({ atMs }) => Math.abs(now - atMs) < COMMIT_MS)
      const { revision, returnedMs = now } = known
      const isIdle = ['ignored', keyOf(index.base.get(path))].includes(keyOf(revision?.content))
      if (revision === undefined ? commits.length < known.commits.length : isIdle && returnedMs <= waitCutoff)
        updates.push([path, withoutRevision({ ...known, commits })])
      else if (revision !== undefined && known.returnedMs === undefined) updates.push([path, { ...known, returnedMs }])
    }
    if (updates.length > 0) await index.save({ handed: updates })
    if (index.handed.revisions().next().done !== true) return
    this.#released = new Set()
    if (index.notes.partners.length > 0) await index.save({ partners: [] })
  }

  #commitOf({ vector, content }: Revision, version: string): Commit {
    const { index, options } = this.#folder
    return { vector, content, version, sequence: countOf(index.notes.counters), atMs: Math.floor(options.clock.now()) }
  }

  /** A revert needed no commit, but it is kept like one, or else another device would commit what was reverted. */
  #withRevert(path: string, handed: Handed): Handed {
    const { base, notes } = this.#folder.index
    const { revision, commits } = handed
    if (notes.version === null || keyOf(revision!.content) !== keyOf(base.get(path))) return handed
    return { ...handed, commits: withCommit(commits, { ...this.#commitOf(revision!, notes.version), isRevert: true }) }
  }

  /** Finds a later revision whose content the newest version has, whoever has committed it. */
  #findStoredSuccessor(path: string, { vector }: Revision): Revision | undefined {
    const stored = keyOf(this.#folder.remote.get(path))
    const offered = Array.from(this.#meetings.views.values(), ({ offers }) => offers.get(path)?.revision)
    return offered.find((other) => other && follows(other.vector, vector) && keyOf(other.content) === stored)
  }

  #isAfterBase(path: string, { content, sequence }: Commit, handed: Handed): boolean {
    const [base, stored] = [this.#folder.index.base.get(path), this.#folder.remote.get(path)]
    return sequence > (handed.sequence ?? 0) || (keyOf(content) === keyOf(stored) && keyOf(content) !== keyOf(base))
  }

  #confirmedOf({ commits }: Handed): Commit[] {
    return commits.filter(({ version }) => this.#confirmed.has(version))
  }

  /** A home cell that was restored may have lost a commit, so a device believes only those that its history has. */
  async #confirm(head: Version, signal: AbortSignal): Promise<void> {
    const { index, options } = this.#folder
    const newest = countOf(head.counters)
    const commits = [...index.handed.revisions()].flatMap(([, , handed]) => handed.commits)
    const wanted = new Set(commits.flatMap(({ version, sequence }) => (sequence <= newest ? version : [])))
    let distance = commits.reduce((most, { sequence }) => Math.max(most, newest - sequence), 0)
    this.#confirmed = new Set()
    let hasMetHead = false
    for await (const id of wanted.size === 0 ? [] : options.store.history(signal)) {
      if (!(hasMetHead ||= id === head.id)) continue
      if (wanted.delete(id)) this.#confirmed.add(id)
      if (wanted.size === 0 || distance-- === 0) break
    }
  }

  /**
   * Tells whether another device has already committed this content as a conflict copy of the path. A copy that this
   * device has synced before does not count, because a person may have chosen its content and deleted it.
   */
  #isStoredAsCopy(path: string, { content }: Revision): boolean {
    const { remote, index } = this.#folder
    const [stored, parent] = [keyOf(remote.get(path)), parentOf(path)]
    if (content.kind !== 'file' || stored === keyOf(content) || stored === keyOf(index.base.get(path))) return false
    return remote
      .children(parent)
      .entries()
      .some(([name, entry]) => {
        const isNew = keyOf(entry) === keyOf(content) && index.base.get(childOf(parent, name)) === undefined
        const copy = isNew ? conflictOf(name) : undefined
        return copy !== undefined && copy.stem + copy.extension === nameOf(path)
      })
  }

  /** A directory that waits hides its entries from the merge, so it waits only if all changes below it do. */
  #freeDirectories(): void {
    const { local, remote, index } = this.#folder
    const hasFreeChange = (directory: string): boolean =>
      [local, remote].some((tree) =>
        tree
          .children(directory)
          .entries()
          .some(([name, entry]) => {
            const path = childOf(directory, name)
            const isChange = entry.kind !== 'ignored' && keyOf(entry) !== keyOf(index.base.get(path))
            return !this.awaited.has(path) && (isChange || hasFreeChange(path))
          }),
      )
    for (const path of [...this.awaited.keys()].filter(hasFreeChange))
      for (const above of upFrom(path)) this.awaited.delete(above)
  }
}
