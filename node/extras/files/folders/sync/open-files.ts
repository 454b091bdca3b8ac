/** Keeps sync away from files that a program is writing, because its later writes would go to the trash. */
import type { Folder } from './folder.ts'
import type { LocalStep } from './plan.ts'
import { nameOf, same } from './tree.ts'

export const SQLITE_HEADER = 'SQLite format 3\0'
/** SQLite keeps these beside a database. They are valid only together with it. */
const COMPANIONS = ['-wal', '-journal', '-shm']
/** The answer of the system is used for this long, or for ten times as long as it took. */
const FRESH_MS = 500

export const stemOf = (path: string): string => path.replace(/(?<=[^/])-(wal|journal|shm)$/, '')
const groupOf = (path: string): string[] => ['', ...COMPANIONS].map((ending) => stemOf(path) + ending)

export class OpenFiles {
  readonly #folder: Folder
  /** The files whose replacement has waited for a program. */
  readonly #waited = new Set<string>()
  #watched: string[] = []
  #asked: { writers: Promise<Map<string, string>>; staleMs: number } | undefined
  /** The databases for which a journal arrives. */
  #gettingJournal = new Set<string>()

  constructor(folder: Folder) {
    this.#folder = folder
  }

  /** Begins a plan. @returns the paths that must be neither received nor sent now, each with the reason */
  async among(steps: readonly LocalStep[]): Promise<Map<string, string>> {
    const { local } = this.#folder
    const isFile = (path: string): boolean => local.get(path)?.kind === 'file'
    const touching = steps.filter(({ path }) => groupOf(path).some(isFile))
    const stems = new Set(touching.map(({ path }) => stemOf(path)))
    this.#watched = [...stems].flatMap(groupOf).filter(isFile)
    this.#asked = undefined
    this.#gettingJournal = new Set(
      touching.flatMap((step) => (step.do === 'download' && stemOf(step.path) !== step.path ? stemOf(step.path) : [])),
    )
    for (const path of this.#waited) if (!stems.has(path)) this.#waited.delete(path)
    const [held, planned] = [new Map<string, string>(), new Set(touching.map(({ path }) => path))]
    for (const stem of stems) {
      const reason = (await this.#reasonFor(stem)) ?? (await this.#unfinished(stem, planned))
      if (reason === undefined) continue
      for (const path of groupOf(stem)) if (isFile(path) || planned.has(path)) held.set(path, reason)
    }
    return held
  }

  /** A program may have opened the file during a long transfer. @throws if the file must stay */
  async check(path: string): Promise<void> {
    const reason = await this.#reasonFor(stemOf(path))
    if (reason !== undefined) throw new Error(reason)
  }

  /** The program will open the file by its name again, and must then find what it wrote. */
  keepsName(path: string): boolean {
    return this.#waited.has(path) && !this.#gettingJournal.has(path)
  }

  async #reasonFor(stem: string): Promise<string | undefined> {
    const writers = await this.#writers()
    const open = groupOf(stem).find((path) => writers.has(this.#folder.at(path)))
    if (open === undefined) return undefined
    this.#waited.add(stem)
    const program = writers.get(this.#folder.at(open))!
    return `${program} has ${nameOf(open)} open for writing, so sync leaves it alone until it is closed`
  }

  /** A program that was killed leaves its last transactions in the journal, which fits no other copy of the database. */
  async #unfinished(stem: string, planned: ReadonlySet<string>): Promise<string | undefined> {
    const { disk, local, index } = this.#folder
    const journal = [`${stem}-wal`, `${stem}-journal`].find((path) => {
      const file = local.get(path)
      return file?.kind === 'file' && file.size > 0 && !same(file, index.base.get(path))
    })
    const isReplaced = planned.has(stem) && local.get(stem)?.kind === 'file' && index.base.get(stem) !== undefined
    if (journal === undefined || !isReplaced || planned.has(journal)) return undefined
    const header = await disk.slice(this.#folder.at(stem), 0, SQLITE_HEADER.length).catch(() => [])
    if (Buffer.from(header).toString() !== SQLITE_HEADER) return undefined
    this.#waited.add(stem)
    return `${nameOf(journal)} has changes that are not in the database yet, so the change from another device waits; open and close the database once`
  }

  #writers(): Promise<Map<string, string>> {
    if (this.#asked !== undefined && performance.now() < this.#asked.staleMs) return this.#asked.writers
    const begunMs = performance.now()
    const places = this.#watched.map((path) => this.#folder.at(path))
    const asked = { writers: this.#folder.disk.writers?.(places) ?? Promise.resolve(new Map()), staleMs: Infinity }
    const age = (): number => (asked.staleMs = begunMs + Math.max(FRESH_MS, 10 * (performance.now() - begunMs)))
    asked.writers.then(age, age)
    return (this.#asked = asked).writers
  }
}
