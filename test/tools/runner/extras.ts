import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { Mentions } from '../release/mentions.ts'
import { extraOf } from './only-extras.ts'

const TABLE = 'node/features.ts'
/** A test that imports one of these tables, or opens what a release has stored, is about the whole program. */
const READS_ALL = /^import \{[^}]*\b(?:FEATURES|ERRORS|ROUTES|VERBS|createWholeProgram|storeOf)\b/m
const IMPORTS_TABLE = /^import '[./]*node\/features\.ts'/m
const IMPORT = /^(?:import|export) (?!type )(?:[^'=]* from )?'(\.[^']+)'/gm
const LAZY_IMPORT = /\bimport\('(\.[^']+)'\)/g
/** The parts of a declaration that a node loads although nobody uses the feature. */
const EAGER_IMPORT = /\b(?:commands|config|early|launcher|rescue): \(\) => import\('(\.[^']+)'\)/g
/** A node starts these without being asked: it watches for alerts, and keeps the history of its signal. */
const UNASKED = ['ops/watch', 'sensing/rollups']
/** The ways in which a test or a page names a verb or a route: as an argument, in a command line, a right or a path. */
const CALLED = [
  /(?<!\b(?:on|once|off|emit|path)\(|\bjoin\([^()]*)'([a-z-]+)'(?=[\])]|,\s+(?:['`]|\.{3}))/g,
  /(?:['"`]|\bkairos |\bmember |\bquery )([a-z-]+)(?=[ /]|\.[a-z]+')/g,
  /(?:\bkairos |\bmember |\bquery |\/api\/v1\/)([a-z-]+)/g,
]
/** The ways in which it names a section of the configuration: in a key, in an object or YAML, or in a variable. */
const CONFIGURED = [
  /(?:['"`]|config set )([a-z-]+)\.[a-z]/g,
  /(?:\b|\\n)([a-z-]+)'?:(?: \{|\\n|$)/gm,
  /\bKAIROS_([A-Z]+)_/g,
]
/** What the sentences of stories call the things of these extras. */
const IN_STORIES = new Map(Object.entries({ key: 'kv', replaced: 'replace', reading: 'readings' }))

/** Tells from the sources which extras a test needs. An extra is named by its folder, such as `state/kv`. */
export class Extras {
  readonly all: string[]
  readonly #root: string
  readonly #files: Map<string | undefined, string[]>
  readonly #mentions: Mentions
  readonly #sources = new Map<string, string>()
  readonly #found = new Map<string, string[]>()
  /** The extras by their routes, and by the verbs that they have or add to. */
  readonly #words = new Map<string, string[]>()
  /** The extras by the names of their features. */
  readonly #features = new Map<string, string>()
  readonly #sections = new Map<string, string>()

  /** @param paths - the files of the checkout */
  constructor(root: string, paths: string[]) {
    this.#root = root
    this.#files = Map.groupBy(paths, extraOf)
    this.#mentions = new Mentions(root, paths)
    this.all = [...this.#files.keys()].filter((extra) => extra !== undefined)
    for (const path of paths) if (extraOf(path) !== undefined && path.endsWith('/feature.ts')) this.#declare(path)
  }

  /** @returns the extras that these tests, stories or scripts import or name, and those that the extras need in turn */
  neededBy(files: string[]): string[] {
    const stories = files.filter((file) => file.endsWith('.story'))
    // The world has the actions of all features, and a story takes only some of them.
    if (stories.length > 0) return this.#withNeeds(stories.flatMap((story) => this.#namedInStory(story)))
    return this.#withNeeds([...this.#mentions.reach(files)].flatMap((file) => this.#usedBy(file)))
  }

  /** Lists the files of extras that any node of the whole program may run, whatever it is asked to do. */
  listAlwaysLoaded(): string[] {
    const loaded = new Set([TABLE, ...UNASKED.flatMap((extra) => this.#files.get(extra) ?? [])])
    for (const file of loaded) {
      const patterns = file.endsWith('/feature.ts') ? [IMPORT, EAGER_IMPORT] : [IMPORT]
      for (const path of this.#importsOf(file, patterns)) if (extraOf(path) !== undefined) loaded.add(path)
    }
    return [...loaded].filter((path) => path !== TABLE)
  }

  #declare(path: string): void {
    const [source, extra] = [this.#read(path), extraOf(path)!]
    const names = capture(source, /^ {2}name: '([\w-]+)'/gm)
    const [verbs, parents] = ['verbs', 'subcommands'].map((key) =>
      capture(source, new RegExp(`^ {2}${key}: (\\{[^}]*\\})`, 'gm')).flatMap((table) =>
        capture(table, /([\w-]+)'?: \(\)/g),
      ),
    )
    // Most tests call `member`, and the extras that add to it give their subcommands their own names.
    const extended = parents!.flatMap((verb) => (verb === 'member' ? names : [verb]))
    if (/^ {2}config: /m.test(source)) for (const name of names) this.#sections.set(name, extra)
    for (const name of names) this.#features.set(name, extra)
    const routes = this.#files.get(extra)!.filter((file) => /\/(?:feature|routes)\.ts$/.test(file))
    const paths = routes.flatMap((file) => capture(this.#read(file), /(?:path: |\[|, )'\/api\/v1\/([a-z-]+)/g))
    for (const word of new Set([...verbs!, ...extended, ...paths]))
      this.#words.set(word, [...(this.#words.get(word) ?? []), extra])
  }

  #withNeeds(extras: string[]): string[] {
    const needed = new Set(extras)
    for (const extra of needed) for (const other of this.#needsOf(extra)) needed.add(other)
    return [...needed].sort()
  }

  #needsOf(extra: string): string[] {
    return this.#cached(extra, () =>
      this.#files.get(extra)!.flatMap((file) => {
        const lists = file.endsWith('/feature.ts') ? capture(this.#read(file), /^ {2}needs: (.*)/gm) : []
        const declared = lists.flatMap((list) => capture(list, /'([\w-]+)'/g))
        return [...declared.flatMap((name) => this.#features.get(name) ?? []), ...this.#importedBy(file)]
      }),
    )
  }

  #usedBy(file: string): string[] {
    return this.#cached(file, () => {
      if (/^test\/(?:fixtures|simulation\/system)\//.test(file)) return []
      const source = this.#read(file)
      if (READS_ALL.test(source) || (file.endsWith('.test.ts') && IMPORTS_TABLE.test(source))) return this.all
      const code = source.replaceAll(/^(?:import |\} from |\s*(?:\/\/|\/?\*)).*/gm, '')
      const find = (patterns: RegExp[]): string[] => patterns.flatMap((pattern) => capture(code, pattern))
      const titled = /\/extras\/(.*)\.test\.ts$/.exec(file)?.[1]!.split(/[/-]/) ?? []
      return [
        ...[...find(CALLED), ...titled].flatMap((word) => this.#words.get(word) ?? []),
        ...find(CONFIGURED).flatMap((name) => this.#sections.get(name.toLowerCase()) ?? []),
        ...titled.flatMap((name) => this.#features.get(name) ?? []),
        ...capture(code, /node\/extras\/(\w+\/[\w-]+)\//g).filter((extra) => this.#files.has(extra)),
        ...this.#importedBy(file),
      ]
    })
  }

  #namedInStory(story: string): string[] {
    const words = this.#read(story).match(/[a-z]+/g) ?? []
    return words
      .flatMap((word) => [word, word.replace(/s$/, '')])
      .flatMap((word) => this.#words.get(IN_STORIES.get(word) ?? word) ?? this.#features.get(word) ?? [])
  }

  /** The library's entry points import extras too, so the search passes through them. */
  #importedBy(file: string): string[] {
    const reached = new Set(this.#importsOf(file, [IMPORT, LAZY_IMPORT]))
    for (const path of reached)
      if (/^(?:bootstrap\/|node\/(?:app\/library\/|(?:index|embed|bring-up)\.ts))/.test(path))
        for (const next of this.#importsOf(path, [IMPORT, LAZY_IMPORT])) reached.add(next)
    return [...reached].flatMap((path) => extraOf(path) ?? [])
  }

  #importsOf(file: string, patterns: RegExp[]): string[] {
    if (!/\.[jt]s$/.test(file)) return []
    return patterns.flatMap((pattern) => capture(this.#read(file), pattern)).map((to) => posix.join(file, '..', to))
  }

  #cached(key: string, find: () => string[]): string[] {
    return this.#found.getOrInsertComputed(key, () => [...new Set(find())])
  }

  #read(file: string): string {
    return this.#sources.getOrInsertComputed(file, () =>
      existsSync(join(this.#root, file)) ? readFileSync(join(this.#root, file), 'utf8') : '',
    )
  }
}

function capture(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, found]) => found!)
}
