import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Extras } from '../runner/extras.ts'
import { extraOf } from '../runner/only-extras.ts'
import { folderOf, isDocument, isTest, Mentions, TIERS } from './mentions.ts'
import type { Part, Suite } from './suites.ts'
import type { Tree } from './tree.ts'

/** Every test may load these, also without naming them. */
const SHARED = new Set(['test/helpers', 'test/fixtures', 'test/tools'])
/** The release check only starts the suites. */
const OWN = /^test\/tools\/(?:release\/|check-release\.ts$)/

/** Computes the keys under which passes are kept. A key is the hash of everything that its part of a suite reads. */
export class Inputs {
  readonly #root: string
  readonly #tree: Tree
  readonly #mentions: Mentions
  readonly #extras: Extras
  readonly #alwaysLoaded: Set<string>
  readonly #hashes = new Map<string, string>()

  constructor(root: string, tree: Tree) {
    this.#root = root
    this.#tree = tree
    this.#mentions = new Mentions(root, tree.keys())
    this.#extras = new Extras(root, [...tree.keys()])
    this.#alwaysLoaded = new Set(this.#extras.listAlwaysLoaded())
  }

  keyOf(suite: Suite, part: Part): string {
    const reached = this.#mentions.reach(part.files)
    const named = [...reached].filter((path) => isDocument(path) || part.only === undefined || isTest(path))
    const wide = part.only === undefined ? this.#hashProgram(suite, part, reached) : this.#hashOnly(part.only)
    return hash('sha256', [suite.command, ...wide, ...named.sort().map((path) => this.#line(path))].join('\n'))
  }

  /** Any file of the core or of a needed extra can change what a node does, and so can the support of any folder of tests that is used. */
  #hashProgram({ readsAllTests, tracksExtras }: Suite, part: Part, reached: Set<string>): string[] {
    if (readsAllTests || reached.has(TIERS)) return [this.#hashWhere('all', (path) => !isDocument(path))]
    const used = [...reached].filter((path) => path.startsWith('test/')).map(folderOf)
    const isSupport = (path: string): boolean => !isDocument(path) && !isTest(path) && !OWN.test(path)
    const isProgram = (path: string): boolean => !isDocument(path) && !path.startsWith('test/')
    const extras = tracksExtras ? this.#extras.neededBy(part.files) : this.#extras.all
    return [
      this.#hashWhere('core', (path) => isProgram(path) && (!extraOf(path) || this.#alwaysLoaded.has(path))),
      ...extras.map((extra) => this.#hashWhere(extra, (path) => extraOf(path) === extra && isProgram(path))),
      ...[...new Set([...SHARED, ...used])]
        .sort()
        .map((folder) => this.#hashWhere(folder, (path) => folderOf(path) === folder && isSupport(path))),
    ]
  }

  /** A candidate is a version, so a new version repeats everything. */
  #hashOnly(places: string[]): string[] {
    const { version } = JSON.parse(readFileSync(join(this.#root, 'package.json'), 'utf8'))
    const isInside = (path: string): boolean => places.some((place) => `${path}/`.startsWith(`${place}/`))
    const hashed = this.#hashWhere(`only ${places}`, (path) => isInside(path) && !isDocument(path) && !isTest(path))
    return [version, this.#line('package-lock.json'), hashed]
  }

  #hashWhere(name: string, isInput: (path: string) => boolean): string {
    if (!this.#hashes.has(name)) {
      const lines = [...this.#tree.keys()].filter(isInput).map((path) => this.#line(path))
      this.#hashes.set(name, hash('sha256', lines.join('\n')))
    }
    return this.#hashes.get(name)!
  }

  #line(path: string): string {
    return `${path} ${this.#tree.get(path)}`
  }
}
