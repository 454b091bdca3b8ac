/**
 * Lets the writers of a folder hand files to each other while their home cell cannot be reached, and keeps their
 * return quiet. The versions and their merge do not change: this only moves bases, and makes some paths wait.
 * `docs/internals/folder-sync.md` has the rules.
 */
import { kairos } from '../../../../../../protocols/shared/advice.ts'
import type { BusyFiles } from '../busy-files.ts'
import type { Folder } from '../folder.ts'
import type { Replacement } from '../mass-change.ts'
import type { Outcome } from '../merger.ts'
import type { RemoteStep, Step } from '../plan.ts'
import type { DirectStatus, Neighbours, Skipped, Version } from '../ports.ts'
import type { Holds } from '../selection.ts'
import type { Parts } from '../transfer.ts'
import { DELETED, Edits, isSeen, stepsOf, type Edit } from './edits.ts'
import { Meetings, type View } from './meetings.ts'
import { Return } from './return.ts'
import { baseEntryOf, keyOf } from './rules.ts'
import { Taker } from './taker.ts'

export interface DirectInit {
  parts: Parts
  neighbours: Neighbours
  holds: Holds
  wake(this: void): void
  /** Whether a person has just accepted a mass change. */
  isAccepted(): boolean
  /** Applies the rule on mass changes. It returns `undecided` if only the home cell can tell. */
  judge(steps: RemoteStep[], replaced: Replacement, signal: AbortSignal): Promise<Outcome | 'undecided' | undefined>
}

export class DirectSync {
  readonly meetings: Meetings
  readonly taker: Taker
  readonly #init: DirectInit
  readonly #folder: Folder
  readonly #edits: Edits
  readonly #return: Return
  /** The changes on this disk that only a version can carry, each with the reason. */
  #waiting = new Map<string, string>()
  /** The keys of such changes that the rule on mass changes has let through. */
  #judged = new Map<string, string>()

