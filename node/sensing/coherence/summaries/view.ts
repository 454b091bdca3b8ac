import { nextReference } from '../../../../consensus/chain/reference.ts'
import { countSites, sweptAgreement, type WeightedSite } from '../../../../consensus/chain/summaries/summary-count.ts'
import { sitesIn, type SignedSummary, type SiteName } from '../../../../consensus/chain/summaries/summary.ts'
import type { ComplexQ30, EpochHeader, MeshState, Reference } from '../../../../consensus/chain/types.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import { decide, dequantise, weightedSum, globalFalseAlarm } from '../../phase/index.ts'
import type { CellRow, GlobalCoherence } from '../schemas.ts'

/** The limit on remembered sites that summaries have named. The one that was named longest ago is dropped. */
const MAX_NAMED = 4096

export interface SummaryViewInit {
  chain: () => Pick<MeshState, 'operators' | 'policy' | 'reference'>
  /** What the peer's certificate says; undefined until this node has verified it. */
  member: (peerId: string) => { name: string; cell: string } | undefined
  /** A report or a summary older than this many of its periods is stale. */
  stalePeriods: number
  /** Monotonic clock, ms. */
  now: () => number
}

interface Timed {
  readonly receivedAt: number
  readonly staleAt: number
}

/** A site as the last summary that named it showed it. */
export interface NamedSite extends Timed, SiteName {
  readonly peerId: string
  readonly summary: SignedSummary
  readonly t: ComplexQ30
  readonly omega: number
}

interface Weighed {
  readonly global: GlobalCoherence
  readonly cells: readonly Omit<CellRow, 'ageSeconds'>[]
  /** The named sites that count, by peer id. The weight is in the units of an operator's weight. */
  readonly sites: ReadonlyMap<string, { weight: number; dissents: boolean }>
}

/** Holds the latest summary of each cell, and computes the mesh's live value from them as the chain does. */
export class SummaryView {
  /** While epochs come without their summaries, the rhythm of the last one that this node fetched whole. */
  sampledRhythm: number | undefined
  readonly #init: SummaryViewInit
  readonly #cells = new Map<string, Timed & { summary: SignedSummary }>()
  /** By cell and peer id, so that no cell can replace what another has said. */
  readonly #named = new BoundedMap<string, NamedSite>(MAX_NAMED)
  /** The result of `#claimants`, until the next summary. */
  #claims: ReadonlyMap<string, ReadonlySet<string>> | undefined
  /** The last final header, on a node that reads the chain instead of gossip. */
  #final: (Timed & { header: EpochHeader }) | undefined
  /** Weighing costs time for each site, so the result is kept until one of its inputs changes. */
  #weighed: { inputs: readonly unknown[]; result: Weighed } | undefined

  constructor(init: SummaryViewInit) {
    this.#init = init
  }

  /** The number of reports in the fresh summaries. */
  get reports(): number {
    return this.fresh().reduce((sum, { size }) => sum + size, 0)
  }

  /** The named sites by peer id, without those that a cell has named falsely. */
  get named(): ReadonlyMap<string, NamedSite> {
    const sites = [...this.#named.values()].filter(({ peerId, summary }) => this.#belongs(peerId, summary.cell))
    return new Map(sites.map((site) => [site.peerId, site]))
  }

  /** @returns the site as its own cell last named it; undefined if this node has not verified its certificate */
  site(peerId: string): NamedSite | undefined {
    return this.#named.get(`${this.#init.member(peerId)?.cell}/${peerId}`)
  }

  /**
   * A cell can write any key into its summary. The site's certificate decides. Without one, the chain's list of members
   * does, and a site that two cells claim belongs to neither.
   */
  #belongs(peerId: string, cell: string): boolean {
    const member = this.#init.member(peerId)
    if (member !== undefined) return member.cell === cell
    const claimants = this.#claimants().get(peerId)
    return claimants === undefined || (claimants.size === 1 && claimants.has(cell))
  }

