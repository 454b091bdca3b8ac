import { digitsOf, MAX_LINKS } from '../format/index.ts'
import { MAX_DIRECTORY_ENTRIES, MAX_FILES, TOO_MANY_FILES, TOO_WIDE } from './names.ts'
import type { RemoteStep, Trees } from './plan.ts'
import type { StoredFile } from './ports.ts'
import { batches } from './transfer.ts'
import { nameOf, parentOf, upFrom } from './tree.ts'

const MAX_CANDIDATES = 64

/** Finds the content that a plan takes from one stored path and gives to another, and orders the commits around it. */
export class Moves {
  readonly #steps: RemoteStep[]
  readonly #remote: Trees['remote']
  readonly #sources = new Map<string, { path: string; file: StoredFile }>()
  /** The paths that content leaves, by its hash. */
  readonly #departures = new Map<string, string[]>()
  /** The largest stored files that leave without arriving anywhere. */
  readonly #leaving: StoredFile[] = []

  constructor(steps: RemoteStep[], remote: Trees['remote']) {
    this.#steps = steps
    this.#remote = remote
    const arriving = new Set(steps.flatMap((step) => (step.do === 'upload' ? step.file.hash : [])))
    for (const step of steps) {
      const file = this.#displacedBy(step)
      if (file !== undefined && arriving.has(file.hash)) {
        if (!this.#sources.has(file.hash)) this.#departures.set(file.hash, [])
        this.#sources.set(file.hash, { path: step.path, file })
        this.#departures.get(file.hash)!.push(step.path)
      } else if (file !== undefined && step.do === 'erase') this.#leaving.push(file)
    }
    this.#leaving.sort((a, b) => b.size - a.size).splice(MAX_CANDIDATES)
  }

  /** Returns where the content of an upload is stored now, if the upload is the second half of a move. */
  sourceOf(step: RemoteStep): { path: string; file: StoredFile } | undefined {
    return step.do === 'upload' ? this.#sources.get(step.file.hash) : undefined
  }

  /** Returns every path that the content of an upload leaves. */
  departuresFor(step: RemoteStep): readonly string[] {
    return (step.do === 'upload' && this.#departures.get(step.file.hash)) || []
  }

  /** Guesses by its size which stored file a new one was before it was moved and edited. */
  ancestorOf({ size }: { size: number }): StoredFile | undefined {
    const distance = (file: StoredFile): number => Math.abs(file.size - size)
    return this.#leaving.filter((file) => distance(file) < size / 2).sort((a, b) => distance(a) - distance(b))[0]
  }

  /** Tells whether the step is the first half of a move. */
  isDeparture(step: RemoteStep): boolean {
    return this.#sources.has(this.#displacedBy(step)?.hash ?? '')
  }

  /** Tells whether the step takes a stored directory away, with all that is in it. */
  dropsDirectory(step: RemoteStep): boolean {
    return step.do !== 'add directory' && this.#remote.get(step.path)?.kind === 'directory'
  }

  /** New content goes first, in batches. All moves and deletions join the last commit, so none of them is ever half done. */
  commits(): RemoteStep[][] {
    const departures = new Set(this.#steps.filter((step) => this.isDeparture(step)).map(({ path }) => path))
    const directories = Map.groupBy(
      this.#steps.filter((step) => step.do === 'add directory' || step.do === 'copy aside'),
      ({ path }) => path,
    )
    const early = new Set<RemoteStep>()
    for (const step of this.#uploadsByPart()) {
      if (this.sourceOf(step) !== undefined || this.dropsDirectory(step)) continue
      const above = [...upFrom(step.path)].reverse()
      if (above.some((path) => departures.has(path))) continue
      for (const needed of above.flatMap((path) => directories.get(path) ?? [])) early.add(needed)
      early.add(step)
    }
    const commits = [...batches([...early])]
    const last = [...(commits.pop() ?? []), ...this.#steps.filter((step) => !early.has(step))]
    return [...commits, last]
  }

  /** Yields the new paths for which the folder has no room. A move can use the room that it frees. */
  *beyondLimits(): Generator<[path: string, reason: string]> {
    const widths = new Map<string, number>()
    let { files } = this.#remote
    const rank = (step: RemoteStep): number => (step.do === 'erase' ? 0 : this.sourceOf(step) === undefined ? 2 : 1)
    for (const step of this.#steps.toSorted((a, b) => rank(a) - rank(b))) {
      if (step.do === 'erase' ? !this.isDeparture(step) : this.#remote.get(step.path) !== undefined) continue
      const [parent, change] = [parentOf(step.path), step.do === 'erase' ? -1 : 1]
      const width = (widths.get(parent) ?? this.#remote.children(parent).size) + change
      widths.set(parent, width)
      if (step.do !== 'add directory' && (files += change) > MAX_FILES) yield [step.path, TOO_MANY_FILES]
      else if (width > MAX_DIRECTORY_ENTRIES) yield [step.path, TOO_WIDE]
    }
  }

  /** In the order of their names, each batch would change every part of a wide directory, and store it all again. */
  #uploadsByPart(): RemoteStep[] {
    const uploads = this.#steps.filter((step) => step.do === 'upload')
    return [...Map.groupBy(uploads, ({ path }) => parentOf(path)).values()].flatMap((siblings) => {
      if (siblings.length <= MAX_LINKS) return siblings
      const placed = siblings.map((step) => ({ step, digits: digitsOf(nameOf(step.path)) }))
      return placed.sort((a, b) => (a.digits < b.digits ? -1 : 1)).map(({ step }) => step)
    })
  }

  #displacedBy(step: RemoteStep): StoredFile | undefined {
    const stored = this.#remote.get(step.path)
    return stored?.kind !== 'file' || (step.do === 'upload' && step.file.hash === stored.hash) ? undefined : stored
  }
}
