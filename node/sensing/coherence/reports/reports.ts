import type { Member } from '../../../../protocols/admission/index.ts'
import { isMeanOfHalves, type PhaseReport } from '../../../../protocols/phase/index.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { GlobalCoherence, ReportRow } from '../schemas.ts'
import { CutOff, type Contact } from '../cut-off.ts'
import { dequantise, falseAlarm, syncFalseAlarm } from '../../phase/index.ts'
import { SummaryView, type NamedSite, type SummaryViewInit } from '../summaries/view.ts'

/** The limit on authors. Beyond it, the least recently heard author is dropped. */
export const MAX_AUTHORS = 4096
/** A node that fell silent is shown as stale for this long, then forgotten. */
const FORGET_AFTER_MS = 10 * 60_000

export interface ReportPoolInit extends SummaryViewInit {
  /** What admission proved of a peer; undefined until we met it. */
  member: (peerId: string) => Member | undefined
  /** By default, the node hears the whole mesh. */
  contact?: () => Contact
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

/** Holds the latest report of every site of this node's cell, and the summaries of all cells. */
export class ReportPool {
  /** The mesh's value comes from these (docs/internals/coherence.md P7, P8, P11). */
  readonly summaries: SummaryView
  readonly #entries = new BoundedMap<string, Entry>(MAX_AUTHORS)
  readonly #init: ReportPoolInit
  readonly #cutOff: CutOff

  constructor(init: ReportPoolInit) {
    this.#init = init
    this.#cutOff = new CutOff(init.contact ?? (() => ({ isCutOff: false, silenceMs: 0 })), init.now)
    this.summaries = new SummaryView(init)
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
    this.#entries.renew(peerId, {
      report: last?.report.seq === report.seq ? last.report : report,
      receivedAt: this.#init.now(),
    })
    return true
  }

  global(): GlobalCoherence {
    this.#forget()
    return this.#cutOff.judge(this.summaries.global())
  }

  rows(): ReportRow[] {
    this.#forget()
    const shares = this.summaries.sites
    const heard = new Map([...this.#entries].map(([peerId, entry]) => [peerId, this.#heardIn(entry)]))
    // The rows must add up to the mesh's value, so a summary takes precedence over a newer report.
    for (const [peerId, site] of this.summaries.named)
      if (this.summaries.isFresh(site) || heard.get(peerId)?.isFresh !== true) heard.set(peerId, this.#heardOf(site))
    return [...heard].map(([peerId, { t, isLight, isCollapsed, nEffMilli, omega, ageMs, isFresh, cell }]) => {
      const member = this.#init.member(peerId)
      const pair: [number, number] = [dequantise(t[0]), dequantise(t[1])]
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
    const cell = this.isSiteReporting(peerId) ? this.#init.member(peerId)?.cell : undefined
    return cell === undefined ? 0 : this.summaries.unnamedWeight(cell, omega)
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
    return [...this.#entries.keys()].filter((peerId) => {
      const member = this.#init.member(peerId)
      return member?.role === 'full' && member.cell === cell && this.isSiteReporting(peerId)
    })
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
