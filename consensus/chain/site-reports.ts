import { sha256 } from '../../protocols/shared/sha256.ts'
import { compareBytes } from '../light/bytes.ts'
import { hex } from './cid.ts'
import { STALE_PERIODS } from './freshness.ts'
import { MAX_RHYTHMS } from './limits.ts'
import { compareSiteReports, groupsOf, merkleRoot, type Roster, type SiteReport } from './summaries/summary.ts'

/** A site that signs many reports for one epoch fills no more than this. Two already keep it out of a proposal. */
const MAX_OF_SITE = 2
/** The limit for reports that proposals name, since each member may have received other ones from such a site. */
const MAX_PROPOSED_OF_SITE = 8
/** A member waits for a site that has reported for one of this many latest final epochs. */
const LATELY_EPOCHS = 2

export interface HeldReport extends SiteReport {
  readonly digest: Uint8Array
  /** The author's key in hex. */
  readonly site: string
  heardAt: number
}

/** @param keys - at least one, and none twice */
export function rosterOf(keys: readonly Uint8Array[]): Roster {
  return { keys: new Set(keys.map(hex)), root: merkleRoot(keys.toSorted(compareBytes)) }
}

/** The reports of a cell's sites for the epochs around the current one. */
export class SiteReports {
  readonly #byDigest = new Map<string, HeldReport>()
  /** By epoch and site. */
  readonly #epochs = new Map<number, Map<string, HeldReport[]>>()
  /** The highest epoch of each site's reports. */
  readonly #latest = new Map<string, number>()
  readonly #isTooOld: (report: SiteReport) => boolean

  constructor(isTooOld: (report: SiteReport) => boolean) {
    this.#isTooOld = isTooOld
  }

  /** Forgets what is older than the last final epoch. */
  enter(height: number): void {
    for (const [digest, { epoch }] of this.#byDigest) if (epoch < height) this.#byDigest.delete(digest)
    for (const epoch of this.#epochs.keys()) if (epoch < height) this.#epochs.delete(epoch)
    for (const [site, epoch] of this.#latest) if (epoch <= height - LATELY_EPOCHS) this.#latest.delete(site)
  }

  /** A repeated report becomes fresh again. */
  put(report: SiteReport, now: number, isProposed: boolean): void {
    const digest = sha256(report.bytes)
    const known = this.find(digest)
    if (known !== undefined) return void (known.heardAt = now)
    const site = hex(report.author)
    const sites = this.#epochs.get(report.epoch) ?? new Map<string, HeldReport[]>()
    const others = sites.get(site) ?? []
    if (others.length >= (isProposed ? MAX_PROPOSED_OF_SITE : MAX_OF_SITE)) return
    const held = { ...report, digest, site, heardAt: now }
    this.#epochs.set(report.epoch, sites.set(site, [...others, held]))
    this.#byDigest.set(hex(digest), held)
    this.#latest.set(site, Math.max(report.epoch, this.#latest.get(site) ?? 0))
  }

  find(digest: Uint8Array): HeldReport | undefined {
    return this.#byDigest.get(hex(digest))
  }

  /** Whether a site that reported lately has not yet reported for this epoch. */
  isIncomplete(epoch: number, roster: Roster): boolean {
    return [...this.#latest].some(([site, latest]) => latest < epoch && roster.keys.has(site))
  }

  /**
   * Selects the reports for a summary: the fresh ones of sites that sent exactly one. If they do not all fit, the
   * policy's rhythm and the most common rhythms come first.
   */
  select(epoch: number, roster: Roster, limits: { now: number; most: number; rhythm: unknown }): HeldReport[] {
    const isFresh = (report: HeldReport): boolean =>
      limits.now - report.heardAt <= STALE_PERIODS * report.periodMs && !this.#isTooOld(report)
    const single = [...(this.#epochs.get(epoch)?.values() ?? [])].flatMap((all) => (all.length === 1 ? all : []))
    const usable = single.filter((report) => roster.keys.has(report.site) && isFresh(report)).sort(compareSiteReports)
    const rank = (group: HeldReport[]): number => (group[0]!.omega === limits.rhythm ? usable.length + 1 : group.length)
    const groups = groupsOf(usable).sort((a, b) => rank(b) - rank(a))
    const kept = groups.slice(0, MAX_RHYTHMS).flat()
    return kept.slice(0, limits.most).sort(compareSiteReports)
  }
}
