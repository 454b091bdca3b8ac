import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

/** Glyphs and fixtures are Markdown too, but the program reads them. */
export function isDocument(path: string): boolean {
  return path.startsWith('docs/') || (path.endsWith('.md') && !/^(?:bootstrap\/glyphs|test\/fixtures)\//.test(path))
}

/** @returns whether the file is a test, or a story that is dealt out as one */
export const isTest = (path: string): boolean => /\.test\.ts$|^test\/world\/(?:stories|slow|mutants)\//.test(path)

export const folderOf = (path: string): string => path.split('/', 2).join('/')

/** A test that leads to the table of tiers can read or run every other test. */
export const TIERS = 'test/tools/tiers.ts'

/** These folders load some of their files by listing them, so whoever uses one of their files uses them all. */
const LISTING = ['test/verbs/', 'test/simulation/world/', 'test/proofs/']
const COMMENT = /^\s*(?:\/\/|\/?\*).*$/gm
/** A string that may be a path or a pattern. It is found also inside another string, such as a script for the shell. */
const PATH = /(?<=['"`])(?:[\w./*,{}-]|\$\{[^}\n]*\})+(?=['"`])/g

/**
 * Finds what a test reads, by the paths that its source names. That includes the imports, and the paths that the imported
 * files of `test/` name in turn. A name that only looks like a path costs a needless run, and never a wrong pass.
 */
export class Mentions {
  readonly #root: string
  readonly #paths: Set<string>
  readonly #documents: string[]
  readonly #direct = new Map<string, string[]>()

  constructor(root: string, paths: Iterable<string>) {
    this.#root = root
    this.#paths = new Set(paths)
    this.#documents = [...this.#paths].filter(isDocument)
  }

  /** @returns the files themselves, and the documents and the files of `test/` that they lead to */
  reach(files: string[]): Set<string> {
    const reached = new Set(files)
    const listed = new Set<string>()
    for (const file of reached) {
      if (!/^test\/.*\.(?:ts|c?js)$/.test(file)) continue
      if (!this.#direct.has(file)) this.#direct.set(file, this.#read(file))
      for (const path of this.#direct.get(file)!) reached.add(path)
      const folder = LISTING.find((one) => file.startsWith(one))
      if (folder === undefined || listed.has(folder)) continue
      listed.add(folder)
      for (const path of this.#paths) if (path.startsWith(folder) && !isDocument(path)) reached.add(path)
    }
    return reached
  }

  #read(file: string): string[] {
    if (!existsSync(join(this.#root, file))) return []
    const source = readFileSync(join(this.#root, file), 'utf8').replace(COMMENT, '')
    if (/ROOT, 'docs'/.test(source)) return [...this.#documents, ...this.#resolveAll(file, source)]
    return this.#resolveAll(file, source)
  }

  #resolveAll(file: string, source: string): string[] {
    return [...new Set(source.match(PATH))].flatMap((text) => {
      const name = text.replace(/^\$\{[^}]*\}\//, '').replaceAll(/\$\{[^}]*\}/g, '*')
      if (!/[./]/.test(name)) return []
      const tests = /\btest\b.*\*\*/.test(name) ? [TIERS] : []
      // Only the test of the manual has such patterns, and it also checks that the pictures exist.
      if (/\*\*.*\.md$/.test(name)) return [...tests, ...this.#documents]
      const places = [posix.normalize(name), posix.join(posix.dirname(file), name)]
      const files = places.filter((path) => this.#paths.has(path) && (isDocument(path) || path.startsWith('test/')))
      return [...tests, ...files, ...places.flatMap((place) => this.#matchDocuments(place))]
    })
  }

  /** @param place - a folder or a pattern below `docs/`, or the bare name of a page */
  #matchDocuments(place: string): string[] {
    if (/^[a-z-]+\.md$/.test(place)) return this.#documents.filter((path) => path.endsWith(`/${place}`))
    if (!place.startsWith('docs/') || place === 'docs/') return []
    const folder = place.replace(/\/?$/, '/')
    return this.#documents.filter((path) => path.startsWith(folder) || posix.matchesGlob(path, place))
  }
}
