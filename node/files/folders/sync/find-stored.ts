import type { VersionStore } from './ports.ts'

export interface Sought {
  path: string
  hash: string
}

/** Yields the files that some version of the history has, at their path and with their hash. */
export async function* findStored<File extends Sought>(
  store: VersionStore,
  files: File[],
  likely: string[],
  signal: AbortSignal,
): AsyncGenerator<File> {
  const left = new Set(files)
  /** Neighbouring versions share most of their directories. */
  const lastListed = new Map<string, string>()
  let failure: unknown

  async function* inDirectory(ref: string, prefix: string, sought: File[]): AsyncGenerator<File> {
    if (lastListed.get(prefix) === ref) return
    lastListed.set(prefix, ref)
    const byName = Map.groupBy(sought, ({ path }) => path.slice(prefix.length).split('/')[0])
    for (const [name, entry] of await store.list(ref, signal)) {
      const below = byName.get(name)
      if (below === undefined) continue
      if (entry.kind === 'directory') yield* inDirectory(entry.ref, `${prefix}${name}/`, below)
      else yield* below.filter((file) => file.hash === entry.hash && left.delete(file))
    }
  }

  for (const wantsLikely of [true, false]) {
    if (left.size === 0) return
    let count = wantsLikely ? likely.length : Infinity
    for await (const id of count === 0 ? [] : store.history(signal)) {
      if (likely.includes(id) !== wantsLikely) continue
      try {
        const root = await store.rootOf(id, signal)
        if (root !== undefined) yield* inDirectory(root, '', [...left])
      } catch (error) {
        signal.throwIfAborted()
        failure = error
      }
      if (left.size === 0 || --count === 0) break
    }
  }
  if (left.size > 0 && failure !== undefined) throw failure
}
