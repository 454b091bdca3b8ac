import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { equals } from 'uint8arrays/equals'
import { maxAgeMs } from '../../../../consensus/chain/freshness.ts'
import type { NoiseMeter } from '../../../../consensus/chain/pace.ts'
import { siteValueOf } from '../../../../consensus/chain/reference.ts'
import { hasSummaries } from '../../../../consensus/chain/sites.ts'
import type { Policy, Reference, SiteValue } from '../../../../consensus/chain/types.ts'
import {
  isReport,
  MIN_PERIOD_MS,
  openReport,
  readReport,
  signReport,
  type ComplexQ30,
  type PhaseReport,
} from '../../../../protocols/phase/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../../protocols/shared/verdict.ts'
import type { Config } from '../../../base/config/schema.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { GossipMessage, TopicSpec } from '../../../mesh/network/index.ts'
import type { Service } from '../../../base/host/service.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { quantise } from '../../phase/index.ts'
import { OwnReports, type OwnReportsInit } from './own-reports.ts'
import type { ReportPool } from './reports.ts'
import type { CoherenceService } from '../service.ts'
import type { LaterFields } from './report-generations.ts'

/** The minimum time between epochs, whatever the policy says. */
const LEAST_EPOCH_MS = 25
/** Reports for up to this many heights after the last final epoch go to the chain, because peers may be one ahead. */
const EPOCHS_AHEAD = 2
/** Reports of authors without a known certificate that one carrier may bring. */
const STRANGER_BUDGET = { ratePerSecond: 20, burst: 100 }
const MAX_CARRIERS = 1024

export interface ReportPublisherInit {
  privateKey: Ed25519PrivateKey
  meshId: string
  config: { phase: Pick<Config['phase'], 'rate_s'> }
  coherence: { readonly engine: Pick<CoherenceService['engine'], 'own' | 'document'>; readonly isLive: boolean }
  /** False on a node that starts without a signal. It reports once `resume` is called. */
  hasSignal?: boolean
  pool: ReportPool
  store: OwnReportsInit['store']
  publish: (topic: string, bytes: Uint8Array) => Promise<void>
  /** The machine's time: peers compare the time of a report with their own clocks. */
  now?: () => number
  /** Returns the height of the last final epoch that this node knows of. */
  height: () => number
  /** Least time between two epochs, ms. */
  paceMs: () => number
  /** The chain's policy, which limits the age of reports. */
  policy: () => Policy
  /** Follows the generation of reports that the chain uses. */
  generation: { fields(): LaterFields; reference(): Reference; isReadable(report: PhaseReport): boolean }
  /** Whether this node's reports count in the chain. If so, it makes one per epoch. */
  byEpoch: boolean
  /** Reports go only to the node's own cell. */
  cell: {
    topic: string
    /** Whether this node's reports may count. If not, they name the epoch 0. */
    isSite: boolean
    has: (peerId: string) => boolean
  }
  /** Called for every valid signed report, this node's own included. */
  onReport: (envelope: Uint8Array, report: PhaseReport) => void
  /** Called when a report is repeated because its epoch is not final yet, with its value and the present one. */
  onRepeat?: (reported: SiteValue, present: SiteValue, noise: NoiseMeter) => void
  /** Called once a period while this site has no report that can count for the open epoch. */
  onWithdrawn?: () => void
  /** CIDs of the heads of this node's logs. */
  heads: () => Uint8Array[]
  /** Called for an author that is known to be a member. */
  onMember?: (author: PeerId) => void
  /** Called for an author that no admission has proven yet. */
  onStranger: (author: PeerId) => void
  isMember: (peerId: string) => boolean
  log: Pick<Log, 'warn'>
}

