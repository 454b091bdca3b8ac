import type { Step, Trees } from './plan.ts'

const MIN_FILES = 100
const WINDOW_MS = 10 * 60_000

/** Notices when much of a folder vanishes or changes, also when that is spread over many small rounds. */
export class MassChange {
  /** The synced content that local changes have replaced lately, by path. */
  readonly #lost = new Map<string, { hash: string; atMs: number; isErased: boolean }>()
  #filesBefore = 0

  isSeenIn(steps: Step[], { base, local }: Trees, now: number): boolean {
    for (const [path, { atMs }] of this.#lost) if (Math.abs(now - atMs) > WINDOW_MS) this.#lost.delete(path)
    this.#filesBefore = Math.max(this.#lost.size === 0 ? 0 : this.#filesBefore, base.files)
    for (const step of steps) {
      const old =
        step.do === 'erase' || step.do === 'upload' || step.do === 'add directory' ? base.get(step.path) : undefined
      if (old?.kind !== 'file' || (step.do === 'upload' && step.file.hash === old.hash)) continue
      this.#lost.set(step.path, { hash: old.hash, atMs: now, isErased: step.do === 'erase' })
    }
    if (!this.#isOverLimit()) return false
    // A file that was only moved has not vanished.
    const kept = new Set(local.entries().map(([, entry]) => (entry.kind === 'file' ? entry.hash : '')))
    for (const [path, { hash, isErased }] of this.#lost) if (isErased && kept.has(hash)) this.#lost.delete(path)
    return this.#isOverLimit()
  }

  forget(): void {
    this.#lost.clear()
  }

  #isOverLimit(): boolean {
    return this.#lost.size > MIN_FILES && this.#lost.size > this.#filesBefore / 4
  }
}