  constructor(init: DirectInit) {
    const { folder, scanner } = init.parts
    this.#init = init
    this.#folder = folder
    this.#edits = new Edits(folder, scanner, init.holds)
    this.meetings = new Meetings(folder, this.#edits, init.neighbours, init.wake)
    this.taker = new Taker(init.parts, this.#edits, this.meetings)
    this.#return = new Return(folder, this.meetings)
  }

  /** Whether the device has anybody to hand files to. */
  get isPossible(): boolean {
    return this.meetings.others.length > 0 && this.meetings.obstacle === undefined
  }

  /** Whether a writer that connects is worth a round. */
  get wantsCompany(): boolean {
    return this.meetings.isAway || this.#return.awaited.size > 0
  }

  /** The paths that the merge must leave alone. */
  get held(): Map<string, Skipped> {
    const describe = (path: string, peerIds: string[]): [string, Skipped] => {
      const awaits = peerIds.map((peerId) => this.#init.neighbours.nameOf(peerId))
      const why = peerIds.some((peerId) => this.meetings.others.includes(peerId))
        ? `it waits for ${awaits.join(' and ')}, which may have a later change of it`
        : `it came from ${awaits.join(' and ')}, which may no longer write to the folder, so check it`
      const reason = `${why}; it syncs anyway after seven days, or after ${kairos('folder resume', '"')}`
      return [path, { path, reason, awaits }]
    }
    return new Map(Array.from(this.#return.awaited, ([path, peerIds]) => describe(path, peerIds)))
  }

  release(): void {
    this.#return.release()
  }

  /** Tells whether a step carries a change that was judged when it was noted. */
  wasJudged(step: Step): boolean {
    const key = keyOf(this.#folder.local.get(step.path))
    const revision = this.#folder.index.handed.get(step.path)?.revision
    return key === (revision === undefined ? this.#judged.get(step.path) : keyOf(revision.content))
  }

  /** Runs a round without the home cell, after a scan. */
  async roundAway(signal: AbortSignal, busy: BusyFiles | undefined, isCertain: boolean): Promise<Outcome> {
    const { meetings, taker } = this
    const { parts, neighbours } = this.#init
    const { trash, options } = this.#folder
    meetings.isAway = true
    trash.awayMs = options.clock.now()
    this.#return.awaited.clear()
    neighbours.seek(this.isPossible ? meetings.others : [], isCertain)
    await this.#recover()
    // The first answer of a device that has just started must show what has changed while it was off.
    const stop = meetings.isReady ? undefined : await this.#noteAway(signal, busy)
    if (stop !== undefined) return stop
    await meetings.meet(signal)
    await this.#return.learn()
    const outcome = await this.#noteAway(signal, busy)
    if (outcome !== undefined) return outcome
    if (meetings.hasNews) await meetings.meet(signal)
    const hasTaken = await taker.take(signal)
    return hasTaken || meetings.hasNews || parts.scanner.hasHints ? 'again' : 'later'
  }

  /** Call this after the scan of a round that asks the home cell. @returns an outcome if the round must end */
  async beforeHead(signal: AbortSignal): Promise<Outcome | undefined> {
    await this.#recover()
    const found = this.#edits.find(this.#edits.findNewNames(this.#edits.find([])))
    const lasting = this.#edits.findWaiting(found)
    const edits = found.filter(({ path }) => this.#isHanded(path) || !lasting.has(path))
    const verdict = await this.#judge(edits, false, signal)
    if (verdict !== undefined) return verdict === 'undecided' ? 'mass change' : verdict
    // Another device must learn that new names wait no later than it learns of the deletions.
    this.meetings.waiting = Math.max(this.meetings.waiting, found.length - edits.length)
    await this.#edits.record(edits, this.#init.neighbours.self)
    this.meetings.isReady = true
    return undefined
  }

  /** Call this once the base has met the head, and before the plan. @returns whether the round must begin again */
  async beforePlan(head: Version, signal: AbortSignal): Promise<boolean> {
    const { meetings } = this
    const { neighbours } = this.#init
    const { index } = this.#folder
    // The rounds without the home cell have not kept account of the stored version.
    if (meetings.isAway) this.#folder.unsettleAll()
    meetings.isAway = false
    this.#waiting.clear()
    if (head.sharing !== undefined) await meetings.noteSharing(head.sharing)
    await this.#return.noteCommits()
    if (meetings.isCalled || this.#return.isDue) await meetings.meet(signal)
    else meetings.views.clear()
    await this.#return.learn()
    await this.#return.rebase(head, this.#init.parts.scanner.ignores, signal)
    if (await this.taker.take(signal)) return true
    await this.#return.findWaiting(head, neighbours.self, signal)
    neighbours.seek(this.isPossible ? [...new Set([...this.#return.awaited.values()].flat())] : [], false)
    for (const [path] of index.handed.revisions()) this.#folder.unsettled.add(path)
    return false
  }

  notePlan(steps: readonly Step[]): Promise<void> {
    return this.#return.notePlan(steps)
  }

  noteSending(steps: readonly Step[]): Promise<void> {
    return this.#return.noteSending(steps)
  }

  /** @param isLast - whether the round has sent all that it could */
  async afterMerge(isLast: boolean, signal: AbortSignal): Promise<void> {
    const { meetings } = this
    await this.#return.noteCommits()
    await this.#return.expire()
    if (!isLast) return
    this.#judged.clear()
    meetings.waiting = 0
    if (meetings.hasNewOffers) await meetings.meet(signal)
  }

  /** @returns undefined for a folder that has no other writer */
  status(): DirectStatus | undefined {
    const { others, obstacle, views, refusals, isAway } = this.meetings
    const { neighbours } = this.#init
    const { index } = this.#folder
    if (others.length === 0) return undefined
    const handed = [...index.handed.revisions()].filter(
      ([path, { content }]) => !['ignored', keyOf(index.base.get(path))].includes(keyOf(content)),
    )
    const devices = (isAway && obstacle === undefined ? others : []).map((peerId) => {
      const view = neighbours.isConnected(peerId) ? views.get(peerId) : undefined
      const [name, refusal] = [neighbours.nameOf(peerId), refusals.get(peerId)]
      if (view === undefined) return { peerId, name, state: 'absent' as const, ...(refusal && { reason: refusal }) }
      const differences = this.#countDifferences(view, handed)
      const reason = view.state.version === index.notes.version ? undefined : 'it has last seen another version'
      const state = differences === 0 && reason === undefined ? ('level' as const) : ('different' as const)
      return { peerId, name, state, differences, waiting: view.state.waiting, ...(reason && { reason }) }
    })
    const deleted = handed.flatMap(([path, { content }]) =>
      content.kind === 'absent' ? [[path, DELETED] as const] : [],
    )
    const reasons = new Map(isAway ? [...this.taker.left, ...deleted, ...this.#waiting] : [])
    const waiting = Array.from(reasons, ([path, reason]) => ({ path, reason }))
    const uncommitted = new Set([...handed.map(([path]) => path), ...this.#waiting.keys()]).size
    return { ...(obstacle && { obstacle }), devices, uncommitted, waiting }
  }

  /** Counts the paths that either device has changed, and at which the two differ. */
  #countDifferences({ offers }: View, handed: Array<[string, ...unknown[]]>): number {
    const paths = new Set([...handed.map(([path]) => path), ...offers.keys()])
    return [...paths].filter((path) => {
      const [mine, theirs] = [this.#edits.look(path), offers.get(path)?.revision?.content]
      if (!isSeen(mine) || mine.kind === 'ignored' || theirs?.kind === 'ignored') return mine.kind === 'unknown'
      return keyOf(mine) !== keyOf(theirs ?? this.#folder.index.base.get(path))
    }).length
  }

  async #recover(): Promise<void> {
    await this.#return.noteCommits()
    await this.#edits.recover()
  }

  #isHanded(path: string): boolean {
    return this.#folder.index.handed.get(path)?.revision !== undefined
  }

  #replaced(path: string): ReturnType<Replacement['before']> {
    return baseEntryOf(this.#edits.current(path).content) ?? undefined
  }

  #judge(edits: Edit[], isAway: boolean, signal: AbortSignal): ReturnType<DirectInit['judge']> {
    const steps = edits.flatMap(stepsOf).filter((step) => !this.wasJudged(step))
    // A person's consent is used up even if the changes were undone, or else it would cover the next mass change.
    if (steps.length === 0 && !(isAway && this.#init.isAccepted())) return Promise.resolve(undefined)
    const writtenMs = (path: string): number => this.#edits.writtenMs(path)
    return this.#init.judge(steps, { before: (path) => this.#replaced(path), writtenMs, isAway }, signal)
  }

  /** Notes the changes on the disk. A path gets its first revision only while another device could take it. */
  async #noteAway(signal: AbortSignal, busy: BusyFiles | undefined): Promise<Outcome | undefined> {
    const { meetings } = this
    const { parts, neighbours } = this.#init
    const edits = this.#edits.find(this.#folder.unsettled)
    this.#folder.unsettled = new Set(edits.map(({ path }) => path))
    const hasCompany = meetings.views.values().some(({ state }) => state.isAway)
    const newNames = this.#edits.findNewNames(edits)
    const mayPass = (path: string): boolean => hasCompany || this.#isHanded(path) || newNames.has(path)
    const passing = edits.filter(({ path }) => mayPass(path))
    const isAccepted = this.#init.isAccepted()
    const verdict = await this.#judge(passing, true, signal)
    if (verdict !== undefined && verdict !== 'undecided') return verdict
    const lasting = this.#edits.findWaiting(edits)
    const reason = verdict === 'undecided' ? 'very many files of a repository have changed' : undefined
    this.#waiting = new Map()
    const due: Edit[] = []
    for (const edit of edits) {
      const { path, content } = edit
      const alone = mayPass(path) ? undefined : 'no other device is there to take it'
      const why = reason ?? (this.#isHanded(path) ? undefined : (lasting.get(path) ?? alone))
      if (why !== undefined) this.#waiting.set(path, why)
      // An editor that saves by renaming leaves the path empty for a moment.
      else if (content.kind !== 'absent' || !parts.scanner.hasHints) due.push(edit)
    }
    if ((hasCompany || isAccepted) && verdict === undefined)
      this.#judged = new Map(edits.map((one) => [one.path, keyOf(one.content)]))
    const before = { get: (path: string) => this.#replaced(path) }
    busy?.withoutDelayed(due.flatMap(stepsOf), { remote: before })
    meetings.waiting = this.#waiting.size
    await this.#edits.record(
      due.filter(({ path }) => busy?.delayed.has(path) !== true),
      neighbours.self,
    )
    busy?.noteSent({ base: before })
    meetings.isReady = true
    return undefined
  }
}
