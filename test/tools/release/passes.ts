import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { readLines } from '../runner/counts.ts'

/** The key of each part of a suite, by the part's name. */
export type Keys = Record<string, string>

export interface LastRun {
  commit: string
  /** The keys of the parts that it had to run. */
  keys: Keys
  /** These two are absent if it was interrupted. */
  hasPassed?: boolean
  minutes?: number
}

/** Keeps the passes of one suite on the disk, so that a run can resume after a failure, an interruption or a fix. */
export class Passes {
  /** The list of the test runner, which skips the files in it and adds each file that passes. */
  readonly list: string
  readonly #file: string
  readonly #kept: { passed: Keys; last?: LastRun }

  constructor(folder: string, suite: string) {
    mkdirSync(folder, { recursive: true })
    this.list = resolve(folder, `${suite}.passed`)
    this.#file = join(folder, `${suite}.json`)
    this.#kept = existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, 'utf8')) : { passed: {} }
  }

  get last(): LastRun | undefined {
    return this.#kept.last
  }

  /** @returns the names of the parts that have not passed with these keys */
  listOpen(keys: Keys): string[] {
    return Object.keys(keys).filter((name) => this.#kept.passed[name] !== keys[name])
  }

  /** Starts a run of the named parts. Their earlier passes no longer count, because this run may fail. */
  begin(commit: string, keys: Keys, names: string[]): void {
    for (const name of names) delete this.#kept.passed[name]
    const skipped = Object.keys(keys).filter((name) => !names.includes(name))
    writeFileSync(this.list, skipped.map((name) => `${name}\n`).join(''))
    this.#kept.last = { commit, keys: Object.fromEntries(names.map((name) => [name, keys[name]!])) }
    this.#save()
  }

  /**
   * Keeps the passes of the last run, unless that is done.
   *
   * @param keys - the present keys. A part whose inputs have changed since the run began may have seen either version.
   * @param ended - absent if the run was interrupted
   */
  collect(keys: Keys, ended?: Required<Pick<LastRun, 'hasPassed' | 'minutes'>>): void {
    const { last, passed } = this.#kept
    if (last === undefined || (ended === undefined && !existsSync(this.list))) return
    const [names, listed] = [Object.keys(last.keys), new Set(readLines(this.list))]
    // A run that failed although all its files passed has failed outside them, and must not look complete.
    const proven = names.every((name) => listed.has(name)) ? [] : names.filter((name) => listed.has(name))
    for (const name of ended?.hasPassed ? names : proven) if (keys[name] === last.keys[name]) passed[name] = keys[name]!
    Object.assign(last, ended)
    this.#save()
    rmSync(this.list, { force: true })
  }

  #save(): void {
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#kept, null, 2))
    renameSync(`${this.#file}.new`, this.#file)
  }
}
