import type { PeerId } from '@libp2p/interface'
import { maxAgeMs } from '../../../../consensus/chain/freshness.ts'
import { isReadable, reportersAfter } from '../../../../consensus/chain/reports.ts'
import { hasSummaries } from '../../../../consensus/chain/sites.ts'
import { countSites } from '../../../../consensus/chain/summaries/summary-count.ts'
import { cellMessageCodec } from '../../../../consensus/chain/summaries/summary-messages.ts'
import {
  asReport,
  isCertified,
  openSummary,
  summariesIn,
  type SignedSummary,
} from '../../../../consensus/chain/summaries/summary.ts'
import type { FinalEpoch, MeshState } from '../../../../consensus/chain/types.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import type { PhaseReport } from '../../../../protocols/phase/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf, peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { sleeps } from '../../../../consensus/cell-state/index.ts'
import { verify } from '../../../../protocols/shared/signature.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../../protocols/shared/verdict.ts'
import { cellSignalsTopic } from '../../../../protocols/signals/index.ts'
import { summaryTopics } from '../../../../protocols/summary/index.ts'
import { LOW_POWER_TICK_MS } from '../../../base/config/power.ts'
import { clock } from '../../../base/host/monotonic-clock.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import type { ReportProofs } from '../../../mesh/chain/index.ts'
import { PEERS_OF_SITE, type AuthorLookup, type GossipMessage, type TopicSpec } from '../../../mesh/network/index.ts'
import { reportBudget } from '../reports/report-publisher.ts'
import { reportTime } from '../reports/report-time.ts'
import type { ReportPool } from '../reports/reports.ts'
import { CellSigner } from './cell-signer.ts'
import { MeshSize } from './mesh-size.ts'
import { SummarySender } from './sender.ts'

/** A site keeps connections to this many members of its cell, so that no single member can silence it. */
const MEMBERS_OF_SITE = 3
/** For each report of its own, a member may propose, sign the proposals of the others, and exchange missing reports. */
const SIGNING_FACTOR = 8
const MAX_SENDERS = 1024

export interface SummaryExchangeInit {
  node: EarlyContext
  pool: ReportPool
  proofs: ReportProofs
  authors: Pick<AuthorLookup, 'ask'>
}

/** A node in low power learns of an epoch too late to report for it. */
export function mayBeSite({
  config,
  membership,
  cellState,
}: Pick<EarlyContext, 'config' | 'membership' | 'cellState'>): boolean {
  if (cellState !== undefined && sleeps(cellState.tree, membership.self.peerId)) return false
  return membership.self.role === 'full' || (config.power !== 'low' && config.phase.light_site)
}

/** Other nodes take the mesh's value from the final epochs. */
export function hearsSummaries({ config, membership }: Pick<EarlyContext, 'config' | 'membership'>): boolean {
  return membership.self.role !== 'light' && config.power !== 'low'
}

/** Connects this node to the topics of reports and summaries (protocols/summary/spec.md). */
export class SummaryExchange {
  readonly topics: readonly TopicSpec[]
  readonly names: ReturnType<typeof summaryTopics>
  /** The epoch of this node's first report since it started. */
  firstReportedEpoch: number | undefined
  readonly #init: SummaryExchangeInit
  readonly #node: EarlyContext
  readonly #sender: SummarySender
  readonly #senders = new TokenBuckets(MAX_SENDERS)
  readonly #size: MeshSize
  #isStopped = false
  #signer: CellSigner | undefined
  #countPublished = (): void => undefined
  #unsubscribe = (): void => undefined
  /** Does what the last `validate` prepared. Gossip delivers a message in the same turn or not at all. */
  #delivery: { data: Uint8Array; run: () => void } | undefined

