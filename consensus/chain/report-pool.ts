import { sha256 } from '../../protocols/shared/sha256.ts'
import { compareBytes } from '../light/bytes.ts'
import { maxNames } from './certificate.ts'
import { extensionCodec } from './certificate-codec.ts'
import { hex } from './cid.ts'
import { isRepeated, maxAgeMs, type ReceiptTimes } from './freshness.ts'
import { MAX_REPORT_BYTES, MAX_TIME } from './limits.ts'
import { moveJudge, valueJudge } from './pace.ts'
import { nextReference, siteValueOf } from './reference.ts'
import { isReadable, reportersAfter, type Named, type OpenedReport, type OpenReport } from './reports.ts'
import { countsSites, hasSummaries, knowsSites } from './sites.ts'
import { SummaryPool } from './summaries/summary-pool.ts'
import { isSummary } from './summaries/summary.ts'
import type { Extension, MeshState, Reporter, SiteValue } from './types.ts'

/**
 * The epochs kept before and after the last final one. Peers request old reports, and peers that are ahead send early
 * ones.
 */
const EPOCHS_BEFORE = 1
const EPOCHS_AFTER = 2
/** Two reports prove that an author has equivocated, and more prove nothing further. */
const MAX_OF_AUTHOR = 2
/** Validators wait for a member that has reported for one of this many latest final epochs. */
const LATELY_EPOCHS = 2
/** The period of a report that states none. */
const LONGEST_PERIOD_MS = 60_000

interface PooledReport extends OpenedReport, ReceiptTimes {
  readonly bytes: Uint8Array
  readonly digest: Uint8Array
}

interface Epoch {
  readonly byDigest: Map<string, PooledReport>
  readonly byAuthor: Map<string, readonly PooledReport[]>
}

/**
 * The signed reports that this node holds for the chain, by epoch and author: at most two of each author that the
 * chain has as a member, so 4 MiB with a thousand of them. In a mesh with summaries it holds those instead.
 */
export class ReportPool {
  readonly #open: OpenReport
  readonly #now: () => number
  readonly #summaries: SummaryPool
  #state: MeshState
  #enteredAt = 0
  /** whose reports of the epoch that is decided now are named */
  #reporters: readonly Reporter[] = []
  readonly #epochs = new Map<number, Epoch>()
  /** The hex digests of reports that a block must carry. They are accepted regardless of the limit per author. */
  #wanted: ReadonlySet<string> = new Set()
  /** keys in hex; made for the first report of an epoch, which a node that catches up never sees */
  #members: ReadonlySet<string> | undefined
  /** what the reports in the last block said, by author */
  #counted = new Map<string, SiteValue>()
  /** The highest epoch of each member's reports, by key in hex. Reports that were too late for their block count too. */
  readonly #latest = new Map<string, number>()

  /** @param now - the clock that dates this validator's votes. Without one, nothing ages. */
  constructor(state: MeshState, open: OpenReport, now: () => number = () => 0) {
    this.#now = now
    this.#state = state
    this.#open = open
    this.#summaries = new SummaryPool(state)
    this.enter(state)
  }

