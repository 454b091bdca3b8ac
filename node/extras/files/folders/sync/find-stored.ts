import type { CopyState, Located, VersionStore } from './ports.ts'

const CHECKED_AT_ONCE = 64

export interface WantedFile {
  path: string
  hash: string
  /** The search sets this if a version lists the file, but its copy did not pass the check. */
  fault?: Exclude<CopyState, 'readable'>
}

/** Yields the files that some version of the history has, at their path and with their hash, in a copy that can be read. */
export async function* findStored<File extends WantedFile>(
  store: VersionStore,
  files: File[],
  likely: string[],
  signal: AbortSignal,
): AsyncGenerator<File> {
  const left = new Set(files)
  /** Neighbouring versions share most of their directories. */
  const lastListed = new Map<string, string>()
  let failure: unknown

  async function* listed(directories: string[], prefix: string, sought: File[]): AsyncGenerator<[File, Located]> {
    const ref = directories.at(-1)!
    if (lastListed.get(prefix) === ref) return
    lastListed.set(prefix, ref)
    const byName = Map.groupBy(sought, ({ path }) => path.slice(prefix.length).split('/')[0]!)
    for (const [name, entry] of await store.list(ref, signal, [...byName.keys()])) {
      const below = byName.get(name)
      if (below === undefined) continue
      if (entry.kind === 'directory') yield* listed([...directories, entry.ref], `${prefix}${name}/`, below)
      else for (const file of below) if (file.hash === entry.hash) yield [file, { directories, file: entry }]
    }
  }

  async function* inVersion(id: string): AsyncGenerator<File> {
    const { root } = await store.version(id, signal)
    const found: Array<[File, Located]> = []
    if (root !== undefined) for await (const one of listed([root], '', [...left])) found.push(one)
    while (found.length > 0) {
      const some = found.splice(0, CHECKED_AT_ONCE)
      const places = some.map(([, located]) => located)
      for (const [at, state] of (await store.copies.check(id, places, signal)).entries()) {
        const [file] = some[at]!
        if (state !== 'readable') file.fault = file.fault === 'unreadable' ? file.fault : state
        else if (left.delete(file)) yield file
      }
    }
  }

  for (const wantsLikely of [true, false]) {
    if (left.size === 0) return
    let count = wantsLikely ? likely.length : Infinity
    for await (const id of count === 0 ? [] : store.history(signal)) {
      if (likely.includes(id) !== wantsLikely) continue
      try {
        yield* inVersion(id)
      } catch (error) {
        signal.throwIfAborted()
        failure = error
      }
      if (left.size === 0 || --count === 0) break
    }
  }
  if (left.size > 0 && failure !== undefined) throw failure
}
