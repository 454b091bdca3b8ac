import type { Summary } from '../../../../consensus/chain/summaries/summary.ts'
import type { MeshState } from '../../../../consensus/chain/types.ts'

/** A mesh with more reporting or full nodes is large. In a smaller one, a node dials all sites to learn their names. */
const MAX_SMALL_MESH = 32
/** A mesh stays large for this long after it was last seen to be, so that an outage does not make every site dial a dozen peers. */
const HOLD_MS = 3_600_000
/** The least time between two counts of a thin epoch in a small mesh, because each one fetches the whole epoch. */
const RECOUNT_MS = 60_000
/** The same, when the last count is probably too low. Until it is corrected, the node dials every site. */
const EARLY_RECOUNT_MS = 2_000

type Counted = Pick<Summary, 'cell'> & { readonly size: number }

export interface MeshSizeInit {
  /** The cell of this node. */
  cell: string
  operators: () => MeshState['operators']
  /** The summaries that this node holds. */
  summaries: () => readonly Counted[]
  /** Fetches the summaries of an epoch that came without them. */
  fetch: (height: number) => Promise<readonly Counted[]>
  /** The nodes whose certificates this node has verified. */
  met: () => readonly { cell: string }[]
  /** Monotonic clock, ms. */
  now: () => number
}

/**
 * Decides whether a mesh is large (docs/operate/network.md, "Large meshes"). An operator can claim any number of reports and
 * members, so the largest claims of other operators count only as far as this node has met their nodes.
 */
export class MeshSize {
  readonly #init: MeshSizeInit
  #largeAt = -Infinity
  /** The summaries of the last thin epoch that was fetched. */
  #fetched: readonly Counted[] = []
  #fetchedAt = -Infinity
  /** What was true when that epoch was fetched. */
  #atFetch = { met: 0, isCurrent: true }

  constructor(init: MeshSizeInit) {
    this.#init = init
  }

  isLarge(): boolean {
    const now = this.#init.now()
    // Counting costs time for each known node, so a large mesh is counted rarely.
    if (now - this.#largeAt > HOLD_MS / 2 && this.#count() > MAX_SMALL_MESH) this.#largeAt = now
    return now - this.#largeAt < HOLD_MS
  }

  /** Takes an epoch that came with its summaries, or that has none. */
  wholeEpoch(): void {
    this.#fetched = []
  }

  /**
   * Takes an epoch that came without its summaries. A small mesh with many validators has such epochs too.
   *
   * @param isCurrent - false while the node catches up, when the epoch may describe a smaller mesh of the past
   * @returns whether the epoch was fetched and counted. After a failure, the next call tries again.
   */
  async thinEpoch(height: number, isCurrent = true): Promise<boolean> {
    const { fetch, met, now } = this.#init
    if (now() - this.#fetchedAt < this.#pauseMs(isCurrent)) return false
    this.#atFetch = { met: met().length, isCurrent }
    this.#fetchedAt = Infinity
    const fetched = await fetch(height).catch(() => undefined)
    this.#fetchedAt = fetched === undefined ? -Infinity : now()
    this.#fetched = fetched ?? this.#fetched
    return fetched !== undefined
  }

  #pauseMs(isCurrent: boolean): number {
    if (this.isLarge()) return HOLD_MS / 2
    if (isCurrent && !this.#atFetch.isCurrent) return 0
    const hasMetMore = this.#init.met().length > Math.max(MAX_SMALL_MESH, this.#atFetch.met)
    return hasMetMore ? EARLY_RECOUNT_MS : RECOUNT_MS
  }

  #count(): number {
    const { cell: own, operators, summaries, met } = this.#init
    const reports = new Map([...this.#fetched, ...summaries()].map(({ cell, size }) => [cell, size]))
    const proven = Map.groupBy(met(), ({ cell }) => cell)
    const cells = operators().map(({ cell, members }) => {
      const claimed = Math.max(members.length, reports.get(cell) ?? 0)
      return { claimed, unproven: cell === own ? 0 : Math.max(0, claimed - (proven.get(cell)?.length ?? 0)) }
    })
    const liars = Math.max(1, Math.floor((cells.length - 1) / 3))
    const byDoubt = cells.sort((a, b) => b.unproven - a.unproven)
    return byDoubt.reduce((sum, { claimed, unproven }, at) => sum + claimed - (at < liars ? unproven : 0), 0)
  }
}