  /** After an epoch: forgets what it is too late for. */
  enter(state: MeshState, block: readonly Uint8Array[] = []): void {
    // A node that only follows holds no reports, so it hashes none.
    const included =
      this.#epochs.size + this.#summaries.size === 0
        ? []
        : block.flatMap((bytes) => this.find(hex(sha256(bytes))) ?? [])
    this.#counted = new Map(included.map((report) => [hex(report.author), siteValueOf(report)]))
    this.#state = state
    this.#enteredAt = this.#now()
    const summaries = included.flatMap(({ summary }) => summary ?? [])
    this.#summaries.enter(state, summaries, (epoch) => this.#isTimely(epoch), this.#enteredAt)
    this.#reporters = reportersAfter(state)
    this.#wanted = new Set()
    this.#members = undefined
    for (const epoch of this.#epochs.keys()) if (!this.#isTimely(epoch)) this.#epochs.delete(epoch)
    for (const [author, epoch] of this.#latest) if (epoch <= state.height - LATELY_EPOCHS) this.#latest.delete(author)
  }

  /**
   * Takes a report in, its signature and numbers checked here unless the caller has. A repeated report becomes fresh again.
   *
   * @returns a code when it is not: `E_REPORT_KNOWN` for one that is here, or a third of its author
   */
  put(bytes: Uint8Array, checked?: OpenedReport): string | undefined {
    return this.#put(bytes, checked, this.#now())
  }

  #put(bytes: Uint8Array, checked: OpenedReport | undefined, heardAt: number): string | undefined {
    if (bytes.byteLength > MAX_REPORT_BYTES && !isSummary(bytes)) return 'E_REPORT_MALFORMED'
    const digest = sha256(bytes)
    const name = hex(digest)
    const known = this.find(name)
    if (known !== undefined) {
      if (heardAt > -Infinity) this.#repeated(known, heardAt)
      return 'E_REPORT_KNOWN'
    }
    const report = checked ?? this.#open(bytes, name)
    if (report === undefined) return 'E_REPORT_MALFORMED'
    if (!this.#isTimely(report.epoch) || !isReadable(report, this.#state)) return 'E_REPORT_EPOCH'
    const { summary } = report
    if (summary !== undefined)
      return this.#summaries.put({ ...report, summary, bytes, digest, heardAt }, this.#wanted.has(name))
    // Validators of earlier releases would refuse a block with such a report, so it must not be named.
    if (report.omega !== undefined && !knowsSites(this.#state)) return 'E_REPORT_EPOCH'
    const author = hex(report.author)
    this.#members ??= membersOf(this.#state)
    if (!this.#members.has(author)) return 'E_REPORT_UNCOUNTED'
    this.#latest.set(author, Math.max(report.epoch, this.#latest.get(author) ?? 0))
    const { byDigest, byAuthor } = this.#epoch(report.epoch)
    const others = byAuthor.get(author) ?? []
    if (others.length >= MAX_OF_AUTHOR && !this.#wanted.has(name)) return 'E_REPORT_KNOWN'
    const held = { ...report, bytes, digest, heardAt }
    byDigest.set(name, held)
    byAuthor.set(author, [...others, held])
    return undefined
  }

  #repeated(held: PooledReport, heardAt: number): void {
    held.heardAt = heardAt
    // A summary that is kept only for a vote may now be the best one again.
    const summary = this.#summaries.find(hex(held.digest))
    if (summary !== undefined) this.#summaries.put(summary, false)
  }

  /**
   * Takes in a report that one of this validator's own votes named before a restart. A block may have to carry it, but no
   * new vote names it until it is repeated.
   */
  restore(bytes: Uint8Array): void {
    const name = hex(sha256(bytes))
    if (isSummary(bytes)) this.#wanted = new Set([...this.#wanted, name])
    this.#summaries.keep(name)
    this.#put(bytes, undefined, -Infinity)
  }

  /** @param digest - sha-256 of the envelope, in hex */
  find(digest: string): PooledReport | undefined {
    for (const { byDigest } of this.#epochs.values()) {
      const found = byDigest.get(digest)
      if (found !== undefined) return found
    }
    return this.#summaries.find(digest)
  }

  /** @returns the envelopes of the requested reports that are in the pool */
  read(epoch: number, digests: readonly Uint8Array[]): Uint8Array[] {
    return digests.flatMap((digest) => {
      const held = this.find(hex(digest))
      return held?.epoch === epoch ? [held.bytes] : []
    })
  }

  /**
   * What this validator's precommit of the next height says.
   *
   * @param openedAt - when the last epoch was decided. A summary has no date, so its reports may be as old as that.
   * @param clocks - the values of the reporters' clocks
   */
  extension(time: number, openedAt = time, clocks?: Uint8Array): Uint8Array {
    const { policy } = this.#state
    const summaries = () => (time - openedAt > maxAgeMs(policy) ? [] : this.#summaries.names(this.#now()))
    const reports = hasSummaries(policy) ? summaries() : this.#names(this.#now())
    return extensionCodec.encode({
      time: Math.min(Math.max(0, Math.floor(time)), MAX_TIME),
      reports,
      ...(clocks && { clocks }),
    })
  }

  #names(now: number): Extension['reports'] {
    const held = this.#epochs.get(this.#state.height + 1)?.byAuthor
    const digests = this.#reporters.map(({ key }) =>
      (held?.get(hex(key)) ?? [])
        .filter((one) => isRepeated(one, one.periodMs ?? LONGEST_PERIOD_MS, now))
        .slice(0, MAX_OF_AUTHOR)
        .map(({ digest }) => digest)
        .sort(compareBytes),
    )
    // Second reports of an author never take the room of another's first.
    let room = maxNames(this.#state.validators.length) - digests.filter(({ length }) => length > 0).length
    return digests.flatMap((of, reporter) =>
      of.filter((_, at) => at === 0 || room-- > 0).map((digest) => [reporter, digest] as const),
    )
  }

  /**
   * Marks the reports that the next block must carry. An author can send three different reports so that each validator
   * holds a different two. The builder must accept those that it lacks, or one liar could stop everyone from building.
   */
  want(named: readonly Named[]): void {
    this.#wanted = new Set(named.map(({ digest }) => hex(digest)))
    for (const digest of this.#wanted) this.#summaries.keep(digest)
  }

  /** @returns those of the named reports that are not here */
  missing(named: readonly Named[]): Named[] {
    return named.filter(({ digest }) => this.find(hex(digest)) === undefined)
  }

  /** Whether a report for the current epoch has a different T from its author's last counted report. */
  get isMoving(): boolean {
    const { policy } = this.#state
    if (hasSummaries(policy)) return this.#summaries.isMoving(Math.abs(this.#now() - this.#enteredAt))
    const hasMoved = valueJudge(policy, nextReference(this.#state), moveJudge(policy, 0))
    const isNews = (report: PooledReport): boolean => {
      const last = this.#counted.get(hex(report.author))
      return last === undefined || hasMoved(last, report)
    }
    return [this.#state.height, this.#state.height + 1].some((epoch) => {
      const byAuthor = this.#epochs.get(epoch)?.byAuthor
      return this.#reporters.some(({ key }) => byAuthor?.get(hex(key))?.some(isNews) === true)
    })
  }

  /** Whether a member that reported lately has not yet reported for the epoch that is decided now. */
  get isIncomplete(): boolean {
    const { policy, height } = this.#state
    if (hasSummaries(policy)) return this.#summaries.isIncomplete
    return countsSites(policy) && this.#reporters.some(({ key }) => (this.#latest.get(hex(key)) ?? Infinity) <= height)
  }

  get size(): number {
    return [...this.#epochs.values()].reduce((sum, { byDigest }) => sum + byDigest.size, this.#summaries.size)
  }

  #isTimely(epoch: number): boolean {
    const { height } = this.#state
    return epoch >= height - EPOCHS_BEFORE && epoch <= height + EPOCHS_AFTER
  }

  #epoch(epoch: number): Epoch {
    const known = this.#epochs.get(epoch) ?? { byDigest: new Map(), byAuthor: new Map() }
    this.#epochs.set(epoch, known)
    return known
  }
}

/** Includes members that have just left, because they still report for the previous epoch. */
function membersOf({ operators, reporters }: MeshState): Set<string> {
  return new Set([...operators.flatMap(({ members }) => members), ...reporters.map(({ key }) => key)].map(hex))
}
