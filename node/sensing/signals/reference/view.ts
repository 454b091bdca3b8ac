import { MAX_OFFERS, type SteadySite } from '../../../../protocols/signals/index.ts'
import { type Shape, pairWindows, type Series } from '../../phase/index.ts'
import { isSameShape } from '../compare.ts'
import { staleAfterMs, type Feed } from '../sites.ts'
import { pack, unpack } from './packing.ts'
import { LEAST_T, type OtherSite, type OtherSites } from './rules.ts'
import { steadiest, type Steady } from './steady.ts'

/** The cells of a large mesh hand on their steady sites once in each round of mesh time. */
export const ROUND_MS = 10_000
/** A member that has not spoken for this long has missed a round. */
const MISSED_MS = 1.5 * ROUND_MS

/** A cell as the chain weighs it. */
export interface Cell {
  readonly name: string
  /** The share of the whole mesh's weight. */
  readonly weight: number
  /** The number of sites that share the weight, as far as this node knows. */
  readonly sites: number
  /** The peer ids of its full nodes, in the chain's order. */
  readonly members: readonly string[]
}

export interface MeshViewInit {
  self: { readonly peerId: string; readonly cell: string }
  cells(): readonly Cell[]
  /** The sites that count in the chain and that this node hears, itself included, by cell. */
  feeds(): ReadonlyMap<string, readonly Feed[]>
  isLarge(): boolean
  /** Monotonic milliseconds. */
  now(): number
}

interface HandedOn {
  readonly heardAt: number
  /** Undefined if the member has no steady site. */
  readonly site: (Shape & Series & { readonly share: number }) | undefined
}

/** This node's own cell in one round. */
interface Choice {
  readonly shape: Shape | undefined
  readonly steady: readonly Steady[]
  readonly running: ReadonlySet<string>
  readonly counted: ReadonlySet<string>
  readonly sites: number
}

/** Rule 1: tells each site which other sites it is compared with, and what they weigh. It has no clock and no socket. */
export class MeshView {
  readonly #init: MeshViewInit
  /** By the peer id of the member that spoke. */
  readonly #handedOn = new Map<string, HandedOn>()
  #choice: Choice | undefined

  constructor(init: MeshViewInit) {
    this.#init = init
  }

