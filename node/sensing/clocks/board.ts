import { SILENT_CLOCK, UNKNOWN_CLOCK } from '../../../consensus/chain/clocks.ts'
import type { Operator } from '../../../consensus/chain/types.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { ROSTER_BYTES, type ClockReport } from '../../../protocols/clocks/index.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { sha256 } from '../../../protocols/shared/sha256.ts'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'

/** A report stands for this long after its node has gone, so that a restart changes nothing. */
export const STANDS_MS = 30_000
/** A node that is not connected is shown for this long. */
const SHOWN_MS = 600_000
/** Beyond this number of nodes, the report that was heard longest ago is dropped. */
export const MAX_REPORTS = 4096

type Cell = Pick<Operator, 'cell' | 'members'>

interface Entry {
  report: ClockReport
  heardAt: number
  /** Infinity while the node is connected, and -Infinity if only gossip has brought its reports. */
  lostAt: number
}

export interface ClockBoardInit {
  self: { readonly peerId: string; readonly cell: string; readonly role: string }
  own(): ClockReport | undefined
  isConnected(peerId: string): boolean
  /** Monotonic milliseconds. */
  now(): number
}

/** The latest clock report of each node, and what follows from them for the members of the chain. It has no I/O. */
export class ClockBoard {
  readonly #init: ClockBoardInit
  readonly #entries = new BoundedMap<string, Entry>(MAX_REPORTS)
  readonly #startedAt: number

  constructor(init: ClockBoardInit) {
    this.#init = init
    this.#startedAt = init.now()
  }

  get size(): number {
    return this.#entries.size
  }

  /** A node that has just started must not take the nodes that it has yet to meet for silent. */
  get isStarting(): boolean {
    return this.#init.now() - this.#startedAt < STANDS_MS
  }

  /** @returns the report that stood before */
  hear(peerId: string, report: ClockReport): ClockReport | undefined {
    const [before, last] = [this.standing(peerId), this.#entries.get(peerId)]
    const lostAt = this.#init.isConnected(peerId) ? Infinity : (last?.lostAt ?? -Infinity)
    this.#entries.renew(peerId, { report, heardAt: this.#init.now(), lostAt })
    return before
  }

  lose(peerId: string): void {
    const entry = this.#entries.get(peerId)
    if (entry?.lostAt === Infinity) entry.lostAt = this.#init.now()
  }

  /** The report of this node, or of one that is connected or was so a moment ago. */
  standing(peerId: string): ClockReport | undefined {
    if (peerId === this.#init.self.peerId) return this.#init.own()
    const entry = this.#entries.get(peerId)
    return entry !== undefined && this.#init.now() - entry.lostAt < STANDS_MS ? entry.report : undefined
  }

  /** The last report of another node, however it came. */
  latest(peerId: string): ClockReport | undefined {
    return this.#entries.get(peerId)?.report
  }

  ageMs(peerId: string): number | undefined {
    const entry = this.#entries.get(peerId)
    return peerId === this.#init.self.peerId ? 0 : entry && this.#init.now() - entry.heardAt
  }

  /** Whether this node was connected to the peer, and has not heard of it since it went. */
  isGone(peerId: string): boolean {
    const { heardAt = 0, lostAt = Infinity } = this.#entries.get(peerId) ?? {}
    return heardAt <= lostAt && this.#init.now() - lostAt >= STANDS_MS
  }

  /** The other nodes that are connected, or were heard of lately. */
  listPeers(): string[] {
    const since = this.#init.now() - SHOWN_MS
    return [...this.#entries].flatMap(([peerId, { heardAt, lostAt }]) =>
      Math.max(heardAt, lostAt) > since ? peerId : [],
    )
  }

  /** What this member hears of its own cell; null while it has yet to meet some of the members. */
  summarise(cell: Cell): ClockReport['summary'] {
    const { peerIds, hash } = rosterOf(cell)
    if (this.isStarting && peerIds.some((peerId) => this.standing(peerId) === undefined)) return null
    return [hash, Uint8Array.from(peerIds, (peerId) => this.standing(peerId)?.value ?? this.#unheard(peerId))]
  }

  /**
   * Returns the values of a cell's members, by peer id. A member's own word comes first. The full nodes of a cell all connect
   * to each other, so only other nodes take the cell's word, which is the median of its connected members' summaries.
   *
   * @returns undefined for a member of which neither says anything
   */
  readCell(cell: Cell): Map<string, number | undefined> {
    const { peerIds, hash } = rosterOf(cell)
    const { self } = this.#init
    const isOwn = self.role === 'full' && self.cell === cell.cell
    const summaries = (isOwn ? [] : peerIds).flatMap((peerId) => {
      const [roster, values] = this.standing(peerId)?.summary ?? []
      return roster !== undefined && equalBytes(roster, hash) && values!.length === peerIds.length ? [values!] : []
    })
    const said = (at: number): number | undefined =>
      summaries.map((values) => values[at]!).sort((a, b) => a - b)[summaries.length >> 1]
    return new Map(peerIds.map((peerId, at) => [peerId, this.standing(peerId)?.value ?? said(at)]))
  }

  /**
   * Returns what this validator's vote says about the reporters.
   *
   * @returns undefined while it cannot tell yet, and if the mesh has only one machine
   */
  vouch(cells: readonly Cell[], reporters: readonly { key: Uint8Array }[]): Uint8Array | undefined {
    const known = new Map(cells.flatMap((cell) => [...this.readCell(cell)]))
    const peerIds = reporters.map(({ key }) => peerIdOf(key))
    if (this.isStarting && peerIds.some((peerId) => (known.get(peerId) ?? UNKNOWN_CLOCK) === UNKNOWN_CLOCK))
      return undefined
    const values = Uint8Array.from(peerIds, (peerId) => known.get(peerId) ?? this.#unheard(peerId))
    return values.length === 1 && values[0] === UNKNOWN_CLOCK ? undefined : values
  }

  #unheard(peerId: string): number {
    return peerId === this.#init.self.peerId || this.#init.isConnected(peerId) ? UNKNOWN_CLOCK : SILENT_CLOCK
  }
}

/** The chain keeps the list of a cell's members until the cell attests anew. */
const rosters = new WeakMap<Cell['members'], { peerIds: string[]; hash: Uint8Array }>()

function rosterOf({ members }: Cell): { peerIds: string[]; hash: Uint8Array } {
  const roster = rosters.get(members) ?? {
    peerIds: members.map(peerIdOf),
    hash: sha256(Buffer.concat(members)).slice(0, ROSTER_BYTES),
  }
  rosters.set(members, roster)
  return roster
}
