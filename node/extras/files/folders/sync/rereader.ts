import { stampOf } from '../../../../base/storage/stamps.ts'
import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'
import { hashOf, readUnchanged } from './content.ts'
import type { Facts } from './disk.ts'
import type { Folder } from './folder.ts'

/** Linux dates the next write to a mapped page only after it has flushed the page, which takes up to 35 seconds. */
const UNFLUSHED_MS = 40_000
const RECENT_MS = 600_000
/** One pass reads so much, besides the files whose pages may not have been flushed. */
const PASS_FILES = 1000
const PASS_BYTES = 64 * 1024 * 1024
/** A larger file is read again only once, when its pages have been flushed. */
const LARGE_BYTES = 8 * 1024 * 1024
const MAX_RECENT_BYTES = 1024 ** 3
const MAX_RECENT_FILES = 10_000
/** At one sweep an hour, the largest folder is read once in 30 days. */
const MAX_SWEEPS = 720

interface Recent {
  modifiedMs: number
  size: number
  mayBeUnflushed: boolean
  isDone?: boolean
}

/** Finds writes that change no time stamp and wake no watch, such as those through `mmap`, by reading files again. */
export class Rereader {
  readonly #folder: Folder
  readonly #onChanged: (path: string) => void
  /** The file that was read longest ago comes first. */
  readonly #recent = new BoundedMap<string, Recent>(MAX_RECENT_FILES)

  constructor(folder: Folder, onChanged: (path: string) => void) {
    this.#folder = folder
    this.#onChanged = onChanged
  }

  get hasRecentFiles(): boolean {
    return this.#recent.size > 0
  }

  note(path: string, { mtimeMs: modifiedMs, size }: Facts, wasRead: boolean): void {
    const ageMs = Math.abs(this.#folder.options.now() - modifiedMs)
    const known = this.#recent.get(path)
    const isKnown = known !== undefined && (known.isDone !== true || known.modifiedMs === modifiedMs)
    if (ageMs > RECENT_MS || (!wasRead && isKnown)) return
    this.#recent.renew(path, { modifiedMs, size, mayBeUnflushed: wasRead && ageMs < UNFLUSHED_MS })
  }

  async readRecent(signal: AbortSignal): Promise<void> {
    const due: [string, Recent][] = []
    let [files, bytes] = [0, 0]
    for (const [path, file] of Array.from(this.#recent)) {
      const ageMs = Math.abs(this.#folder.options.now() - file.modifiedMs)
      if (ageMs > RECENT_MS) this.#recent.delete(path)
      const isLarge = file.size > LARGE_BYTES
      if (file.isDone === true || (isLarge && ageMs < UNFLUSHED_MS)) continue
      if (!file.mayBeUnflushed) {
        if (files === PASS_FILES || bytes >= PASS_BYTES || file.size > MAX_RECENT_BYTES) continue
        files++
        bytes += file.size
      }
      due.push([path, file])
      file.mayBeUnflushed &&= ageMs < UNFLUSHED_MS
      if (this.#recent.delete(path)) this.#recent.set(path, file)
    }
    for (const [path, file] of due) {
      await this.#read([path], signal)
      file.isDone = file.size > LARGE_BYTES
    }
  }

  /** Reads the next share of all files. The index notes how far it has come. */
  async sweep(signal: AbortSignal): Promise<void> {
    const { index, local } = this.#folder
    if (local.files === 0) return
    const from = index.notes.swept
    const to = from + Math.max(1 / MAX_SWEEPS, Math.min(PASS_FILES / local.files, PASS_BYTES / local.bytes))
    await this.readShare(from, to, signal)
    if (from > 0 || to < 1) await index.save({ swept: to < 1 ? to : 0 })
  }

  /** The hash of a file gives it a place between 0 and 1. */
  readShare(from: number, to: number, signal: AbortSignal): Promise<void> {
    const paths: string[] = []
    for (const [path, entry] of this.#folder.local.entries()) {
      const place = entry.kind === 'file' ? Number.parseInt(entry.hash.slice(0, 8), 16) / 2 ** 32 : -1
      if (from <= place && place < to) paths.push(path)
    }
    return this.#read(paths, signal)
  }

  async #read(paths: string[], signal: AbortSignal): Promise<void> {
    for (const path of paths) {
      // The scan reports a file that cannot be read.
      const hasChanged = await this.#hasChanged(path, signal).catch(() => true)
      signal.throwIfAborted()
      if (hasChanged) this.#onChanged(path)
    }
  }

  async #hasChanged(path: string, signal: AbortSignal): Promise<boolean> {
    const { disk, local } = this.#folder
    const known = local.get(path)
    if (known?.kind !== 'file' || known.isLink) return false
    const facts = await disk.stat(this.#folder.at(path))
    if (facts?.kind !== 'file' || (known.stamp !== '' && known.stamp !== stampOf(facts))) return true
    return (await hashOf(readUnchanged(disk, this.#folder.at(path), facts, signal))) !== known.hash
  }
}