  constructor(init: SummaryExchangeInit) {
    const { membership, chain } = init.node
    this.#init = init
    this.#node = init.node
    this.names = summaryTopics(membership.meshId, membership.self.cell)
    this.#size = new MeshSize({
      cell: membership.self.cell,
      operators: () => chain.state.operators,
      summaries: () => init.pool.summaries.fresh(),
      fetch: (height) => this.#sample(height),
      met: () => membership.members(),
      now: () => performance.now(),
    })
    const paceMs = (): number => chain.state.policy.epochMs
    const deliver = ({ data }: Pick<GossipMessage, 'data'>): void =>
      void (this.#delivery?.data === data && this.#delivery.run())
    const budget = reportBudget(paceMs, 2)
    this.#sender = new SummarySender({
      clock,
      sendDirectly: (envelope) => chain.directSummaries.send(envelope),
      gossip: (envelope) => this.#send(this.names.summaries, envelope),
    })
    chain.directSummaries.listen((author, data) => {
      if (!this.#senders.take(author.toString(), budget, clock.now())) return ignore('E_BFT_RATE')
      const verdict = this.#validateSummary({ author, data })
      if (verdict.kind === 'accept') deliver({ data })
      return verdict
    })
    this.topics = [
      { topic: this.names.summaries, budget, isPatient: true, validate: this.#validateSummary, deliver },
      {
        topic: this.names.signing,
        budget: reportBudget(paceMs, SIGNING_FACTOR),
        validate: this.#validateCell,
        deliver,
      },
    ]
  }

  async start(): Promise<void> {
    const { chain, membership } = this.#node
    this.#unsubscribe = chain.onFinal((final, state) => this.#final(final, state))
    // A light site stores no reports. After a restart it may sign a second one for an epoch, and then counts only in the next.
    // Any light node needs a new epoch to know the mesh's value.
    const next = this.#node.config.power === 'low' ? 0 : chain.state.height + 1
    if (membership.self.role === 'light')
      chain.pace.wakeWhile(() => chain.state.height < (this.firstReportedEpoch ?? next))
    this.#noteSize(chain.state)
    await this.#join()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#unsubscribe()
    this.#signer?.stop()
    this.#sender.stop()
    await this.#init.proofs.stop()
  }

  get uncountedEpochs(): number {
    return this.#signer?.uncountedEpochs ?? 0
  }

  /** Whether this node has verified that the peer belongs to its cell. The cell's state spares dialling most peers. */
  readonly isOfCell = (peerId: string): boolean => {
    const { membership } = this.#node
    return membership.recall(peerId)?.cell === membership.self.cell
  }

  /** Takes a valid report of a node of this cell, or one of this node's own. */
  report(envelope: Uint8Array, report: PhaseReport): void {
    const isOwn = equalBytes(report.author, this.#node.privateKey.publicKey.raw)
    if (isOwn && report.epoch > 0) this.firstReportedEpoch ??= report.epoch
    if (this.#signer !== undefined) this.#signer.report(envelope, report)
    else if (isOwn) this.#reachMembers(report)
  }

  /** Only the cell's full nodes receive a light node's report. */
  #reachMembers(report: PhaseReport): void {
    const { network } = this.#node
    const members = this.#membersOf(this.#node.membership.self.cell).map(peerOf)
    const away = members.filter((peer) => network.libp2p.getConnections(peer).length === 0)
    const most = network.isLarge ? PEERS_OF_SITE : MEMBERS_OF_SITE
    const wanted = Math.min(mayBeSite(this.#node) ? most : 1, members.length)
    const missing = wanted - (members.length - away.length)
    if (missing <= 0) return
    // Sites start at different members, and each report tries the next ones.
    const first = report.seq + report.author[0]!
    for (let at = 0; at < missing; at++) this.#init.authors.ask(away[(first + at) % away.length]!.toString())
  }

  async #join(): Promise<void> {
    const node = this.#node
    const { network, cellState: cell, metrics } = node
    if (hearsSummaries(node)) network.pubsub.subscribe(this.names.summaries)
    // A relay may be the only peer of a site, so it forwards the reports of its own cell.
    if (node.membership.self.role === 'relay') network.pubsub.subscribe(this.names.reports)
    if (cell === undefined) return
    // Even a full node in low power hears the sites of its cell.
    network.pubsub.subscribe(cellSignalsTopic(node.membership.meshId, node.membership.self.cell))
    const tell = (bytes: Uint8Array): void => this.#send(this.names.signing, bytes)
    const isOfCell = (peerId: string): boolean => this.isOfCell(peerId) && !sleeps(cell.tree, peerId)
    const signer = new CellSigner({ node, cell, isOfCell, tell, publish: (one) => this.#publish(one) })
    this.#signer = signer
    const published = metrics.counter('kairos_summary_published_total', 'Summaries that this node sent for its cell')
    const sites = metrics.gauge('kairos_summary_sites_count', 'Signal sites that share the weight of this cell')
    this.#countPublished = () => published.inc()
    metrics.beforeScrape(() => sites.set(signer.sites))
    network.pubsub.subscribe(this.names.reports)
    network.pubsub.subscribe(this.names.signing)
    await this.#init.proofs.serve()
  }

  #final({ block }: FinalEpoch, state: MeshState): void {
    const { pool, proofs } = this.#init
    const { membership, chain } = this.#node
    this.#noteSize(state)
    const isThin = block.reports.length === 0 && block.header.decision.reportingWeight > 0
    if (isThin) this.#countThin(state.height).catch(this.#node.fatal)
    else this.#size.wholeEpoch()
    if (block.reports.length > 0) pool.summaries.sampledRhythm = undefined
    if (!hasSummaries(state.policy) || !chain.isCurrent) return
    if (this.#signer === undefined && hearsSummaries(this.#node)) return
    const summaries = summariesIn(state.mesh, block.reports)
    if (this.#signer === undefined) {
      const pollMs = this.#node.config.power === 'low' ? LOW_POWER_TICK_MS : 0
      // The first epoch after a halt describes the time before it. In a healthy chain, the last one is two pauses old at most.
      const isNews = reportTime(this.#node) - block.header.time <= state.policy.idleEpochMs + maxAgeMs(state.policy)
      if (isNews) pool.summaries.putFinal(block.header, summaries, pollMs)
      return this.#meet(summaries)
    }
    const own = summaries.find(({ cell }) => cell === membership.self.cell)
    const reports = this.#signer.final(state, own)
    if (own !== undefined && reports !== undefined) proofs.keep(own.epoch, reports)
  }

  async #sample(height: number): Promise<SignedSummary[]> {
    const { chain } = this.#node
    const { block } = await chain.wholeEpoch(height)
    const summaries = summariesIn(chain.state.mesh, block.reports)
    this.#init.pool.summaries.sampledRhythm = countSites(chain.state, summaries, block.header.reference?.used).rhythm
    return summaries
  }

  async #countThin(height: number): Promise<void> {
    const { chain } = this.#node
    if ((await this.#size.thinEpoch(height, chain.isCurrent)) && !this.#isStopped) this.#noteSize(chain.state)
  }

  #noteSize({ operators }: MeshState): void {
    const { network, membership } = this.#node
    if (!this.#size.isLarge()) return network.setLarge(undefined)
    const { members = [], validators = [] } = operators.find(({ cell }) => cell === membership.self.cell) ?? {}
    network.setLarge({ members: members.map(peerIdOf), validators: validators.map(peerIdOf) })
  }

  #publish(envelope: Uint8Array): void {
    const summary = summariesIn(this.#node.chain.state.mesh, [envelope])[0]!
    this.#take(envelope, summary)
    this.#countPublished()
    this.#sender.send(envelope, summary.periodMs)
  }

  #send(topic: string, bytes: Uint8Array): void {
    const { network, log } = this.#node
    network
      .publish(topic, bytes)
      .catch((error) => log.forComponent('kairos:summary').debug('message not sent', { code: codeOf(error) }))
  }

  #take(envelope: Uint8Array, summary: SignedSummary): void {
    const { chain, membership } = this.#node
    this.#init.pool.summaries.put(summary)
    chain.onSummary(envelope, summary)
    if (summary.cell === membership.self.cell) this.#signer?.summariser.certified(summary, envelope)
    this.#meet([summary])
  }

  #meet(summaries: readonly SignedSummary[]): void {
    const { membership, network, config } = this.#node
    if (!network.isLarge) this.#noteSize(this.#node.chain.state)
    if (network.isLarge || config.power === 'low') return
    for (const { cell, names } of summaries)
      for (const peer of names.map(({ author }) => peerOf(author))) {
        const member = membership.member(peer)
        if (member === undefined) this.#init.authors.ask(peer.toString())
        else if (member.cell === cell && !peer.equals(network.libp2p.peerId)) network.spoke(peer)
      }
  }

  /** Only a cell's own members may send its summary, or anybody could keep a dead cell alive by repeating it. */
  readonly #validateSummary = ({ author, data }: Pick<GossipMessage, 'author' | 'data'>): Verdict => {
    const { state } = this.#node.chain
    const reporters = reportersAfter(state)
    const key = keyOf(author)
    const sender = reporters.find((reporter) => key.equals(reporter.key))
    if (sender === undefined) return ignore('E_SUMMARY_SIGNERS')
    const summary = openSummary(state.mesh, data, verify)
    if (summary === undefined) return reject('E_REPORT_MALFORMED')
    if (summary.cell !== sender.cell || !isCertified(summary, reporters)) return ignore('E_SUMMARY_SIGNERS')
    if (summary.epoch < state.height - 1 || !isReadable(asReport(summary), state)) return ignore('E_REPORT_EPOCH')
    this.#delivery = { data, run: () => this.#take(data, summary) }
    return ACCEPT
  }

  readonly #validateCell = ({ author, data }: GossipMessage): Verdict => {
    const key = keyOf(author)
    const members = this.#membersOf(this.#node.membership.self.cell)
    if (!members.some((member) => key.equals(member))) return ignore('E_SUMMARY_SIGNERS')
    try {
      const message = cellMessageCodec.decode(data)
      this.#delivery = { data, run: () => this.#signer?.summariser.receive(key, message) }
      return ACCEPT
    } catch (error) {
      return reject(codeOf(error))
    }
  }

  #membersOf(cell: string): readonly Uint8Array[] {
    return this.#node.chain.state.operators.find((operator) => operator.cell === cell)?.members ?? []
  }
}

function keyOf({ publicKey }: PeerId): Buffer {
  return Buffer.from(publicKey?.raw ?? [])
}
