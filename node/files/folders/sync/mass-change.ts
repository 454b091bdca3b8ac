import type { Step, Trees } from './plan.ts'

const MIN_FILES = 100
const WINDOW_MS = 10 * 60_000
/** The files that `git gc` replaces, after the directory of their repository: loose objects and old packs, and loose refs. */
const GIT_OBJECT = /^(.*\/|)objects\/(?:[0-9a-f]{2}\/[0-9a-f]{38,62}|pack\/[^/]+)$/s
const GIT_REF = /^(.*?\/|)refs\/(?:heads|tags|remotes)\//s
const GIT_PACK = /(?:^|\/)(?:objects\/pack\/[^/]+\.pack|packed-refs)$/
/** Package managers and compilers empty these directories and fill them again. */
const GENERATED = /(?:^|\/)(?:node_modules|__pycache__)\//

/** Notices when much of a folder vanishes or changes, also when that is spread over many small rounds. */
export class MassChange {
  /** The synced content that local changes have replaced lately, by path. */
  readonly #lost = new Map<string, { hash: string; atMs: number; isErased: boolean; pack?: string | undefined }>()
  /** When each pack or `packed-refs` was last written, by path. */
  readonly #packs = new Map<string, number>()
  #filesBefore = 0

  isSeenIn(steps: Step[], { base, local }: Trees, now: number): boolean {
    for (const [path, { atMs }] of this.#lost) if (Math.abs(now - atMs) > WINDOW_MS) this.#lost.delete(path)
    for (const [path, atMs] of this.#packs) if (Math.abs(now - atMs) > WINDOW_MS) this.#packs.delete(path)
    this.#filesBefore = Math.max(this.#lost.size === 0 ? 0 : this.#filesBefore, base.files)
    for (const step of steps) {
      if (step.do === 'upload' && GIT_PACK.test(step.path)) this.#packs.set(step.path, now)
      const old =
        step.do === 'erase' || step.do === 'upload' || step.do === 'add directory' ? base.get(step.path) : undefined
      if (old?.kind !== 'file' || (step.do === 'upload' && step.file.hash === old.hash)) continue
      this.#lost.set(step.path, { hash: old.hash, atMs: now, isErased: step.do === 'erase' })
    }
    // Packed files stay noted, because they count after all if their pack goes too.
    for (const [path, lost] of this.#lost)
      if (lost.isErased && (lost.pack === undefined || !local.get(lost.pack))) lost.pack = this.#findPack(path, local)
    if (!this.#isOverLimit()) return false
    // A file that was only moved has not vanished.
    const kept = new Set(local.entries().map(([, entry]) => (entry.kind === 'file' ? entry.hash : '')))
    for (const [path, { hash, isErased }] of this.#lost) if (isErased && kept.has(hash)) this.#lost.delete(path)
    const routine = [...this.#lost].filter(([path, { pack }]) => pack !== undefined || GENERATED.test(path))
    return this.#isOverLimit(routine.length)
  }

  /** A scan during `git gc` can see that objects have gone before it sees their pack. */
  get hasGitObjects(): boolean {
    return this.#lost.keys().some((path) => GIT_OBJECT.test(path))
  }

  forget(): void {
    this.#lost.clear()
  }

  #isOverLimit(excused = 0): boolean {
    const lost = this.#lost.size - excused
    return lost > MIN_FILES && lost > (this.#filesBefore - excused) / 4
  }

  /** Finds the new file into which Git has packed an erased one. */
  #findPack(path: string, local: Trees['local']): string | undefined {
    const [ofObject, ofRef] = [GIT_OBJECT.exec(path)?.[1], GIT_REF.exec(path)?.[1]]
    if ((ofObject ?? ofRef) === undefined) return undefined
    const start = ofObject === undefined ? `${ofRef}packed-refs` : `${ofObject}objects/pack/`
    return this.#packs.keys().find((pack) => pack.startsWith(start) && local.get(pack) !== undefined)
  }
}
