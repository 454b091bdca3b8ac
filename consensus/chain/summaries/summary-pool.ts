import { compareBytes } from '../../light/bytes.ts'
import { hex } from '../cid.ts'
import { isRepeated, STALE_PERIODS, type ReceiptTimes } from '../freshness.ts'
import { moveJudge, NoiseMeter, valueJudge } from '../pace.ts'
import { nextReference } from '../reference.ts'
import { reportersAfter, type OpenedReport } from '../reports.ts'
import { isCertified, sitesIn, type SignedSummary } from './summary.ts'
import type { Extension, MeshState, SiteValue } from '../types.ts'

/** Validators wait for a cell that has sent a summary for one of this many latest final epochs. */
const LATELY_EPOCHS = 2

export interface HeldSummary extends OpenedReport, ReceiptTimes {
  readonly summary: SignedSummary
  readonly bytes: Uint8Array
  readonly digest: Uint8Array
}

/**
 * The summaries that this node holds for the chain: the best one of each cell and epoch, and those that a vote names.
 * A cell may sign several summaries for an epoch, because each is a subset of the same reports. The best one is the
 * largest that the cell still repeats.
 */
export class SummaryPool {
  #state: MeshState
  readonly #byDigest = new Map<string, HeldSummary>()
  /** The best summary by epoch and cell. */
  readonly #best = new Map<number, Map<string, HeldSummary>>()
  /** The summaries that a vote names, which a better one must not displace. */
  readonly #named = new WeakSet<HeldSummary>()
  /** The summaries in the last block, by cell. */
  #counted = new Map<string, SignedSummary>()
  /** For each cell with a summary in the last block, the noise of its sites. */
  #noise = new Map<string, NoiseMeter[]>()
  /** The highest epoch of each cell's summaries. */
  readonly #latest = new Map<string, number>()

  constructor(state: MeshState) {
    this.#state = state
  }

  get size(): number {
    return this.#byDigest.size
  }

  /** @param included - the summaries of the block that led to the state */
  enter(state: MeshState, included: readonly SignedSummary[], isTimely: (epoch: number) => boolean, now: number): void {
    this.#state = state
    this.#noise = new Map(included.map((summary) => [summary.cell, this.#noiseAfter(summary, now)]))
    this.#counted = new Map(included.map((summary) => [summary.cell, summary]))
    for (const [digest, { epoch }] of this.#byDigest) if (!isTimely(epoch)) this.#byDigest.delete(digest)
    for (const epoch of this.#best.keys()) if (!isTimely(epoch)) this.#best.delete(epoch)
    for (const [cell, epoch] of this.#latest) if (epoch <= state.height - LATELY_EPOCHS) this.#latest.delete(cell)
  }

  /**
   * @param isNamed - whether a vote names the summary, so that it must be kept even if there is a better one
   * @returns a code when the summary is not kept
   */
  put(held: HeldSummary, isNamed: boolean): string | undefined {
    const { summary, epoch } = held
    const reporters = epoch > this.#state.height ? reportersAfter(this.#state) : this.#state.reporters
    if (!isCertified(summary, reporters)) return 'E_SUMMARY_SIGNERS'
    this.#latest.set(summary.cell, Math.max(epoch, this.#latest.get(summary.cell) ?? 0))
    const cells = this.#best.get(epoch) ?? new Map<string, HeldSummary>()
    const former = cells.get(summary.cell)
    if (former === held) return undefined
    const isBest = former === undefined || !isCertified(former.summary, reporters) || displaces(held, former)
    if (!isBest && !isNamed) return 'E_REPORT_KNOWN'
    if (isNamed) this.#named.add(held)
    if (isBest) this.#best.set(epoch, cells.set(summary.cell, held))
    if (isBest && former !== undefined && !this.#named.has(former)) this.#byDigest.delete(hex(former.digest))
    this.#byDigest.set(hex(held.digest), held)
    return undefined
  }

  /** @param digest - sha-256 of the envelope, in hex */
  find(digest: string): HeldSummary | undefined {
    return this.#byDigest.get(digest)
  }

  /** Keeps a summary that the next block must carry. */
  keep(digest: string): void {
    const held = this.#byDigest.get(digest)
    if (held !== undefined) this.#named.add(held)
  }

  /** Names the best summary of each cell for the next height, under the number of the cell's first member. */
  names(now: number): Extension['reports'] {
    const reporters = reportersAfter(this.#state)
    // A summary that came early was checked against the members of an earlier epoch.
    const valid = this.#bestOf(this.#state.height + 1).filter(
      (held) => isCertified(held.summary, reporters) && isRepeated(held, held.summary.periodMs, now),
    )
    for (const held of valid) this.#named.add(held)
    return valid
      .map(({ summary, digest }) => [reporters.findIndex(({ cell }) => cell === summary.cell), digest] as const)
      .sort(([a], [b]) => a - b)
  }

  /**
   * Whether a summary for the current epoch has other values than the last counted summary of its cell.
   *
   * @param restedMs - the time since the last epoch
   */
  isMoving(restedMs: number): boolean {
    const { height, policy } = this.#state
    return [height, height + 1].some((epoch) => {
      const hasMoved = valueJudge(policy, nextReference(this.#state), moveJudge(policy, restedMs))
      return this.#bestOf(epoch).some(({ summary }) => {
        const noise = this.#noise.get(summary.cell)
        const isNews = (from: SiteValue, to: SiteValue, site: number): boolean =>
          noise?.[site]?.covers(from, to, policy, restedMs) !== true && hasMoved(from, to)
        return differs(summary, this.#counted.get(summary.cell), isNews)
      })
    })
  }

  /** Whether a cell that sent a summary lately has not yet sent one for the epoch that is decided now. */
  get isIncomplete(): boolean {
    return [...this.#latest.values()].some((epoch) => epoch <= this.#state.height)
  }

  #noiseAfter(summary: SignedSummary, now: number): NoiseMeter[] {
    const counted = this.#counted.get(summary.cell)
    const known = counted !== undefined && hasSameSites(summary, counted) ? this.#noise.get(summary.cell) : undefined
    return sitesIn(summary).map((site, at) => {
      const meter = known?.[at] ?? new NoiseMeter()
      meter.note(site, this.#state.policy, now)
      return meter
    })
  }

  #bestOf(epoch: number): HeldSummary[] {
    return [...(this.#best.get(epoch)?.values() ?? [])]
  }
}

type Ranked = Pick<HeldSummary, 'summary' | 'digest'>

/** A total order, so that validators who have seen the same summaries name the same one. */
export function isBetter(one: Ranked, than: Ranked): boolean {
  return (than.summary.size - one.summary.size || compareBytes(one.digest, than.digest)) < 0
}

function displaces(held: HeldSummary, former: HeldSummary): boolean {
  // A summary from the write-ahead log was not heard at all.
  if (held.heardAt === -Infinity) return false
  return Math.abs(held.heardAt - former.heardAt) > STALE_PERIODS * former.summary.periodMs || isBetter(held, former)
}

function hasSameSites(one: SignedSummary, other: SignedSummary): boolean {
  return one.sites === other.sites && one.size === other.size
}

function differs(
  summary: SignedSummary,
  counted: SignedSummary | undefined,
  isNews: (from: SiteValue, to: SiteValue, site: number) => boolean,
): boolean {
  if (counted === undefined || !hasSameSites(summary, counted)) return true
  const before = sitesIn(counted)
  return sitesIn(summary).some((site, at) => site.omega !== before[at]!.omega || isNews(before[at]!, site, at))
}
