/** Decides what a folder must hold. It knows only what people did to their files, and uses no code of the product. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The content of each file, by its path. Every content is written once, and is named by its hash. */
export type Files = Map<string, string>

export const CONFLICT = /\.conflict-[^./]+/

export const contentOf = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex').slice(0, 12)

export function pathsIn(root: string, below = ''): string[] {
  return readdirSync(join(root, below), { withFileTypes: true })
    .filter((entry) => entry.name !== '.kairos-folder' && !entry.isSymbolicLink())
    .flatMap((entry) => (entry.isDirectory() ? pathsIn(root, join(below, entry.name)) : join(below, entry.name)))
    .sort()
}

export const filesIn = (root: string): Files =>
  new Map(pathsIn(root).map((path) => [path, contentOf(readFileSync(join(root, path)))]))

interface Placement {
  device: string
  path: string
  content: string
}

const overlap = (a: string, b: string): boolean => `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`)

/** Judges one round, which begins and ends with the same files on every device. */
export class Oracle {
  /** After a rollback, or on a device without its index, old files may return and become conflict copies. */
  mayRepeatThePast = false
  mayUndoDeletions = false
  hasLostHistory = false
  /** Blocks have rotted, so the earlier versions of this round may lack files. */
  hasDamage = false
  /** A killed device may not know what it had just received, and must then keep both that and what was done to it. */
  readonly killed = new Set<string>()
  /** These devices joined in this round, and may write before they have received its first files. */
  readonly newcomers = new Set<string>()
  readonly #discardedPaths = new Set<string>()
  readonly #before: Files
  readonly #written: Set<string>
  readonly #placements: Placement[] = []
  readonly #replaced = new Map<string, string | undefined>()
  readonly #givenUp = new Map<string, string>()
  /** The content that `folder settle` put at each path. */
  readonly #settled = new Map<string, string>()

  /** @param written - every content of the earlier rounds */
  constructor(before: Files = new Map(), written = new Set<string>()) {
    this.#before = before
    this.#written = written
  }

  next(files: Files): Oracle {
    return new Oracle(files, this.#written)
  }

  wrote(placement: Placement, replaced: string | undefined): void {
    this.#written.add(placement.content)
    this.#placements.push(placement)
    this.#replaced.set(placement.content, replaced)
    if (replaced !== undefined) this.deleted(replaced, placement.device)
  }

  moved(placement: Placement): void {
    this.#placements.push(placement)
  }

  deleted(content: string, device: string): void {
    this.#givenUp.set(content, device)
  }

  /** `folder settle` syncs first, so the test cannot see which content it replaces. It may also fail. */
  settled(copy: Placement, keep: string): void {
    const original = copy.path.replace(CONFLICT, '')
    this.moved(keep === 'copy' ? { ...copy, path: original } : copy)
    this.#discardedPaths.add(keep === 'copy' ? original : copy.path)
    if (keep === 'original') this.deleted(copy.content, copy.device)
    if (keep === 'copy') this.#settled.set(original, copy.content)
  }

  mayBeUnstored(path: string): boolean {
    return this.hasLostHistory || this.#discardedPaths.has(path)
  }

  /** Every version of a round has the files that the round began with, unless somebody gave them up. */
  faultsOfVersion(files: Files): string[] {
    return [...this.#missing([...this.#before], files, 'a stored version lacks'), ...this.#foreign(files)]
  }

  faultsAtEnd(files: Files): string[] {
    const faults = [...this.#missing(this.#all(), files, 'the folder lost'), ...this.#foreign(files)]
    if (this.mayRepeatThePast) return faults
    const earlierCopies = new Set([...this.#before].flatMap(([path, content]) => (CONFLICT.test(path) ? content : [])))
    for (const [path, content] of files) {
      if (this.#isContested(content)) continue
      if (CONFLICT.test(path) && !earlierCopies.has(content)) faults.push(`no conflict explains ${path} (${content})`)
      else if (!this.mayUndoDeletions && this.#mustBeGone(content))
        faults.push(`the deleted file ${path} (${content}) is back`)
    }
    return faults
  }

  #all(): [path: string, content: string][] {
    return [...this.#before, ...this.#placements.map(({ path, content }): [string, string] => [path, content])]
  }

  #missing(wanted: [string, string][], files: Files, words: string): string[] {
    const settled = this.#all().flatMap(([path, content]) =>
      (this.#settled.get(path) ?? content) === content ? [] : content,
    )
    const explained = new Set([...files.values(), ...this.#givenUp.keys(), ...settled])
    return wanted.flatMap(([path, content]) => (explained.has(content) ? [] : `${words} ${path} (${content})`))
  }

  #foreign(files: Files): string[] {
    return [...files].flatMap(([path, content]) => (this.#written.has(content) ? [] : `nobody wrote ${path}`))
  }

  /** A move beats a deletion elsewhere, and two moves make two files, so only a content with one path must go. */
  #mustBeGone(content: string): boolean {
    const places = this.#all().filter(([, other]) => other === content).length
    const by = this.#givenUp.get(content)
    if (by !== undefined && this.killed.has(by) && this.#replaced.has(content)) return false
    return places === 0 || (places === 1 && by !== undefined)
  }

  /** Two devices put something at one path, and neither had seen what the other put there. */
  #isContested(content: string): boolean {
    const isRival = (own: Placement, other: Placement): boolean =>
      own.device !== other.device &&
      overlap(own.path, other.path) &&
      (this.killed.has(own.device) || !this.#follows(own.content, other.content)) &&
      !this.#follows(other.content, own.content)
    const contests = (all: Placement[]): boolean =>
      all.some((own) => own.content === content && all.some((one) => isRival(own, one)))
    const first = Array.from(this.#before, ([path, held]) => ({ device: '', path, content: held }))
    const ofNewcomers = this.#placements.filter(({ device }) => this.newcomers.has(device))
    return contests(this.#placements) || contests([...first, ...ofNewcomers])
  }

  #follows(later: string | undefined, earlier: string): boolean {
    return later !== undefined && (later === earlier || this.#follows(this.#replaced.get(later), earlier))
  }
}
