import type { Folder } from './folder.ts'
import { hideFromGit } from './marker.ts'
import { TRASH_DIRECTORY } from './names.ts'
import { Rereader } from './rereader.ts'

const SOON_MS = 20_000
const WRITTEN_MS = 2000
const RETRY_MS = 300_000
const HOUR_MS = 3_600_000
/** The first sweep comes early, so that a machine which never runs for an hour gets through its files too. */
const FIRST_SWEEP_MS = 600_000

/** Does the work that no round waits for: it reads files again, and looks after the trash. */
export class Chores {
  readonly rereader: Rereader
  readonly #folder: Folder
  readonly #betweenRounds: () => Promise<unknown>
  readonly #waiting = new Map<string, NodeJS.Timeout>()
  readonly #running = new Map<string, Promise<void>>()
  #abort = new AbortController()
  #sweepMs = FIRST_SWEEP_MS
  #unwatchTrash: (() => void) | undefined

  constructor(folder: Folder, onChanged: (path: string) => void, betweenRounds: () => Promise<unknown>) {
    this.#folder = folder
    this.#betweenRounds = betweenRounds
    this.rereader = new Rereader(folder, onChanged)
  }

  /** Sets a timer for each chore that has something to do. */
  plan(searchMs = 0): void {
    const { rereader } = this
    const { trash } = this.#folder
    if (rereader.hasRecentFiles)
      this.#after('recent', SOON_MS, (signal) => this.#betweenRounds().then(() => rereader.readRecent(signal)))
    if (trash.hasUnsought)
      this.#after('trash', searchMs, (signal) => trash.search(signal).finally(() => trash.trim(signal)))
    this.#watchTrash()
    this.#after('hourly', this.#sweepMs, async (signal) => {
      this.#sweepMs = HOUR_MS
      // Releases before 0.8.0 did not do this when they marked the folder.
      await hideFromGit(this.#folder.at(''))
      await trash.load()
      await trash.noteChanges(signal)
      trash.retry()
      await trash.trim(signal).finally(() => rereader.sweep(signal))
    })
  }

  /** A folder that starts paused has no round that would read its trash. */
  readTrash(): void {
    this.#after('load', 0, () => this.#folder.trash.load())
  }

  /** Ends all chores until the next `plan`. */
  async halt(): Promise<void> {
    for (const timer of this.#waiting.values()) clearTimeout(timer)
    this.#waiting.clear()
    this.#unwatchTrash?.()
    this.#unwatchTrash = undefined
    this.#abort.abort()
    this.#abort = new AbortController()
    await Promise.all(this.#running.values())
  }

  /** A program that sync could not see may still write to a file in the trash. Without a watch, the hourly chore finds that. */
  #watchTrash(): void {
    const { disk, trash } = this.#folder
    const look = (): void => this.#after('written', WRITTEN_MS, (signal) => trash.noteChanges(signal))
    try {
      this.#unwatchTrash ??= disk.watch(this.#folder.own(TRASH_DIRECTORY), (name, contentOnly) => {
        if (contentOnly && name?.endsWith('.path') !== true) look()
      })
    } catch {
      // The next plan tries again.
    }
  }

  #after(name: string, ms: number, chore: (signal: AbortSignal) => Promise<void>): void {
    if (this.#waiting.has(name) || this.#running.has(name)) return
    const { signal } = this.#abort
    const run = async (): Promise<void> => {
      this.#waiting.delete(name)
      // A round meets the same trouble with the disk or the home cell, and reports it.
      const pauseMs = await this.#folder
        .check()
        .then(() => chore(signal))
        .then(
          () => 0,
          () => RETRY_MS,
        )
      this.#running.delete(name)
      if (!signal.aborted) this.plan(pauseMs)
    }
    this.#waiting.set(name, setTimeout(() => this.#running.set(name, run()), ms).unref())
  }
}
