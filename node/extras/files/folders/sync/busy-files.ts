/** Delays the files that keep changing, such as logs, because each version stores at least one whole piece. */
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'
import { IGNORE_FILE } from './names.ts'
import { stemOf } from './open-files.ts'
import type { RemoteStep } from './plan.ts'
import { same, type AnyEntry } from './tree.ts'

/** The first changes of a file go out at once: as many as fit into these bytes, within the two limits. */
const PROMPT = { bytes: 1_048_576, least: 2, most: 10 }
/** The time between two versions doubles from the first to the last. */
const FIRST_WAIT_MS = 60_000
const LAST_WAIT_MS = 600_000
/** A file that has been left alone for this share of its wait goes out early. */
const QUIET_SHARE = 1 / 6
/** A file that has been left alone for so long is no longer busy. */
const CALM_MS = 180_000
const MAX_FILES = 10_000

interface Lookup {
  get(path: string): AnyEntry
}

interface Streak {
  sent: number
  sentMs: number
  hash: string
  changedMs: number
}

export class BusyFiles {
  /** The sizes of the files that the last round has delayed, by their paths. */
  readonly delayed = new Map<string, number>()
  readonly #streaks = new BoundedMap<string, Streak>(MAX_FILES)
  readonly #now: () => number
  #dueMs = Infinity
  #mayDelay = true
  #changes: Array<RemoteStep & { do: 'upload' }> = []

  constructor(now: () => number) {
    this.#now = now
  }

  get dueInMs(): number {
    return Math.min(this.#dueMs - this.#now(), this.delayed.size > 0 ? LAST_WAIT_MS : Infinity)
  }

  /**
   * Call this before each round, so that a round which fails leaves no file due.
   * @param mayDelay - if false, the round sends every file. That neither counts as a change nor ends a file's wait.
   */
  begin(mayDelay = true): void {
    this.#dueMs = Infinity
    this.#mayDelay = mayDelay
  }

  /** Returns the steps that are to be carried out now. */
  withoutDelayed(steps: RemoteStep[], { remote }: { remote: Lookup }): RemoteStep[] {
    const now = this.#now()
    const hashAt = (path: string): string | undefined => {
      const stored = remote.get(path)
      return stored?.kind === 'file' ? stored.hash : undefined
    }
    // Both halves of a move belong in one commit.
    const displaced = new Set(steps.map(({ path }) => hashAt(path)))
    // So do the steps for one path, and a database and the removal of its journal, whose transactions it now has.
    const paired = new Set(steps.flatMap((step) => (step.do === 'upload' ? [] : [step.path, stemOf(step.path)])))
    this.delayed.clear()
    this.#changes = []
    if (!this.#mayDelay) return steps
    return steps.filter((step) => {
      if (step.do !== 'upload' || step.path === IGNORE_FILE || displaced.has(step.file.hash)) return true
      const dueMs = paired.has(step.path) ? now : this.#dueOf(step.path, step.file, now)
      if (dueMs > now) {
        this.delayed.set(step.path, step.file.size)
        this.#dueMs = Math.min(this.#dueMs, dueMs)
      } else if (hashAt(step.path) !== undefined || this.#streaks.has(step.path)) this.#changes.push(step)
      return dueMs <= now
    })
  }

  /** Counts those changes of the round that were committed. */
  noteSent({ base }: { base: Lookup }): void {
    const now = this.#now()
    for (const { path, file } of this.#changes.splice(0)) {
      if (!same(base.get(path), file)) continue
      const { sent = 0, changedMs = now } = this.#streaks.get(path) ?? {}
      this.#streaks.renew(path, { sent: sent + 1, sentMs: now, hash: file.hash, changedMs })
    }
  }

  #dueOf(path: string, { hash, size }: { hash: string; size: number }, now: number): number {
    const streak = this.#streaks.get(path)
    if (streak === undefined) return now
    // The clock may have been set back.
    if (now - streak.changedMs > CALM_MS || now < Math.max(streak.sentMs, streak.changedMs)) {
      this.#streaks.delete(path)
      return now
    }
    if (hash !== streak.hash) Object.assign(streak, { hash, changedMs: now })
    const prompt = Math.max(PROMPT.least, Math.min(PROMPT.most, Math.floor(PROMPT.bytes / size)))
    if (streak.sent < prompt) return now
    const waitMs = backoffMs(streak.sent - prompt, FIRST_WAIT_MS, LAST_WAIT_MS)
    return Math.min(streak.sentMs + waitMs, streak.changedMs + waitMs * QUIET_SHARE)
  }
}