  /** The cells that claim each node, on the chain or in a fresh summary. */
  #claimants(): ReadonlyMap<string, ReadonlySet<string>> {
    if (this.#claims !== undefined) return this.#claims
    const claims = new Map<string, Set<string>>()
    const claim = (peerId: string, cell: string) => claims.set(peerId, (claims.get(peerId) ?? new Set()).add(cell))
    for (const { cell, members } of this.#init.chain().operators) for (const key of members) claim(peerIdOf(key), cell)
    for (const site of this.#named.values()) if (this.isFresh(site)) claim(site.peerId, site.summary.cell)
    return (this.#claims = claims)
  }

  /** Takes a summary that a majority of its cell has signed. */
  put(summary: SignedSummary, freshMs = this.#init.stalePeriods * summary.periodMs): void {
    const receivedAt = this.#init.now()
    const last = this.#cells.get(summary.cell)
    if (last !== undefined && last.summary.epoch > summary.epoch && last.staleAt >= receivedAt) return
    const timed = { receivedAt, staleAt: receivedAt + freshMs }
    this.#cells.set(summary.cell, { summary, ...timed })
    this.#claims = undefined
    for (const { name, t, omega } of summary.names.length === 0 ? [] : sitesIn(summary)) {
      const peerId = peerIdOf(name!.author)
      const key = `${summary.cell}/${peerId}`
      this.#named.renew(key, { ...name!, ...timed, peerId, summary, t, omega })
    }
  }

  /**
   * Takes a final epoch, which holds until the next one is overdue.
   *
   * @param summaries - none if the block is thin
   * @param pollMs - the time between two looks at the chain, if this node does not follow it all the time
   */
  putFinal(header: EpochHeader, summaries: readonly SignedSummary[], pollMs = 0): void {
    const { chain, stalePeriods, now } = this.#init
    const { epochMs, idleEpochMs } = chain().policy
    const freshMs = pollMs + idleEpochMs + stalePeriods * Math.max(epochMs, 1000)
    this.#cells.clear()
    for (const summary of summaries) this.put(summary, freshMs)
    this.#final = { header, receivedAt: now(), staleAt: now() + freshMs }
  }

  /** Whether the last final epoch that this view took still holds. */
  get hasFinal(): boolean {
    return this.#final !== undefined && this.#final.staleAt >= this.#init.now()
  }

  /** Whether the site is in the fresh summary of its cell. */
  isFresh({ summary, staleAt }: NamedSite): boolean {
    return this.#cells.get(summary.cell)?.summary === summary && staleAt >= this.#init.now()
  }

  forget(before: number): void {
    for (const [key, { staleAt }] of this.#named) if (staleAt < before) this.#named.delete(key)
    for (const [cell, { staleAt }] of this.#cells) if (staleAt < before) this.#cells.delete(cell)
  }

  global(): GlobalCoherence {
    const final = this.#final
    const { global } = this.#weigh()
    if (final === undefined || final.staleAt < this.#init.now()) return global
    const { header } = final
    const asOf = { epoch: header.height, time: new Date(header.time).toISOString() }
    return { ...global, ...(this.#cells.size === 0 && valueIn(header)), asOf }
  }

  cells(): CellRow[] {
    const ageSeconds = (cell: string): number => (this.#init.now() - this.#cells.get(cell)!.receivedAt) / 1000
    return this.#weigh().cells.map((row) => ({ ...row, ageSeconds: ageSeconds(row.cell) }))
  }

  get sites(): Weighed['sites'] {
    return this.#weigh().sites
  }

  /** The weight of one report with this ω in the cell's summary; 0 if that summary is stale or names its sites. */
  unnamedWeight(cell: string, omega: number | undefined): number {
    const summary = this.fresh().find((one) => one.cell === cell && one.names.length === 0)
    if (summary === undefined || omega !== this.#weigh().global.rhythm) return 0
    return (this.#init.chain().operators.find((operator) => operator.cell === cell)?.weight ?? 0) / summary.sites
  }

  /** The summaries that are not stale, one for each cell. */
  fresh(): SignedSummary[] {
    const now = this.#init.now()
    return [...this.#cells.values()].flatMap(({ summary, staleAt }) => (staleAt >= now ? summary : []))
  }

  #weigh(): Weighed {
    const chain = this.#init.chain()
    const summaries = this.fresh().sort((a, b) => (a.cell < b.cell ? -1 : 1))
    const reference =
      this.#final === undefined ? nextReference(chain) : (this.#final.header.reference?.used ?? 'oscillator')
    const inputs = [chain.operators, chain.policy, reference, ...summaries]
    const last = this.#weighed
    if (last?.inputs.length === inputs.length && inputs.every((one, at) => one === last.inputs[at])) return last.result
    const identify: Identify = ({ author, summary }) => {
      const peerId = author && peerIdOf(author)
      if (peerId === undefined || !this.#belongs(peerId, summary.cell)) return undefined
      return { peerId, name: this.#init.member(peerId)?.name ?? peerId }
    }
    this.#weighed = { inputs, result: weigh(chain, summaries, reference, identify) }
    return this.#weighed.result
  }
}

/** @returns undefined for a report that its summary does not name, or names falsely */
type Identify = (site: WeightedSite) => { peerId: string; name: string } | undefined

function weigh(
  chain: Pick<MeshState, 'operators' | 'policy'>,
  summaries: readonly SignedSummary[],
  reference: Reference,
  identify: Identify,
): Weighed {
  const { all, counted, rhythm, parts, totalWeight } = countSites(chain, summaries, reference)
  const threshold = dequantise(chain.policy.collapseThreshold)
  // The kernels order reports by `peer`, and the chain's order is that of the summaries.
  const reports = counted.map(({ weight, re, im }, at) => ({ peer: `${1e6 + at}`, weight, t: { re, im } }))
  const reporting = counted.reduce((sum, { weight }) => sum + weight, 0)
  const { median, dissenters } = decide(reports, { threshold, totalWeight })
  const { agreeing, agreeingWeight, collapsed } = sweptAgreement(counted, chain.policy.collapseThreshold, totalWeight)
  const inside = new Set(agreeing)
  const outside = new Set(
    collapsed
      ? counted.filter((site) => !inside.has(site) && !site.isWarming)
      : dissenters.map((peer) => counted[Number(peer) - 1e6]!),
  )
  const { re, im } = weightedSum([...reports, { peer: '', weight: totalWeight - reporting, t: { re: 0, im: 0 } }])
  const windows = counted.map(({ weight, name, summary }) => ({ weight, nEff: (name ?? summary).nEffMilli / 1000 }))
  const apart = all.filter(({ omega }) => rhythm !== undefined && omega !== rhythm)
  const byCell = Map.groupBy(counted, ({ summary }) => summary.cell)
  const named = counted.flatMap((site) => {
    const peerId = identify(site)?.peerId
    return peerId === undefined ? [] : [[peerId, { weight: site.weight / parts, dissents: outside.has(site) }] as const]
  })
  return {
    global: {
      ...pointOf([re, im]),
      median: pointOf([median.re, median.im]).t,
      collapsed,
      weightReporting: reporting / totalWeight,
      weightAgreeing: agreeingWeight / totalWeight,
      falseAlarm: globalFalseAlarm(windows, threshold),
      dissenters: namesOf([...outside], identify),
      ...(rhythm !== undefined && { rhythm, otherRhythm: namesOf(apart, identify) }),
    },
    cells: summaries.map(({ cell, sites, size }) => {
      const own = byCell.get(cell) ?? []
      const mean = (part: 0 | 1): number => own.reduce((sum, { t }) => sum + t[part], 0) / sites
      const dissenting = own.filter((site) => outside.has(site)).length
      return { cell, sites, reports: size, dissenting, ...pointOf([mean(0), mean(1)]) }
    }),
    sites: new Map(named),
  }
}

/** The sites without a name are counted by cell. */
function namesOf(sites: readonly WeightedSite[], identify: Identify): string[] {
  const byCell = [...Map.groupBy(sites, ({ summary }) => summary.cell)]
  return byCell
    .flatMap(([cell, some]) => {
      const names = some.flatMap((site) => identify(site)?.name ?? [])
      return names.length === some.length ? names : [...names, `${some.length - names.length} of the cell ${cell}`]
    })
    .sort()
}

function valueIn({ t, median, decision }: EpochHeader): Partial<GlobalCoherence> {
  const { collapsed, reportingWeight, agreeingWeight, totalWeight } = decision
  const weights = { weightReporting: reportingWeight / totalWeight, weightAgreeing: agreeingWeight / totalWeight }
  if (reportingWeight === 0) return {}
  return { ...pointOf(t), median: pointOf(median).t, collapsed, ...weights, isFalseAlarmUnknown: true }
}

function pointOf([re, im]: ComplexQ30): Pick<GlobalCoherence, 't' | 'magnitudeSquared'> {
  const t: [number, number] = [dequantise(re), dequantise(im)]
  return { t, magnitudeSquared: t[0] ** 2 + t[1] ** 2 }
}
