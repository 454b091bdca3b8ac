import { pinOf, requestOf, type Tree } from '../../../consensus/cell-state/index.ts'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { Task } from '../../base/host/task.ts'
import { ownWork } from '../../base/http/caller.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../mesh/membership/index.ts'
import { isHeldEnough, pinHosting } from '../pins/index.ts'
import { isAwaited, isSharedWith } from './keepers.ts'
import { DUE_NAMES, dueBy, nameIn, newestOf, versionsOf, type Name, type Version } from './model.ts'
import { nameUpdate } from './version-commands.ts'
import type { Versions } from './versions.ts'

export const VERSION_DEADLINES = 'version'
const EVERY_MS = 2_000
const MAX_EXPIRED = 4096

/** A version that expires by itself must not push out one that would outlast it. */
const isLasting = ({ terms }: Version): boolean => terms?.expires === undefined

/** Yields the versions that the name's rule has given up by `now`, and those that it gives up next, each with that time. */
function* endsOf(tree: Tree, row: Name, now: number): Generator<Version & { endsAt: number }> {
  const { name, keep } = row
  if (keep === undefined) return
  if ('versions' in keep) {
    let later = 0
    for (const version of row.count > keep.versions ? versionsOf(tree, name) : [])
      if (later >= keep.versions) yield { ...version, endsAt: 0 }
      else if (isLasting(version)) later++
    return
  }
  const earlier: Version[] = []
  for (const version of oldestFirst(tree, row)) {
    if (isLasting(version) && earlier.length > 0) {
      const endsAt = version.time + keep.ms
      for (const one of earlier.splice(0)) yield { ...one, endsAt }
      // The later versions end later still, unless this time has come from a clock that was ahead.
      if (version.time <= now && now < endsAt) return
    }
    earlier.push(version)
  }
}

/** The state is sorted by the newest first, so this bisects for the oldest version, and reads on in growing spans. */
function* oldestFirst(tree: Tree, { name, last }: Name): Generator<Version> {
  let [below, oldest] = [-1, last]
  while (oldest - below > 1) {
    const middle = Math.floor((below + oldest) / 2)
    const found = versionsOf(tree, name, middle).next().value
    if (found === undefined) below = middle
    else oldest = found.number
  }
  for (let span = 2; below < last; below += span, span *= 2) {
    const some: Version[] = []
    for (const version of versionsOf(tree, name, below + span)) {
      if (version.number <= below) break
      some.push(version)
    }
    yield* some.reverse()
  }
}

/** Asks keepers for their copies, and drops the versions that a name no longer keeps. */
export class Upkeep {
  /** The leader finishes what the node that has changed a name could not. */
  readonly task: Task
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #versions: Versions

  constructor(node: NodeContext, cell: CellState, versions: Versions) {
    this.#node = node
    this.#cell = cell
    this.#versions = versions
    const isNeeded = (): boolean => !dueBy(cell.tree, DUE_NAMES, Infinity).next().done
    const run = (signal: AbortSignal): Promise<void> => this.#settleAll(signal)
    this.task = new Task({ name: 'old versions', everyMs: EVERY_MS, isNeeded, run }, node.scheduler)
  }

  changed(keys?: readonly string[]): void {
    if (keys?.some((key) => key.startsWith(DUE_NAMES)) ?? true) this.task.resume()
  }

  /** Does the work that is due for one name. No version goes before the newest has its copies. @returns how many went */
  async settle(name: string, signal: AbortSignal): Promise<number> {
    const [cell, now] = [this.#cell, this.#node.clock.earliest()]
    const [row, newest] = [nameIn(cell.tree, name), newestOf(cell.tree, name)]
    if (row?.dueAt === undefined || newest === undefined) return 0
    const isSame = (): boolean => newestOf(cell.tree, name)?.number === newest.number
    if (row.keepers !== undefined) {
      const readers = row.keepers.filter((one) => isSharedWith(cell.tree, name, one))
      if (newest.terms !== undefined) await (await this.#node.load(pinHosting)).want(newest.cid, readers)
      await this.#versions.change(name, (present) =>
        present?.revision === row.revision
          ? requestOf(nameUpdate, { name, seen: row.revision, keepers: null })
          : undefined,
      )
    }
    const hasLeft = (one: string): boolean => hasLeftMesh(this.#node, one)
    const surplus = (present: Name) =>
      endsOf(cell.tree, present, now).filter(
        ({ endsAt, cid }) => isSame() && endsAt <= now && !isAwaited(cell.tree, name, cid, hasLeft),
      )
    const mayDrop = !surplus(row).next().done && (await this.#isHeld(newest, signal))
    const dropped = mayDrop ? await this.#versions.drop(name, surplus) : 0
    await this.#versions.change(name, (present) => {
      if (present?.dueAt === undefined || present.keepers !== undefined) return undefined
      const next = endsOf(cell.tree, present, now).reduce((least, { endsAt }) => Math.min(least, endsAt), Infinity)
      if (next <= now || next === present.dueAt) return undefined
      return requestOf(nameUpdate, { name, seen: present.revision, dueAt: next === Infinity ? null : next })
    })
    return dropped
  }

  /** The pins call this before they end claims, so that no version is listed whose content has expired. */
  async expire(now: number): Promise<void> {
    const [cell, { deadlines }] = [this.#cell, this.#node.clock]
    if (deadlines.areDue(VERSION_DEADLINES)) {
      await cell.read()
      await deadlines.restart(VERSION_DEADLINES, ({ key, deadline }, to) => {
        const [number, name] = JSON.parse(key) as [number, string]
        return this.#versions.setTerms(name, [number], (terms) =>
          terms.expires === deadline ? { ...terms, expires: to } : terms,
        )
      })
    }
    const expired = cell.isLeader ? dueBy(cell.tree, 'version-end/', now).take(MAX_EXPIRED).toArray() : []
    const drops = Array.from(
      Map.groupBy(expired, ([name]) => name),
      ([name, rows]) =>
        () =>
          this.#versions.drop(name, () =>
            rows.values().flatMap(([, number]) =>
              versionsOf(cell.tree, name, number)
                .take(1)
                .filter((one) => one.number === number && (one.terms?.expires ?? Infinity) <= now),
            ),
          ),
    )
    while (drops.length > 0) await Promise.all(drops.splice(0, 32).map((drop) => drop()))
  }

  async #isHeld({ cid, terms }: Version, signal: AbortSignal): Promise<boolean> {
    if (terms === undefined) return true
    if (pinOf(this.#cell.tree, cid) === undefined) return false
    return isHeldEnough(await this.#node.operations.pins.status(cid, { local: false }, ownWork(signal)))
  }

  async #settleAll(signal: AbortSignal): Promise<void> {
    if (!this.#cell.isLeader) return
    for (const [name] of dueBy(this.#cell.tree, DUE_NAMES, this.#node.clock.earliest()))
      await this.settle(name, signal).catch((error: unknown) => {
        signal.throwIfAborted()
        const log = this.#node.log.forComponent('kairos:names')
        log.debug('the versions of a name are not settled yet', { code: codeOf(error), reason: messageOf(error) })
      })
  }
}
