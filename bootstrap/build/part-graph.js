// A part of the commands' bundle runs when one of its names is first used. So a verb does not pay for what its modules
// import only for the node. A part that may do more than declare names runs before the parts that import it, as a module would.
import { readFileSync } from 'node:fs'
import { basename, join, sep } from 'node:path'

/** A line that begins a statement at the top level of a formatted source, and is no declaration. */
const STATEMENT = /^(?!(import|export|const|let|class|abstract|declare|type|interface|(async )?function)\b)[\w;(]/m
/** The modules that the plugins make up, which only declare names. */
const MADE_UP = /^(entry|lazy|package|required|unused):/

export class PartGraph {
  #inputs
  #times
  #files = new Map()
  #partOf = new Map()
  #withEffects = new Set()

  /**
   * @param metafile - esbuild's
   * @param times - the last changes of the sources and of the build's tools
   */
  constructor({ inputs, outputs }, root, times) {
    this.#inputs = inputs
    this.#times = new Map(Object.entries(times).map(([file, time]) => [file.replaceAll(sep, '/'), time]))
    const hasEffects = (file) =>
      !MADE_UP.test(file) && (file.includes('node_modules') || STATEMENT.test(readFileSync(join(root, file), 'utf8')))
    for (const [path, output] of Object.entries(outputs)) {
      const [part, files] = [basename(path), Object.keys(output.inputs)]
      this.#files.set(part, output.entryPoint === undefined ? files : [...files, output.entryPoint])
      for (const file of files) this.#partOf.set(file, part)
      if (files.some(hasEffects)) this.#withEffects.add(part)
    }
  }

  /** @param code - of the part. It may use a name from a file that it imports only through another. */
  loadedBefore(part, code) {
    const imported = this.#files.get(part).flatMap((file) => this.#importsOf(file))
    const others = [...imported.map((file) => this.#partOf.get(file)), ...(code.match(/\bchunk-\w{8}\.js/g) ?? [])]
    return [...new Set(others)].filter((other) => other !== part && this.#withEffects.has(other))
  }

  /**
   * A part depends on what its files import too, because esbuild copies constants. A file that is in no part, such as a
   * tool of the build, counts for `main.js`, which every command loads.
   *
   * @returns the last changes of the files that the part was made of
   */
  sourcesOf(part) {
    const withImports = (file) => [file, ...this.#importsOf(file)]
    const near = this.#files.get(part).flatMap(withImports)
    const files = near.flatMap((file) => (basename(file) === 'index.ts' ? withImports(file) : [file]))
    if (part === 'main.js') files.push(...[...this.#times.keys()].filter((file) => !this.#partOf.has(file)))
    return Object.fromEntries(
      files.filter((file) => this.#times.has(file)).map((file) => [file, this.#times.get(file)]),
    )
  }

  #importsOf(file) {
    const imports = this.#inputs[file]?.imports ?? []
    return imports.filter(({ kind }) => kind === 'import-statement').map(({ path }) => path)
  }
}
