import { countSites, sweptAgreement, type WeightedSite } from '../../../../consensus/chain/summary-count.ts'
import { sitesIn, type SignedSummary, type SiteName } from '../../../../consensus/chain/summary.ts'
import type { ComplexQ30, EpochHeader, MeshState } from '../../../../consensus/chain/types.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { decide } from '../global/decision.ts'
import { dequantise } from '../global/quantise.ts'
import { weightedSum } from '../global/weighted-sum.ts'
import type { CellRow, GlobalCoherence } from '../schemas.ts'
import { globalFalseAlarm } from '../statistics.ts'

/** The limit on remembered sites that summaries have named. The one that was named longest ago is dropped. */
const MAX_NAMED = 4096

export interface SummaryViewInit {
  chain: () => Pick<MeshState, 'operators' | 'policy'> | undefined
  nameOf: (peerId: string) => string
  /** A summary older than this many of its periods is stale. */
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
  readonly #init: SummaryViewInit
  readonly #cells = new Map<string, Timed & { summary: SignedSummary }>()
  readonly #named = new Map<string, NamedSite>()
  /** The last final header, on a node that reads the chain instead of gossip. */
  #final: (Timed & { header: EpochHeader }) | undefined
  /** Weighing costs time for each site, so the result is kept until one of its inputs changes. */
  #weighed: { inputs: readonly unknown[]; result: Weighed } | undefined

  constructor(init: SummaryViewInit) {
    this.#init = init
  }

  /** The number of reports in the fresh summaries. */
  get reports(): number {
    return this.#fresh().reduce((sum, { size }) => sum + size, 0)
  }

  get named(): ReadonlyMap<string, NamedSite> {
    return this.#named
  }

  /** Takes a summary that a majority of its cell has signed. */
  put(summary: SignedSummary, freshMs = this.#init.stalePeriods * summary.periodMs): void {
    const receivedAt = this.#init.now()
    const last = this.#cells.get(summary.cell)
    if (last !== undefined && last.summary.epoch > summary.epoch && last.staleAt >= receivedAt) return
    const timed = { receivedAt, staleAt: receivedAt + freshMs }
    this.#cells.set(summary.cell, { summary, ...timed })
    for (const { name, t, omega } of summary.names.length === 0 ? [] : sitesIn(summary)) {
      const peerId = peerIdOf(name!.author)
      this.#named.delete(peerId)
      this.#named.set(peerId, { ...name!, ...timed, summary, t, omega })
      if (this.#named.size > MAX_NAMED) this.#named.delete(this.#named.keys().next().value!)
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
    const { epochMs = 0, idleEpochMs = 0 } = chain()?.policy ?? {}
    const freshMs = pollMs + idleEpochMs + stalePeriods * Math.max(epochMs, 1000)
    this.#cells.clear()
    for (const summary of summaries) this.put(summary, freshMs)
    this.#final = { header, receivedAt: now(), staleAt: now() + freshMs }
  }

  /** Whether the site is in the fresh summary of its cell. */
  isFresh({ summary, staleAt }: NamedSite): boolean {
    return this.#cells.get(summary.cell)?.summary === summary && staleAt >= this.#init.now()
  }

  forget(before: number): void {
    for (const [peerId, { staleAt }] of this.#named) if (staleAt < before) this.#named.delete(peerId)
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
    const summary = this.#fresh().find((one) => one.cell === cell && one.names.length === 0)
    if (summary === undefined || omega !== this.#weigh().global.rhythm) return 0
    return (this.#init.chain()?.operators.find((operator) => operator.cell === cell)?.weight ?? 0) / summary.sites
  }

  #fresh(): SignedSummary[] {
    const now = this.#init.now()
    return [...this.#cells.values()].flatMap(({ summary, staleAt }) => (staleAt >= now ? summary : []))
  }

  #weigh(): Weighed {
    const chain = this.#init.chain()!
    const summaries = this.#fresh().sort((a, b) => (a.cell < b.cell ? -1 : 1))
    const inputs = [chain.operators, chain.policy, ...summaries]
    const last = this.#weighed
    if (last?.inputs.length === inputs.length && inputs.every((one, at) => one === last.inputs[at])) return last.result
    this.#weighed = { inputs, result: weigh(chain, summaries, this.#init.nameOf) }
    return this.#weighed.result
  }
}

function weigh(
  chain: Pick<MeshState, 'operators' | 'policy'>,
  summaries: readonly SignedSummary[],
  nameOf: SummaryViewInit['nameOf'],
): Weighed {
  const { all, counted, rhythm, parts, totalWeight } = countSites(chain, summaries)
  const threshold = dequantise(chain.policy.collapseThreshold)
  // The kernels order reports by `peer`, and the chain's order is that of the summaries.
  const reports = counted.map(({ weight, re, im }, at) => ({ peer: `${1e6 + at}`, weight, t: { re, im } }))
  const reporting = counted.reduce((sum, { weight }) => sum + weight, 0)
  const { median, dissenters } = decide(reports, { threshold, totalWeight })
  const { agreeing, agreeingWeight, collapsed } = sweptAgreement(counted, chain.policy.collapseThreshold, totalWeight)
  const inside = new Set(agreeing)
  const outside = new Set(
    collapsed ? counted.filter((site) => !inside.has(site)) : dissenters.map((peer) => counted[Number(peer) - 1e6]!),
  )
  const { re, im } = weightedSum([...reports, { peer: '', weight: totalWeight - reporting, t: { re: 0, im: 0 } }])
  const windows = counted.map(({ weight, name, summary }) => ({ weight, nEff: (name ?? summary).nEffMilli / 1000 }))
  const apart = all.filter(({ omega }) => omega !== rhythm)
  const byCell = Map.groupBy(counted, ({ summary }) => summary.cell)
  const named = counted.filter(({ name }) => name !== undefined)
  return {
    global: {
      ...pointOf([re, im]),
      median: pointOf([median.re, median.im]).t,
      collapsed,
      weightReporting: reporting / totalWeight,
      weightAgreeing: agreeingWeight / totalWeight,
      falseAlarm: globalFalseAlarm(windows, threshold),
      dissenters: namesOf([...outside], nameOf),
      ...(rhythm !== undefined && { rhythm, otherRhythm: namesOf(apart, nameOf) }),
    },
    cells: summaries.map(({ cell, sites, size }) => {
      const own = byCell.get(cell) ?? []
      const mean = (part: 0 | 1): number => own.reduce((sum, { t }) => sum + t[part], 0) / sites
      const dissenting = own.filter((site) => outside.has(site)).length
      return { cell, sites, reports: size, dissenting, ...pointOf([mean(0), mean(1)]) }
    }),
    sites: new Map(
      named.map((site) => [peerIdOf(site.name!.author), { weight: site.weight / parts, dissents: outside.has(site) }]),
    ),
  }
}

/** The sites of a large cell are counted, because its summary does not name them. */
function namesOf(sites: readonly WeightedSite[], nameOf: SummaryViewInit['nameOf']): string[] {
  const byCell = [...Map.groupBy(sites, ({ summary }) => summary)]
  return byCell
    .flatMap(([{ cell, names }, some]) =>
      names.length === 0
        ? `${some.length} of the cell ${cell}`
        : some.map(({ name }) => nameOf(peerIdOf(name!.author))),
    )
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
