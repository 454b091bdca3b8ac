import { graceMs, maxAgeMs } from '../../../../consensus/chain/freshness.ts'
import { isDistinct, moveJudge, NoiseMeter, valueJudge } from '../../../../consensus/chain/pace.ts'
import type { Policy, Reference, SiteValue } from '../../../../consensus/chain/types.ts'
import type { PhaseReport } from '../../../../protocols/phase/index.ts'

/** Sequence numbers set aside per durable write: a crash skips some, none is used twice. */
const SEQUENCES_PER_WRITE = 1024
const SEQUENCE_KEY = 'phase/sequence'
const SPOKEN_KEY = 'phase/spoken'

export interface OwnReportsInit {
  /** `put` resolves when the value is durable, unless `sync` is false. */
  store: {
    get: (key: string) => Promise<Uint8Array | undefined>
    put: (key: string, value: Uint8Array, options?: { sync: boolean }) => Promise<void>
  }
  /** Whether reports count in the chain. If so, there is one report per epoch, and never two that differ. */
  byEpoch: boolean
  /** Whether a node that stores no reports still makes only one for each epoch. A light site does. */
  isLightSite: () => boolean
  now: () => number
  policy: () => Policy
  /** The reference that the chain asks for. */
  reference: () => Reference
  /** This node's value at this moment. */
  present: () => SiteValue
  make: (stamp: Pick<PhaseReport, 'epoch' | 'seq'>) => PhaseReport
  sign: (report: PhaseReport) => Promise<Uint8Array>
  /** @returns undefined for bytes that are no report of this node in this mesh */
  open: (bytes: Uint8Array) => PhaseReport | undefined
}

/** A signed report of this node, as it is sent. */
export interface OwnReport {
  bytes: Uint8Array
  report: PhaseReport
  /** false: the same bytes were sent before */
  isNew: boolean
}

/**
 * This node's own reports. A site signs one for each epoch, and repeats it only while it describes the signal. After that,
 * and after a restart, the site reports for the epoch 0, which never counts, until the next epoch opens.
 */
export class OwnReports {
  readonly noise = new NoiseMeter()
  readonly #init: OwnReportsInit
  #sequence = 0
  #reserved = 0
  /** The highest epoch for which this node may have signed a report. */
  #signedEpoch = 0
  /** The report for that epoch until it is withdrawn, and when it last described the signal. */
  #standing: (OwnReport & { confirmedAt: number }) | undefined
  /** The sequence number of the last report that was synced since the start. */
  #synced = -Infinity

  constructor(init: OwnReportsInit) {
    this.#init = init
  }

  /** @param openEpoch - the epoch after the last one on this node's disk */
  async open(openEpoch: number): Promise<void> {
    const { store, byEpoch, open } = this.#init
    const [stored, bytes] = await Promise.all([store.get(SEQUENCE_KEY), byEpoch ? store.get(SPOKEN_KEY) : undefined])
    const report = bytes && open(bytes)
    // A power cut may have taken later reports. Each of them was signed after the epoch before it was on disk.
    if (report !== undefined) this.#signedEpoch = Math.max(report.epoch, openEpoch)
    const used = report === undefined ? 0 : report.seq + SEQUENCES_PER_WRITE
    // The sequence is at least the time in ms, so that peers still accept this key's reports after the store is lost.
    this.#sequence = Math.max(this.#init.now(), Number(Buffer.from(stored ?? [48]).toString()), used)
    this.#reserved = this.#sequence
  }

  /** @returns the report to send while `epoch` is open */
  async of(epoch: number): Promise<OwnReport> {
    const { byEpoch, isLightSite } = this.#init
    if (!byEpoch && !isLightSite()) return this.#unstored(epoch)
    if (epoch <= this.#signedEpoch) return this.#repeated() ?? this.#unstored(0)
    const own = await (byEpoch ? this.#stored(epoch) : this.#unstored(epoch))
    this.#signedEpoch = epoch
    this.noise.note({ t: own.report.sync }, this.#init.policy(), own.report.time)
    this.#standing = { ...own, isNew: false, confirmedAt: own.report.time }
    return own
  }

  #repeated(): OwnReport | undefined {
    const [standing, policy, now] = [this.#standing, this.#init.policy(), this.#init.now()]
    if (standing === undefined) return undefined
    const { time, periodMs, sync, omega } = standing.report
    const [reported, present] = [
      { ...standing.report, t: sync },
      { ...this.#init.present(), omega },
    ]
    // A change that may wait for its epoch must not have the report withdrawn meanwhile.
    const hasMoved = moveJudge(policy, now - time)
    const differs = valueJudge(policy, this.#init.reference(), (a, b) => isDistinct(a, b, policy) && hasMoved(a, b))
    const isOutdated = Math.abs(now - standing.confirmedAt) > graceMs(policy, periodMs)
    if (isOutdated || now - time > maxAgeMs(policy)) this.#standing = undefined
    else if (this.noise.covers(reported, present, policy, now - time) || !differs(reported, present))
      standing.confirmedAt = now
    return this.#standing
  }

  async #stored(epoch: number): Promise<OwnReport> {
    const own = await this.#signed(epoch)
    const sync = own.report.seq >= this.#synced + SEQUENCES_PER_WRITE
    await this.#init.store.put(SPOKEN_KEY, own.bytes, { sync })
    if (sync) this.#synced = own.report.seq
    return own
  }

  async #unstored(epoch: number): Promise<OwnReport> {
    await this.#reserve()
    return this.#signed(epoch)
  }

  async #signed(epoch: number): Promise<OwnReport> {
    const report = this.#init.make({ epoch, seq: ++this.#sequence })
    return { bytes: await this.#init.sign(report), report, isNew: true }
  }

  /** A number is set aside durably before the first report carries it. */
  async #reserve(): Promise<void> {
    if (this.#sequence + 1 < this.#reserved) return
    const until = this.#sequence + 1 + SEQUENCES_PER_WRITE
    await this.#init.store.put(SEQUENCE_KEY, Buffer.from(String(until)))
    this.#reserved = until
  }
}
