import { equals } from 'uint8arrays/equals'
import { countedAmong, nextReference } from '../../../../consensus/chain/reference.ts'
import { agreementOf, countsSites, hasSummaries, sitesOf } from '../../../../consensus/chain/sites.ts'
import type { MeshState } from '../../../../consensus/chain/types.ts'
import type { Member } from '../../../../protocols/admission/index.ts'
import { isMeanOfHalves, type PhaseReport } from '../../../../protocols/phase/index.ts'
import type { GlobalCoherence, ReportRow } from '../schemas.ts'
import { CutOff, type Contact } from '../cut-off.ts'
import { decide, type Decision } from '../global/decision.ts'
import { dequantise, type QuantisedT } from '../global/quantise.ts'
import { orderedReports, type WeightedReport } from '../global/reports.ts'
import { weightedSum } from '../global/weighted-sum.ts'
import { falseAlarm, globalFalseAlarm, syncFalseAlarm } from '../statistics.ts'
import { SummaryView, type NamedSite } from '../summaries/view.ts'

/** The limit on authors. Beyond it, the least recently heard author is dropped. */
export const MAX_AUTHORS = 4096
/** An operator's weight is cut into this many parts before it is split over its nodes: 1/n exact up to n = 16. */
const WEIGHT_PARTS = 720_720
/** A node that fell silent is shown as stale for this long, then forgotten. */
const FORGET_AFTER_MS = 10 * 60_000

type Chain = Pick<MeshState, 'operators' | 'policy' | 'reference'>

export interface ReportPoolInit {
  /** The chain's state, which names the signal sites and the rhythm; undefined while it is not known. */
  chain?: () => Chain | undefined
  /** The operators' weights by cell, from the chain's current state or its genesis. */
  operators: () => readonly { cell: string; weight: number }[]
  /** I_c of the mesh. */
  collapseThreshold: number
  /** What admission proved of a peer; undefined until we met it. */
  member: (peerId: string) => Member | undefined
  /** A report older than this many of its author's periods is stale. */
  stalePeriods: number
  /** By default, the node hears the whole mesh. */
  contact?: () => Contact
  /** Monotonic clock, ms. */
  now: () => number
}

interface Entry {
  report: PhaseReport
  receivedAt: number
}

/** The last value of a node, from its report or from a summary. */
interface Heard extends Pick<NamedSite, 't' | 'isLight' | 'isCollapsed' | 'nEffMilli'> {
  omega: number | undefined
  cell?: string
  ageMs: number
  isFresh: boolean
}

interface Weighed {
  reports: Map<string, WeightedReport>
  /** The author's share of one unit of an operator's weight, in parts. */
  parts: number
  /** the weight of all operators, in parts */
  whole: number
  rhythm: number | undefined
  /** The peer ids of the sites on another rhythm. */
  apart: string[]
}

/** Holds the latest report of every author, and computes the mesh's value from them (docs/internals/coherence.md P7, P8, P11). */
export class ReportPool {
  /** In a mesh with summaries, the value comes from these, and the reports are only those of this node's cell. */
  readonly summaries: SummaryView
  readonly #entries = new Map<string, Entry>()
  readonly #init: ReportPoolInit
  readonly #cutOff: CutOff

  constructor(init: ReportPoolInit) {
    this.#init = init
    this.#cutOff = new CutOff(init.contact ?? (() => ({ isCutOff: false, silenceMs: 0 })), init.now)
    this.summaries = new SummaryView({ ...init, chain: () => init.chain?.() })
  }

  get isSummarised(): boolean {
    return hasSummaries(this.#init.chain?.()?.policy ?? {})
  }

  get size(): number {
    return this.#entries.size
  }

  /** The number of nodes whose values are fresh, including those that a summary does not name. */
  get freshReports(): number {
    return Math.max(this.summaries.reports, this.rows().filter(({ state }) => state === 'fresh').length)
  }

  /** A repeated report counts as fresh again. @returns false if the author has already sent a later report */
  put(peerId: string, report: PhaseReport): boolean {
    const last = this.#entries.get(peerId)
    if (last !== undefined && last.report.seq > report.seq) return false
    this.#entries.delete(peerId)
    this.#entries.set(peerId, {
      report: last?.report.seq === report.seq ? last.report : report,
      receivedAt: this.#init.now(),
    })
    const oldest = this.#entries.keys().next().value
    if (this.#entries.size > MAX_AUTHORS && oldest !== undefined) this.#entries.delete(oldest)
    return true
  }