/** Publishes this node's signed reports, and receives those of other nodes. */
export class ReportPublisher implements Service {
  readonly name = 'phase'
  /** Tells the network how to validate and handle the topic's messages. */
  readonly topic: TopicSpec
  readonly #init: ReportPublisherInit
  readonly #now: () => number
  readonly #self: string
  readonly #mesh: Uint8Array
  readonly #rateMs: number
  readonly #own: OwnReports
  readonly #strangers = new TokenBuckets(MAX_CARRIERS)
  /** The report that `validate` just opened. Gossip delivers it in the same turn or not at all. */
  #opened: { data: Uint8Array; report: PhaseReport } | undefined
  #timer: NodeJS.Timeout | undefined
  #sending: Promise<void> | undefined
  /** Whether a report was sent since the last tick of the timer. */
  #hasSpoken = false
  /** An epoch became final while a report was on its way. */
  #hasAdvanced = false
  #isStopped = false

  constructor(init: ReportPublisherInit) {
    const { privateKey, config, store, byEpoch, paceMs } = init
    this.#init = init
    this.#now = init.now ?? machineTime
    this.#self = peerIdFromPrivateKey(privateKey).toString()
    this.#mesh = CID.parse(init.meshId).bytes
    this.#rateMs = Math.round(config.phase.rate_s * 1000)
    this.#own = new OwnReports({
      store,
      byEpoch,
      isLightSite: () => this.#isByEpoch,
      now: this.#now,
      policy: init.policy,
      reference: init.generation.reference,
      present: () => this.#present,
      make: (stamp) => reportOf(init, { ...stamp, mesh: this.#mesh, periodMs: this.#rateMs, time: this.#now() }),
      sign: (report) => signReport(privateKey, report),
      open: (bytes) => ownReport(bytes, this.#mesh, privateKey.publicKey.raw),
    })
    this.topic = {
      topic: init.cell.topic,
      budget: reportBudget(paceMs),
      validate: (message) => this.#validateInCell(message),
      deliver: (message) => this.#deliver(message),
    }
  }

  /** Whether this node makes one report for each epoch, instead of one for each period. */
  get #isByEpoch(): boolean {
    const { byEpoch, cell } = this.#init
    return byEpoch || cell.isSite
  }

  get #present(): SiteValue {
    const { re, im } = this.#init.coherence.engine.own.t
    return { t: q30([re, im]), ...this.#init.generation.fields().besideT }
  }

