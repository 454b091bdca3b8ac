import type { Folder } from './folder.ts'
import { findCheckouts } from './git-checkouts.ts'
import type { Step, Trees } from './plan.ts'
import type { StoredFile } from './ports.ts'
import type { BaseEntry } from './tree.ts'

const MIN_FILES = 100
const WINDOW_MS = 10 * 60_000
/** The files that `git gc` replaces, after the directory of their repository: loose objects and old packs, and loose refs. */
const GIT_OBJECT = /^(.*\/|)objects\/(?:[0-9a-f]{2}\/[0-9a-f]{38,62}|pack\/[^/]+)$/s
const GIT_REF = /^(.*?\/|)refs\/(?:heads|tags|remotes)\//s
const GIT_PACK = /(?:^|\/)(?:objects\/pack\/[^/]+\.pack|packed-refs)$/
/** Package managers and compilers empty these directories and fill them again. */
const GENERATED = /(?:^|\/)(?:node_modules|__pycache__)\//

interface Loss {
  hash: string
  atMs: number
  stored: StoredFile | undefined
  isErased: boolean
  /** The pack or the `.git` that has the content now. */
  keeper?: string | undefined
}

/** Describes changes that go to another device, and not into a version. */
export interface Replacement {
  /** Returns what the other devices have at the path. */
  before(path: string): BaseEntry | undefined
  /** Returns when that content was written. It is infinite if that is not known, so that no checkout explains its loss. */
  writtenMs(path: string): number
  /** Whether the stored content is out of reach. */
  isAway: boolean
}

/** Notices when much of a folder vanishes or changes, also when that is spread over many small rounds. */
export class MassChange {
  /** The synced content that local changes have replaced lately, by path. */
  readonly #lost = new Map<string, Loss>()
  /** When each pack or `packed-refs` was last written, by path. */
  readonly #packs = new Map<string, number>()
  #filesBefore = 0
  #hasLookedAgain = false

  /**
   * `unsure` asks for another scan, because a scan can see what Git has removed before it sees the pack or the reflog.
   * `undecided` says that only the stored content could show whether a repository holds what was lost.
   */
  async judge(
    steps: Step[],
    folder: Folder,
    signal: AbortSignal,
    replaced?: Replacement,
  ): Promise<'ordinary' | 'unsure' | 'undecided' | 'mass change'> {
    const hasLookedAgain = this.#hasLookedAgain
    this.#hasLookedAgain = false
    this.#note(steps, folder, replaced)
    if (!this.#isOverLimit(this.#lost.size)) return 'ordinary'
    // A file that was only moved has not vanished.
    const kept = new Set(folder.local.entries().map(([, entry]) => (entry.kind === 'file' ? entry.hash : '')))
    for (const [path, { hash, isErased }] of this.#lost) if (isErased && kept.has(hash)) this.#lost.delete(path)
    const open = [...this.#lost].flatMap(([path, { keeper, stored }]) =>
      keeper !== undefined || GENERATED.test(path) ? [] : { path, stored },
    )
    if (!this.#isOverLimit(open.length)) return 'ordinary'
    if (replaced?.isAway) for (const loss of open) loss.stored &&= { ...loss.stored, ref: '' }
    const maxMisses = Math.max(MIN_FILES, this.#filesBefore / 4)
    const { explained, isRunning, hasRepository } = await findCheckouts(folder, open, maxMisses, signal)
    for (const [path, git] of explained) this.#lost.get(path)!.keeper = git
    if (!this.#isOverLimit(open.length - explained.size)) return 'ordinary'
    if (isRunning) return 'unsure'
    if (replaced?.isAway && hasRepository) return 'undecided'
    this.#hasLookedAgain = !hasLookedAgain && (hasRepository || open.some(({ path }) => GIT_OBJECT.test(path)))
    return this.#hasLookedAgain ? 'unsure' : 'mass change'
  }

  #note(steps: Step[], { index: { base }, local, remote, options }: Folder, replaced?: Replacement): void {
    const now = options.now()
    for (const [path, { atMs }] of this.#lost) if (Math.abs(now - atMs) > WINDOW_MS) this.#lost.delete(path)
    for (const [path, atMs] of this.#packs) if (Math.abs(now - atMs) > WINDOW_MS) this.#packs.delete(path)
    this.#filesBefore = Math.max(this.#lost.size === 0 ? 0 : this.#filesBefore, base.files)
    for (const step of steps) {
      if (step.do === 'upload' && GIT_PACK.test(step.path)) this.#packs.set(step.path, now)
      if (step.do !== 'erase' && step.do !== 'upload' && step.do !== 'add directory') continue
      const old = replaced === undefined ? base.get(step.path) : replaced.before(step.path)
      if (old?.kind !== 'file' || (step.do === 'upload' && step.file.hash === old.hash)) continue
      const entry = remote.get(step.path)
      const unstored = replaced && { ...old, ref: '', mtimeMs: replaced.writtenMs(step.path) }
      const stored = entry?.kind === 'file' && (!unstored || entry.hash === old.hash) ? entry : unstored
      this.#lost.set(step.path, { hash: old.hash, atMs: now, stored, isErased: step.do === 'erase' })
    }
    // These files stay noted, because they count after all if their keeper goes too.
    for (const [path, lost] of this.#lost)
      if (lost.keeper === undefined || !local.get(lost.keeper))
        lost.keeper = lost.isErased ? this.#findPack(path, local) : undefined
  }

  forget(): void {
    this.#lost.clear()
  }

  #isOverLimit(lost: number): boolean {
    const excused = this.#lost.size - lost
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