  global(): GlobalCoherence {
    this.#forget()
    if (this.isSummarised) return this.#cutOff.judge(this.summaries.global())
    const all = this.#weighed()
    return this.#cutOff.judge(this.#valueOf(all), this.#bySites === undefined && all.reports.size === 1)
  }

  #valueOf(all: Weighed): GlobalCoherence {
    const { whole, rhythm, apart } = all
    const nameOf = (peerId: string): string => this.#init.member(peerId)?.name ?? peerId
    const reports = [...all.reports.values()]
    const reporting = reports.reduce((sum, { weight }) => sum + weight, 0)
    const { median, collapsed, agreeingWeight, dissenters } = this.#decision(all)
    // The silent part of the weight counts as zero: nobody raises T_global by silencing others.
    const t = weightedSum([...reports, { peer: '', weight: whole - reporting, t: { re: 0, im: 0 } }])
    const pair = complex(t)
    return {
      t: pair,
      magnitudeSquared: pair[0] ** 2 + pair[1] ** 2,
      median: complex(median),
      collapsed,
      weightReporting: reporting / whole,
      weightAgreeing: agreeingWeight / whole,
      falseAlarm: globalFalseAlarm(
        reports.map(({ peer, weight }) => ({ weight, nEff: (this.#entries.get(peer)?.report.nEffMilli ?? 0) / 1000 })),
        this.#init.collapseThreshold,
      ),
      dissenters: dissenters.map(nameOf),
      ...(rhythm !== undefined && { rhythm, otherRhythm: apart.map(nameOf).sort() }),
    }
  }

  rows(): ReportRow[] {
    this.#forget()
    const shares = this.isSummarised ? this.summaries.sites : this.#shares()
    const heard = new Map([...this.#entries].map(([peerId, entry]) => [peerId, this.#heardIn(entry)]))
    // The rows must add up to the mesh's value, so a summary takes precedence over a newer report.
    for (const [peerId, site] of this.summaries.named)
      if (this.summaries.isFresh(site) || heard.get(peerId)?.isFresh !== true) heard.set(peerId, this.#heardOf(site))
    return [...heard].map(([peerId, { t, isLight, isCollapsed, nEffMilli, omega, ageMs, isFresh, cell }]) => {
      const member = this.#init.member(peerId)
      const pair = complex({ re: t[0], im: t[1] })
      const magnitudeSquared = pair[0] ** 2 + pair[1] ** 2
      return {
        peerId,
        name: member?.name ?? peerId,
        role: member?.role ?? (isLight || cell === undefined ? 'light' : 'full'),
        cell: member?.cell ?? cell ?? '',
        weight: shares.get(peerId)?.weight ?? this.#unnamedWeight(peerId, omega),
        t: pair,
        magnitudeSquared,
        collapsed: isCollapsed,
        falseAlarm: (isLight ? falseAlarm : syncFalseAlarm)(nEffMilli / 1000, magnitudeSquared),
        ageSeconds: ageMs / 1000,
        state: isFresh ? 'fresh' : 'stale',
        dissents: shares.get(peerId)?.dissents ?? false,
        ...(omega !== undefined && { omega }),
      }
    })
  }

  /** The weight of a site of this node's cell, if the cell's summary is too large to name its sites. */
  #unnamedWeight(peerId: string, omega: number | undefined): number {
    const cell = this.isSummarised && this.isSiteReporting(peerId) ? this.#init.member(peerId)?.cell : undefined
    return cell === undefined ? 0 : this.summaries.unnamedWeight(cell, omega)
  }

  #shares(): SummaryView['sites'] {
    const all = this.#weighed()
    const dissenters = new Set(this.#decision(all).dissenters)
    const shareOf = ({ peer, weight }: WeightedReport) => ({
      weight: weight / all.parts,
      dissents: dissenters.has(peer),
    })
    return new Map([...all.reports].map(([peerId, report]) => [peerId, shareOf(report)]))
  }

  #heardIn(entry: Entry): Heard {
    const { sync: t, master, collapsed, nEffMilli, omega } = entry.report
    const timing = { ageMs: this.#ageMs(entry), isFresh: this.#isFresh(entry) }
    return { t, isLight: master === null, isCollapsed: collapsed.sync, nEffMilli, omega, ...timing }
  }

  #heardOf(site: NamedSite): Heard {
    return { ...site, cell: site.summary.cell, ageMs: this.#ageMs(site), isFresh: this.summaries.isFresh(site) }
  }

  /** Seconds since the author's last report, or since the last summary that named it; null when there was none. */
  ageSeconds(peerId: string): number | null {
    const ages = [this.#entries.get(peerId), this.summaries.site(peerId)].flatMap((one) =>
      one ? this.#ageMs(one) : [],
    )
    return ages.length === 0 ? null : Math.min(...ages) / 1000
  }

  /** Whether this node has a fresh report of the peer that could count for a site. */
  isSiteReporting(peerId: string): boolean {
    const entry = this.#entries.get(peerId)
    if (entry === undefined || !this.#isFresh(entry)) return false
    return this.#init.member(peerId)?.role === 'light' ? entry.report.epoch > 0 : isMeanOfHalves(entry.report)
  }

  /** The peer ids of a cell's full nodes whose reports are fresh and can be weighed. */
  reporting(cell: string): string[] {
    return this.#byCell().get(cell) ?? []
  }

  #byCell(): Map<string, string[]> {
    const cells = new Map<string, string[]>()
    for (const [peerId, entry] of this.#entries) {
      const member = this.#init.member(peerId)
      if (member?.role !== 'full' || !this.#isFresh(entry) || !isMeanOfHalves(entry.report)) continue
      cells.set(member.cell, [...(cells.get(member.cell) ?? []), peerId])
    }
    return cells
  }

  /** The chain's state, if the chain uses the arithmetic `sites`. */
  get #bySites(): Chain | undefined {
    const chain = this.#init.chain?.()
    return chain !== undefined && countsSites(chain.policy) ? chain : undefined
  }

  /** Only full nodes of an operator with weight are weighed, in equal parts of the operator's weight. */
  #weighed(): Weighed {
    const [operators, chain, cells] = [this.#init.operators(), this.#bySites, this.#byCell()]
    const totalWeight = operators.reduce((sum, { weight }) => sum + weight, 0)
    const parts = Math.min(WEIGHT_PARTS, Math.floor((2 ** 33 - 1) / totalWeight))
    const sitesByCell = new Map(chain?.operators.map((operator) => [operator.cell, sitesOf(operator)]))
    const all = operators.flatMap(({ cell, weight }) => {
      const [peers, sites] = [cells.get(cell) ?? [], sitesByCell.get(cell)]
      return peers.flatMap((peer) => {
        const { report } = this.#entries.get(peer)!
        if (sites?.some((site) => equals(site, report.author)) === false) return []
        const share = Math.floor((weight * parts) / (sites ?? peers).length)
        return {
          peer,
          weight: share,
          t: quantised(report),
          omega: report.omega,
          ...(report.reference && { reference: report.reference }),
        }
      })
    })
    const { counted, rhythm } =
      chain === undefined ? { counted: all, rhythm: undefined } : countedAmong(all, chain.policy, nextReference(chain))
    const reports = new Map(counted.map((report) => [report.peer, report]))
    const apart = all.filter(({ peer, omega }) => !reports.has(peer) && omega !== rhythm).map(({ peer }) => peer)
    return { reports, parts, whole: totalWeight * parts, rhythm, apart }
  }

  #decision({ reports, whole }: Weighed): Decision {
    const all = [...reports.values()]
    const policy = this.#bySites?.policy
    const threshold = policy === undefined ? this.#init.collapseThreshold : dequantise(policy.collapseThreshold)
    const aroundMedian = decide(all, { threshold, totalWeight: whole })
    if (policy === undefined) return aroundMedian
    const points = orderedReports(all).map(({ peer, weight, t }) => ({ peer, weight, ...t }))
    const { agreeing, agreeingWeight, collapsed } = agreementOf(points, policy.collapseThreshold, whole)
    const outside = points
      .filter((point) => !agreeing.includes(point) && !this.#entries.get(point.peer)?.report.isWarming)
      .map(({ peer }) => peer)
    return { ...aroundMedian, agreeingWeight, collapsed, dissenters: collapsed ? outside : aroundMedian.dissenters }
  }

  #forget(): void {
    this.summaries.forget(this.#init.now() - FORGET_AFTER_MS)
    for (const [peerId, entry] of this.#entries) if (this.#ageMs(entry) > FORGET_AFTER_MS) this.#entries.delete(peerId)
  }

  #ageMs(entry: Pick<Entry, 'receivedAt'>): number {
    return this.#init.now() - entry.receivedAt
  }

  #isFresh(entry: Entry): boolean {
    return this.#ageMs(entry) <= this.#init.stalePeriods * entry.report.periodMs
  }
}

function quantised(report: PhaseReport): QuantisedT {
  return { re: report.sync[0], im: report.sync[1] }
}

function complex(t: QuantisedT): [re: number, im: number] {
  return [dequantise(t.re), dequantise(t.im)]
}
