import { sha256 } from '../../protocols/shared/sha256.ts'
import { extensionCodec } from './certificate-codec.ts'
import { hex } from './cid.ts'
import { maxAgeMs } from './freshness.ts'
import { MAX_REPORT_BYTES, MAX_TIME } from './limits.ts'
import { isReadable, type Named, type OpenedReport, type OpenReport } from './reports.ts'
import { hasSummaries } from './sites.ts'
import { SummaryPool } from './summaries/summary-pool.ts'
import { isSummary } from './summaries/summary.ts'
import type { MeshState } from './types.ts'

/**
 * The epochs kept before and after the last final one. Peers request old summaries, and peers that are ahead send early
 * ones.
 */
const EPOCHS_BEFORE = 1
const EPOCHS_AFTER = 2

interface PooledReport extends OpenedReport {
  readonly bytes: Uint8Array
}

/** The summaries that this node holds for the chain, and any single reports that a block must still carry. */
export class ReportPool {
  readonly #open: OpenReport
  readonly #now: () => number
  readonly #summaries: SummaryPool
  #state: MeshState
  #enteredAt = 0
  /**
   * By digest in hex. This node names none of these, but until a stored chain has switched to summaries, the votes of other
   * releases do. The chain would halt if the next block could not carry them.
   */
  readonly #singles = new Map<string, PooledReport>()
  /** The hex digests of what a block must carry. It is accepted regardless of the limits of the pool. */
  #wanted = new Set<string>()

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
    // A node that only follows holds no summaries, so it hashes none.
    const included =
      this.#summaries.size === 0 ? [] : block.flatMap((bytes) => this.find(hex(sha256(bytes)))?.summary ?? [])
    this.#state = state
    this.#enteredAt = this.#now()
    this.#summaries.enter(state, included, (epoch) => this.#isTimely(epoch), this.#enteredAt)
    this.#wanted = new Set()
    for (const [digest, { epoch }] of this.#singles) if (!this.#isTimely(epoch)) this.#singles.delete(digest)
  }

  /**
   * Takes a summary or a wanted report in, its signature and numbers checked here unless the caller has. A repeated summary
   * becomes fresh again.
   *
   * @returns a code when it is not: `E_REPORT_KNOWN` for one that is here
   */
  put(bytes: Uint8Array, checked?: OpenedReport): string | undefined {
    return this.#put(bytes, checked, this.#now())
  }

  #put(bytes: Uint8Array, checked: OpenedReport | undefined, heardAt: number): string | undefined {
    if (bytes.byteLength > MAX_REPORT_BYTES && !isSummary(bytes)) return 'E_REPORT_MALFORMED'
    const digest = sha256(bytes)
    const name = hex(digest)
    const known = this.#summaries.find(name)
    if (known !== undefined && heardAt > -Infinity) {
      known.heardAt = heardAt
      // A summary that is kept only for a vote may now be the best one again.
      this.#summaries.put(known, false)
    }
    if (this.find(name) !== undefined) return 'E_REPORT_KNOWN'
    const report = checked ?? this.#open(bytes, name)
    if (report === undefined) return 'E_REPORT_MALFORMED'
    if (!this.#isTimely(report.epoch) || !isReadable(report, this.#state)) return 'E_REPORT_EPOCH'
    const [{ summary }, isWanted] = [report, this.#wanted.has(name)]
    if (summary !== undefined) return this.#summaries.put({ ...report, summary, bytes, digest, heardAt }, isWanted)
    if (!isWanted) return 'E_REPORT_UNCOUNTED'
    this.#singles.set(name, { ...report, bytes })
    return undefined
  }

  /**
   * Takes in what one of this validator's own votes named before a restart. A block may have to carry it, but no new vote
   * names it until it is repeated.
   */
  restore(bytes: Uint8Array): void {
    const name = hex(sha256(bytes))
    this.#wanted.add(name)
    this.#summaries.keep(name)
    this.#put(bytes, undefined, -Infinity)
  }

  /** @param digest - sha-256 of the envelope, in hex */
  find(digest: string): PooledReport | undefined {
    return this.#summaries.find(digest) ?? this.#singles.get(digest)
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
    const namesAny = hasSummaries(policy) && time - openedAt <= maxAgeMs(policy)
    return extensionCodec.encode({
      time: Math.min(Math.max(0, Math.floor(time)), MAX_TIME),
      reports: namesAny ? this.#summaries.names(this.#now()) : [],
      ...(clocks && { clocks }),
    })
  }

  /**
   * Marks what the next block must carry. A cell can sign so many different summaries that each validator holds other
   * ones. The builder must accept those that it lacks, or one liar could stop everyone from building.
   */
  want(named: readonly Named[]): void {
    this.#wanted = new Set(named.map(({ digest }) => hex(digest)))
    for (const digest of this.#wanted) this.#summaries.keep(digest)
  }

  /** @returns those of the named reports that are not here */
  missing(named: readonly Named[]): Named[] {
    return named.filter(({ digest }) => this.find(hex(digest)) === undefined)
  }

  /** Whether a summary for the current epoch differs enough from its cell's last counted one to be worth an epoch. */
  get isMoving(): boolean {
    return this.#summaries.isMoving(Math.abs(this.#now() - this.#enteredAt))
  }

  /** Whether a cell that reported lately has not yet reported for the epoch that is decided now. */
  get isIncomplete(): boolean {
    return this.#summaries.isIncomplete
  }

  get size(): number {
    return this.#summaries.size + this.#singles.size
  }

  #isTimely(epoch: number): boolean {
    const { height } = this.#state
    return epoch >= height - EPOCHS_BEFORE && epoch <= height + EPOCHS_AFTER
  }
}