  #validateInCell(message: GossipMessage): Verdict {
    const { cell, isMember } = this.#init
    const author = message.author.toString()
    return cell.has(author) || !isMember(author) ? this.#validate(message) : ignore('E_REPORT_STRANGER')
  }

  async start(): Promise<void> {
    await this.#own.open(this.#init.height() + 1)
    if (this.#init.hasSignal !== false) this.resume()
  }

  resume(): void {
    if (this.#isStopped) return
    this.#timer ??= setInterval(() => this.#tick(), this.#rateMs)
    if (this.#isByEpoch) this.#speak(true)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    clearInterval(this.#timer)
    await this.#sending
  }

  /** Called when an epoch becomes final and this node is up to date. It sends the report for the next epoch. */
  advanced(): void {
    this.#hasAdvanced = this.#sending !== undefined
    if (this.#isByEpoch) this.#speak(false)
  }

  /** Called when this site's lock or slip has changed, so that it asks for an epoch without waiting for its next period. */
  changed(): void {
    if (this.#isByEpoch && this.#timer !== undefined) this.#speak(true)
  }

  /** Validates the bytes alone. An accepted message may still be a replay, so nothing is stored yet. */
  #validate({ author, carrier, data }: GossipMessage): Verdict {
    const key = author.publicKey
    if (key?.type !== 'Ed25519') return reject('E_REPORT_AUTHOR')
    const known = this.#init.isMember(author.toString())
    if (!known && !this.#strangers.take(carrier.toString(), STRANGER_BUDGET, performance.now())) {
      return ignore('E_REPORT_STRANGER')
    }
    const isOpen = (epoch: number): boolean => this.#isOpen(epoch)
    const timing = { nowMs: this.#now(), isOpen, maxAgeMs: maxAgeMs(this.#init.policy()) }
    const report = openReport(data, { mesh: this.#mesh, from: key.raw, ...timing })
    if (!isReport(report)) return report
    if (!this.#init.generation.isReadable(report)) return ignore('E_REPORT_EPOCH')
    this.#opened = { data, report }
    return ACCEPT
  }

  #deliver({ author, data }: GossipMessage): void {
    if (this.#opened?.data !== data) return
    const { report } = this.#opened
    if (this.#init.isMember(author.toString())) {
      this.#init.pool.put(author.toString(), report)
      this.#init.onMember?.(author)
    } else this.#init.onStranger(author)
    // The cell's signer knows by itself whose reports count.
    this.#init.onReport(data, report)
  }

  #isOpen(epoch: number): boolean {
    const height = this.#init.height()
    return epoch > height && epoch <= height + EPOCHS_AHEAD
  }

  /** Resends the report during a long epoch, so that peers see that this node is alive. */
  #tick(): void {
    if (this.#isByEpoch && this.#hasSpoken) this.#hasSpoken = false
    else this.#speak(true)
  }

  /**
   * While the disk or the network stalls, all turns but the last are skipped, because a backlog would look like a
   * flood.
   */
  #speak(isDue: boolean): void {
    if (this.#isStopped) return
    this.#sending ??= this.#say(isDue)
      .catch((error: unknown) => this.#init.log.warn('report not sent', { code: codeOf(error) }))
      .finally(() => {
        this.#sending = undefined
        if (this.#hasAdvanced) this.advanced()
      })
  }

  async #say(isDue: boolean): Promise<void> {
    const { coherence, pool, height, onReport, publish, policy, cell } = this.#init
    // A stored chain that has not switched to summaries gets no reports.
    if (!coherence.isLive || !hasSummaries(policy())) return
    const { bytes, report, isNew } = await this.#own.of(cell.isSite ? height() + 1 : 0)
    const isWithdrawn = this.#isByEpoch && report.epoch === 0
    if ((!isNew || isWithdrawn) && !isDue) return
    if (isWithdrawn) this.#init.onWithdrawn?.()
    if (!isNew) this.#init.onRepeat?.(siteValueOf({ ...report, t: report.sync }), this.#present, this.#own.noise)
    this.#hasSpoken = true
    pool.put(this.#self, report)
    onReport(bytes, report)
    await publish(cell.topic, bytes)
  }
}

/** Allows twice the highest configurable report rate or twice the epoch rate, regardless of this node's own setting. */
export function reportBudget(paceMs: () => number, factor = 1): TopicSpec['budget'] {
  const perSecond = (): number => (factor * 2000) / Math.min(MIN_PERIOD_MS, Math.max(paceMs(), LEAST_EPOCH_MS))
  return {
    get ratePerSecond() {
      return perSecond()
    },
    get burst() {
      return 2 * perSecond()
    },
  }
}

/** @returns undefined for a report that was signed by another key or for another mesh */
function ownReport(bytes: Uint8Array, mesh: Uint8Array, author: Uint8Array): PhaseReport | undefined {
  const report = readReport(bytes, mesh)
  return isReport(report) && equals(report.author, author) ? report : undefined
}

function reportOf(
  { coherence, privateKey, heads, generation }: ReportPublisherInit,
  stamp: Pick<PhaseReport, 'mesh' | 'periodMs' | 'seq' | 'epoch' | 'time'>,
): PhaseReport {
  const { own } = coherence.engine
  const { emissary, master, sync } = coherence.engine.document()
  const { omega, besideT } = generation.fields()
  return {
    ...stamp,
    omega,
    ...besideT,
    author: privateKey.publicKey.raw,
    emissary: q30(emissary?.t ?? [0, 0]),
    master: master === null ? null : q30(master.t),
    sync: q30([own.t.re, own.t.im]),
    nEffMilli: Math.round(own.nEff * 1000),
    collapsed: { emissary: emissary?.collapsed ?? false, master: master?.collapsed ?? false, sync: own.collapsed },
    alignment:
      sync === null
        ? null
        : { magnitude: quantise(Math.min(1, sync.deltaMagnitude)), argument: Math.round(sync.deltaArgument * 1e6) },
    heads: heads(),
  }
}

function q30([re, im]: [number, number]): ComplexQ30 {
  return [quantise(re), quantise(im)]
}