  /** Takes what a full node has handed on for its cell. Anybody whom the chain does not list is ignored. */
  hear(peerId: string, steady: SteadySite | null): void {
    if (!this.#init.cells().some(({ members }) => members.includes(peerId))) return
    const site = steady && { omega: steady.omega, slotUs: steady.slotUs, share: steady.share, ...unpack(steady.phases) }
    this.#handedOn.set(peerId, { heardAt: this.#init.now(), site: site ?? undefined })
  }

  /**
   * Chooses this cell's steady sites for a new round.
   *
   * @returns what to hand on, or undefined if an earlier member of the cell already says the same
   */
  beginRound(): SteadySite | null | undefined {
    const { self, cells, now } = this.#init
    for (const [peerId, { heardAt }] of this.#handedOn)
      if (now() - heardAt > staleAfterMs(ROUND_MS)) this.#handedOn.delete(peerId)
    const { shape, steady, running, counted, sites } = (this.#choice = this.#choose())
    const members = cells().find(({ name }) => name === self.cell)?.members ?? []
    if (counted.size === 0 || !members.includes(self.peerId)) return undefined
    const [first, share] = [steady[0]?.series, running.size / sites]
    const isSaid = members.slice(0, members.indexOf(self.peerId)).some((member) => {
      const { heardAt = -Infinity, site } = this.#handedOn.get(member) ?? {}
      if (now() - heardAt > MISSED_MS) return false
      return first === undefined || (site !== undefined && saysTheSame(site, { ...shape!, ...first, share }))
    })
    if (isSaid) return undefined
    return first === undefined ? null : { omega: shape!.omega!, slotUs: shape!.slotUs, share, phases: pack(first) }
  }

  /** @param peerId - this node, or a site of its cell. It never gets its own slots. */
  othersOf(peerId: string, shape: Shape, isLarge = this.#init.isLarge()): OtherSites {
    const { self, cells, feeds } = this.#init
    const heard = isLarge ? undefined : feeds()
    const parts = cells().map((cell): OtherSites => {
      if (heard !== undefined) return everySite(cell, heard.get(cell.name) ?? [], peerId, shape)
      return cell.name === self.cell ? this.#ownCell(cell, peerId, shape) : this.#otherCell(cell, shape)
    })
    return {
      ownWeight: parts.reduce((sum, { ownWeight }) => sum + ownWeight, 0),
      others: parts.flatMap(({ others }) => others),
    }
  }

  #choose(): Choice {
    const { self, cells, feeds } = this.#init
    const counted = feeds().get(self.cell) ?? []
    const byShape = Map.groupBy(
      counted.filter(({ isStalled }) => !isStalled),
      ({ series }) => `${series.omega?.toPrecision(6)} ${series.slotUs}`,
    )
    const running = [...byShape.values()].reduce((a, b) => (b.length > a.length ? b : a), [])
    const shape = running[0] && { omega: running[0].series.omega, slotUs: running[0].series.slotUs }
    const outside = cells().flatMap((cell) =>
      shape === undefined || cell.name === self.cell ? [] : this.#otherCell(cell, shape).others,
    )
    const idsOf = (some: readonly Feed[]): Set<string> => new Set(some.map(({ peerId }) => peerId))
    return {
      shape,
      steady: steadiest(
        running,
        outside.flatMap(({ offers }) => offers),
      ),
      running: idsOf(running),
      counted: idsOf(counted),
      sites: sharers(cells().find(({ name }) => name === self.cell)?.sites ?? 0, counted),
    }
  }

  #ownCell({ weight }: Cell, peerId: string, shape: Shape): OtherSites {
    const { shape: usual, steady, running, counted, sites } = (this.#choice ??= this.#choose())
    const ownWeight = counted.has(peerId) ? weight / sites : 0
    const other = steady.find((site) => site.peerId !== peerId)
    if (other === undefined || !isSameShape(usual!, shape)) return { ownWeight, others: [] }
    const represented = running.size - Number(running.has(peerId))
    return { ownWeight, others: [{ weight: (weight * represented) / sites, offers: [other.series] }] }
  }

  /** What a member said in an earlier round holds only while no other member has taken over. */
  #otherCell({ weight, members }: Cell, shape: Shape): OtherSites {
    const now = this.#init.now()
    const all = members.flatMap((member) => this.#handedOn.get(member) ?? [])
    const within = (ms: number): HandedOn[] => all.filter(({ heardAt }) => now - heardAt <= ms)
    const said = within(MISSED_MS).length > 0 ? within(MISSED_MS) : within(staleAfterMs(ROUND_MS))
    const offers = said.flatMap(({ site }) => (site && isSameShape(site, shape) ? site : [])).slice(0, MAX_OFFERS)
    const share = Math.max(0, ...offers.map((site) => site.share))
    return { ownWeight: 0, others: offers.length === 0 ? [] : [{ weight: weight * share, offers }] }
  }
}

/**
 * The number of sites that share a cell's weight. The chain's number already includes the silent sites that count, and a
 * site that the cell has removed is still remembered here as stalled.
 *
 * @param listed - the chain's number, or 0 if it is not known
 */
function sharers(listed: number, feeds: readonly Feed[]): number {
  return listed === 0 ? feeds.length : Math.max(listed, feeds.filter(({ isStalled }) => !isStalled).length)
}

/** However many sites a cell has, they share its weight. */
function everySite(cell: Cell, feeds: readonly Feed[], peerId: string, shape: Shape): OtherSites {
  const weight = cell.weight / sharers(cell.sites, feeds)
  const others = feeds.flatMap((feed): OtherSite[] =>
    feed.peerId === peerId || feed.isStalled || !isSameShape(feed.series, shape)
      ? []
      : [{ weight, offers: [feed.series] }],
  )
  return { ownWeight: feeds.some((feed) => feed.peerId === peerId) ? weight : 0, others }
}

/** The other member spoke a round ago, so its slots end that much earlier. */
function saysTheSame(said: NonNullable<HandedOn['site']>, own: NonNullable<HandedOn['site']>): boolean {
  if (!isSameShape(said, own) || said.share < 0.95 * own.share) return false
  const behindMs = (((own.newest?.number ?? 0) - (said.newest?.number ?? -Infinity) - 1) * own.slotUs) / 1000
  const [shared, alone] = [pairWindows(own, said), pairWindows(own, own)]
  return behindMs <= MISSED_MS && shared.emissary >= LEAST_T && shared.nEff >= 0.9 * alone.nEff
}
