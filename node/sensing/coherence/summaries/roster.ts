import { MAX_CELL_SITES } from '../../../../consensus/chain/limits.ts'
import { rosterOf } from '../../../../consensus/chain/site-reports.ts'
import type { Roster } from '../../../../consensus/chain/summaries/summary.ts'
import { keyOfPeerId } from '../../../../consensus/light/text.ts'

export interface RosterInit {
  /** The peer ids on the cell's agreed list of sites. */
  listed: () => readonly string[]
  /** The peer ids of the cell's members on the chain. They count as sites while the list is empty. */
  members: () => readonly string[]
  /** Whether this node has verified the peer's certificate for this cell, and the peer is not revoked. */
  isOfCell: (peerId: string) => boolean
  /** Monotonic clock, ms. */
  now: () => number
}

interface KnownRoster {
  roster: Roster | undefined
  listed: ReadonlySet<string>
  unlisted: readonly string[]
  /** The number of sites that are not on the list and can still be counted. */
  room: number
}

/**
 * The sites that share the operator's weight, as one member sees them: those on the agreed list, and those that the
 * member hears itself. Any single member can edit the list through Raft, so the list alone must not exclude a site.
 * A member could also fill the list with invented keys, so keys without a verified certificate give way to such sites.
 */
export class CellRoster {
  readonly #init: RosterInit
  /** When each site's last report becomes stale. */
  readonly #heard = new Map<string, number>()
  #known: KnownRoster | undefined

  constructor(init: RosterInit) {
    this.#init = init
  }

  /** @returns undefined if the cell has neither a site nor a member on the chain */
  get roster(): Roster | undefined {
    return this.#current().roster
  }

  /** The sites that report and are not on the list yet, as far as the roster has room. */
  get unlisted(): readonly string[] {
    return this.#current().unlisted
  }

  /** @returns true if the site is new, so that `refresh` is due */
  hear(peerId: string, freshMs: number): boolean {
    this.#heard.set(peerId, this.#init.now() + freshMs)
    const { listed, unlisted, room } = this.#current()
    return !listed.has(peerId) && !unlisted.includes(peerId) && unlisted.length < room
  }

  /** Must be called when the list, the members or the revocations have changed. */
  refresh(): void {
    this.#known = undefined
  }

  #current() {
    const hasLapsed = this.#known?.unlisted.some((peerId) => this.#heard.get(peerId)! < this.#init.now())
    if (this.#known === undefined || hasLapsed === true) this.#known = this.#compute()
    return this.#known
  }

  #compute() {
    const { listed: list, members, isOfCell, now } = this.#init
    for (const [peerId, until] of this.#heard) if (until < now() || !isOfCell(peerId)) this.#heard.delete(peerId)
    const listed = new Set(list())
    const others = [...this.#heard.keys()].filter((peerId) => !listed.has(peerId))
    // Verifying certificates is costly, and matters only when the roster is full.
    const proven = listed.size + others.length < MAX_CELL_SITES ? [...listed] : [...listed].filter(isOfCell)
    const room = Math.max(0, MAX_CELL_SITES - proven.length)
    const unlisted = others.sort().slice(0, room)
    const sites = new Set([...proven, ...unlisted, ...(listed.size === 0 ? members() : listed)])
    const keys = [...sites].flatMap((peerId) => keyOfPeerId(peerId) ?? []).slice(0, MAX_CELL_SITES)
    return { roster: keys.length === 0 ? undefined : rosterOf(keys), listed, unlisted, room }
  }
}
