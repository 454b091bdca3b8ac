/** A version does not say what was renamed, so a device that receives one compares what leaves with what arrives. */
import type { LocalStep, Trees } from './plan.ts'
import { childOf, nameOf, parentOf } from './tree.ts'

/** Maps each new path to the path on this disk that it most likely had before. */
export function renamesIn(steps: LocalStep[], { local, remote }: Pick<Trees, 'local' | 'remote'>): Map<string, string> {
  const pathsOf = (...kinds: Array<LocalStep['do']>): string[] =>
    steps.flatMap((step) => (kinds.includes(step.do) ? step.path : [])).sort()
  const hashIn = (tree: typeof local | typeof remote, path: string): string | undefined => {
    const entry = tree.get(path)
    return entry?.kind === 'file' ? entry.hash : undefined
  }
  const origins = new Map<string, string>()
  const taken = new Set<string>()
  const pair = (to: string, from: string): void => void (origins.set(to, from), taken.add(from))

  const files = pathsOf('download').filter((path) => hashIn(local, path) === undefined)
  const leaving = pathsOf('remove', 'download').filter((path) => hashIn(local, path) !== undefined)
  // Among files with equal content, those whose paths end alike belong together.
  for (const ending of [(path: string) => `${nameOf(parentOf(path))}/${nameOf(path)}`, nameOf, () => '']) {
    const free = leaving.filter((path) => !taken.has(path)).reverse()
    const byKey = Map.groupBy(free, (path) => hashIn(local, path) + ending(path))
    for (const to of files) {
      const from = origins.has(to) ? undefined : byKey.get(hashIn(remote, to) + ending(to))?.pop()
      if (from !== undefined) pair(to, from)
    }
  }

  const made = new Set(pathsOf('make directory'))
  // The loop also visits the directories that it adds.
  for (const [to, from] of origins) {
    const isGone = parentOf(from) !== '' && remote.get(parentOf(from))?.kind !== 'directory'
    if (isGone && made.has(parentOf(to)) && !origins.has(parentOf(to))) pair(parentOf(to), parentOf(from))
  }

  // Empty directories and edited files are found by their names, or as the only one that left their directory.
  for (const [arrived, removal] of [
    [made, 'remove directory'],
    [files, 'remove'],
  ] as const) {
    const left = new Set(pathsOf(removal).filter((path) => !taken.has(path)))
    const [byParent, byName] = [Map.groupBy(left, parentOf), Map.groupBy(left, nameOf)]
    const unpaired = Map.groupBy(
      [...arrived].filter((path) => !origins.has(path)),
      parentOf,
    )
    for (const [parent, paths] of unpaired) {
      const before = origins.get(parent) ?? parent
      for (const to of paths) {
        const namesake = childOf(before, nameOf(to))
        const candidates = left.has(namesake)
          ? [namesake]
          : (byName.get(nameOf(to)) ?? (paths.length === 1 ? byParent.get(before) : []))
        if (candidates?.length === 1) pair(to, candidates[0]!)
      }
    }
  }
  return origins
}
