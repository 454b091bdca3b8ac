import { isQuiet, moveJudge, valueJudge } from '../../../../consensus/chain/pace.ts'
import { nextReference } from '../../../../consensus/chain/reference.ts'
import { isReadable } from '../../../../consensus/chain/reports.ts'
import { hasSummaries } from '../../../../consensus/chain/sites.ts'
import type { Reference, Slip } from '../../../../consensus/chain/types.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import { ROLES } from '../../../base/host/roles.ts'
import { ReportProofs } from '../../../mesh/chain/index.ts'
import { createAuthorLookup, type AuthorLookup } from '../../../mesh/network/index.ts'
import type { Contact } from '../cut-off.ts'
import { createHistory, type History } from '../history.ts'
import { outlookOf, type HeardSites } from '../outlook.ts'
import { overviewOf } from '../overview/overview.ts'
import type { SyncOverview } from '../overview/schema.ts'
import { ReportPublisher } from './report-publisher.ts'
import { reportTime } from './report-time.ts'
import { ReportPool } from './reports.ts'
import { Resumption } from '../resumption.ts'
import { SavedState } from '../saved-state.ts'
import type { CoherenceDocument, SensorsDocument } from '../schemas.ts'
import { CoherenceService, type CoherenceInit } from '../service.ts'
import { SignedEvents } from '../signed-events.ts'
import { SiteEvents } from '../site-events.ts'
import { hearsSummaries, mayBeSite, SummaryExchange } from '../summaries/exchange.ts'
import { warningsOf } from '../warnings.ts'
import { laterFields } from './report-generations.ts'
import { Headline } from '../headline.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'

/** The first epoch lets a site sign again, the votes for the second name the report, and the third counts it. */
const EPOCHS_TO_COUNT = 3

type Head = () => Uint8Array | undefined

/** What coherence provides to other features. */
export interface Reporting {
  /** This node's signal and its coherence. */
  coherence: CoherenceService
  /** The latest report of each member. */
  pool: ReportPool
  history: History
  headline: Headline
  signedEvents: Pick<SignedEvents, 'list' | 'findCoverage'>
  siteEvents: Pick<SiteEvents, 'list' | 'present' | 'isPartial'>
  coherenceNow(): CoherenceDocument
  /** What people are shown. By default it is made from the source of the headline. */
  overviewNow(source?: SyncOverview['source']): SyncOverview
  /** The feature `signals` hands over what it hears of the sites, once it has loaded. */
  hearSites(sites: HeardSites): void
  /** The reference that the chain asks the sites to use now. */
  reference(): Reference
  /** What `doctor` needs to explain the reference. */
  referenceFacts(): { rhythmSites: number; isComparable: boolean }
  /** How far the sites of the signal that feeds the chain move together. */
  describeTogether: HeardSites['describeTogether']
  /** Whether a signal is set to feed the chain here. It is undefined while the signals start or change. */
  hasFeed(): Promise<boolean | undefined>
  countKernelFault(kind: string): void
  /** The peer ids of the sites that this node knows to have a signal. */
  sitesOfSignal(name: string): string[]
  /** Proves that a report is in a cell's summary. */
  proofs: Pick<ReportProofs, 'find' | 'confirmed'>
  /** The epoch of the first report since this node started; undefined before it. */
  firstReportedEpoch(): number | undefined
  /** The number of epochs in a row that lack a summary of this cell, although this full node heard a site. */
  uncountedEpochs(): number
  /** Adds the CID of a log's head to this node's reports. `head` is called for each report. */
  announceHead(head: Head): void
}

/** Measures this node's signal, exchanges phase reports with its cell, and passes them to the chain. */
export async function create(node: EarlyContext): Promise<RunningFeature<Reporting>> {
  const { config, events, chain } = node
  const pool = createPool(node)
  const coherence = createCoherence(node, { onAttached: () => publisher.resume(), compare: () => sites?.reading() })
  const heads: Head[] = []
  const authors = createAuthorLookup((peerId, signal) => node.network.connect(peerId, signal))
  const proofs = new ReportProofs(node)
  const summaries = new SummaryExchange({ node, pool, proofs, authors })
  let sites: HeardSites | undefined
  const nameSignal = (): string | undefined => coherence.feed?.name ?? sites?.signal()
  const lists = createLists(node, proofs, nameSignal)
  const headline = new Headline(node, coherence, pool, nameSignal)
  const publisher: ReportPublisher = createPublisher(node, { coherence, pool, heads, authors, summaries })
  const history = createHistory({ config, coherence, headline, events, now: node.clock.now })
  const views = { coherence, pool, history, headline, proofs }
  const read = (): SensorsDocument => documentOf(node, coherence, pool, sites)
  onNews(coherence, history, () => void (nextReference(chain.state) === 'mesh' && publisher.changed()))
  return {
    provides: {
      ...views,
      coherenceNow: () => withHeadline(read(), headline),
      overviewNow: (source) =>
        overviewOf({ node, headline, document: read(), omega: coherence.feed?.omega, sites }, source),
      hearSites: (heard) => void (sites = heard),
      reference: () => nextReference(chain.state),
      ...askSites(node, () => sites),
      ...lists,
      countKernelFault: createFaultCounter(node),
      firstReportedEpoch: () => summaries.firstReportedEpoch,
      uncountedEpochs: () => summaries.uncountedEpochs,
      announceHead: (head) => void heads.push(head),
    },
    gossip: [publisher.topic, ...summaries.topics],
    tasks: [history.task],
    warnings: () => warningsOf(coherence, pool),
    async start() {
      await coherence.start()
      await summaries.start()
      await publisher.start()
      chain.onFinal(() => {
        if (!chain.isCurrent) return
        publisher.advanced()
        history.noteMeshLock()
      })
      if (node.cellState !== undefined) wakeOnSilence(node, pool, headline)
      await authors.start()
    },
    async stop() {
      await Promise.all([lists.signedEvents.stop(), lists.siteEvents.stop()])
      await authors.stop()
      await publisher.stop()
      await summaries.stop()
      await coherence.stop()
    },
  }
}

/** The feature `signals` loads on demand, so each question has an answer without it. */
function askSites(
  node: EarlyContext,
  sites: () => HeardSites | undefined,
): Pick<Reporting, 'referenceFacts' | 'describeTogether' | 'sitesOfSignal' | 'hasFeed'> {
  return {
    referenceFacts: () => ({
      rhythmSites: sites()?.rhythmSites() ?? 0,
      isComparable: sites()?.reading() !== undefined,
    }),
    describeTogether: () => sites()?.describeTogether() ?? { together: null },
    sitesOfSignal: (name) => sites()?.sitesOf(name) ?? [],
    async hasFeed() {
      const willLoad = node.config.signal.source !== 'none' || (await hasStoredState(node, 'signals'))
      return sites()?.hasFeed() ?? (willLoad ? undefined : false)
    },
  }
}

function createFaultCounter({ metrics: { counter } }: EarlyContext): (kind: string) => void {
  const faults = counter('kairos_coherence_kernel_faults_total', 'Failures of the wasm kernels, by kind', ['kind'])
  return (kind) => faults.inc({ kind })
}

function createLists(node: EarlyContext, proofs: ReportProofs, nameSignal: () => string | undefined) {
  return { signedEvents: new SignedEvents(node, nameSignal), siteEvents: new SiteEvents(node, proofs, nameSignal) }
}

/** Calls `listener` when the site's lock or its slip changes. */
function onNews(coherence: CoherenceService, history: History, listener: () => void): void {
  let last: Slip | undefined
  history.onLock(listener)
  coherence.onChange(() => {
    const { slip } = coherence.engine
    if (slip === last) return
    last = slip
    listener()
  })
}

function createPool(node: EarlyContext): ReportPool {
  const { config, membership, chain } = node
  const pool: ReportPool = new ReportPool({
    chain: () => chain.state,
    member: (peerId) => membership.member(peerId),
    stalePeriods: config.phase.stale_periods,
    contact: () => contactOf(node, pool),
    now: () => performance.now(),
  })
  return pool
}

function createCoherence(node: EarlyContext, init: Pick<CoherenceInit, 'onAttached' | 'compare'>): CoherenceService {
  const saved = new SavedState(node.store('transducers'), 'sums', node.log.forComponent('kairos:coherence'))
  return new CoherenceService({
    ...init,
    config: node.config,
    role: node.membership.self.role,
    resumption: new Resumption(saved, node.clock.now),
    reference: () => nextReference(node.chain.state),
  })
}

function withHeadline({ outlook, ...document }: SensorsDocument, headline: Headline): CoherenceDocument {
  return { ...headline.values(), ...document, ...(headline.hasSensors ? outlook && { outlook } : { global: null }) }
}

function documentOf(
  { clock, membership, chain }: EarlyContext,
  coherence: CoherenceService,
  pool: ReportPool,
  sites: HeardSites | undefined,
): SensorsDocument {
  const [global, own] = [pool.global(), coherence.standing()]
  const reports = pool.rows().map((row) => {
    const standing = row.peerId === membership.self.peerId ? own : sites?.lockStatusOf(row.peerId)
    return standing && row.state === 'fresh' ? { ...row, standing } : row
  })
  const threshold = membership.genesis.collapseThreshold
  const reference = nextReference(chain.state)
  const signalName = coherence.feed?.name ?? sites?.signal()
  return {
    time: clock.now(),
    signal: coherence.signal,
    ...coherence.document(),
    standing: own,
    global,
    reference,
    outlook: outlookOf({ global, reports, threshold, reference, together: () => sites?.together() ?? null }),
    ...(signalName !== undefined && { signalName }),
    reports,
    cells: pool.summaries.cells(),
  }
}

function contactOf(node: EarlyContext, pool: ReportPool): Contact {
  const { contact } = node.chain
  const hearsSites = hasSummaries(node.chain.state.policy) && (hearsSummaries(node) || pool.summaries.hasFinal)
  return { ...contact, isCutOff: contact.isCutOff || !hearsSites }
}

/** A site that falls silent has already signed for the next epoch, so it may be the third epoch from now that shows its absence. */
function wakeOnSilence({ chain }: EarlyContext, pool: ReportPool, headline: Headline): void {
  let reports = 0
  let until = 0
  const isWaiting = (): boolean => {
    if (pool.freshReports < reports) {
      until = chain.state.height + 3
      chain.pace.wake(3)
    }
    reports = pool.freshReports
    return chain.state.height < until
  }
  chain.pace.wakeWhile(() => isWaiting() || headline.isFromEarlierRun)
  chain.onFinal(() => void (isQuiet(chain.state.policy) && isWaiting()))
}

function createPublisher(
  node: EarlyContext,
  parts: Pick<Reporting, 'coherence' | 'pool'> & {
    heads: readonly Head[]
    authors: AuthorLookup
    summaries: SummaryExchange
  },
): ReportPublisher {
  const { membership, network, chain } = node
  let finalAt = -Infinity
  chain.onFinal(() => void (finalAt = performance.now()))
  return new ReportPublisher({
    privateKey: node.privateKey,
    meshId: membership.meshId,
    config: node.config,
    coherence: parts.coherence,
    hasSignal: false,
    pool: parts.pool,
    store: node.store('phase'),
    now: () => reportTime(node),
    height: () => chain.state.height,
    paceMs: () => chain.state.policy.epochMs,
    policy: () => chain.state.policy,
    generation: {
      fields: () => laterFields(chain.state, parts.coherence.engine, parts.coherence.feed?.omega ?? 0),
      reference: () => nextReference(chain.state),
      isReadable: (report) => isReadable(report, chain.state),
    },
    byEpoch: ROLES[membership.self.role].meshConsensus === 'validator',
    heads: () => parts.heads.flatMap((head) => head() ?? []),
    cell: {
      topic: parts.summaries.names.reports,
      get isSite() {
        return mayBeSite(node)
      },
      has: parts.summaries.isOfCell,
    },
    onReport: (envelope, report) => parts.summaries.report(envelope, report),
    // A node signs one report for each epoch, so it needs the next epoch to report a change.
    onRepeat(reported, present, noise) {
      const [{ policy }, restedMs] = [chain.state, performance.now() - finalAt]
      const hasMoved = valueJudge(policy, nextReference(chain.state), moveJudge(policy, restedMs))
      if (
        !noise.covers(reported, present, policy, restedMs) &&
        hasMoved(reported, { ...present, omega: parts.coherence.feed?.omega })
      )
        chain.pace.wake()
    },
    onWithdrawn: () => chain.pace.wake(EPOCHS_TO_COUNT),
    publish: (topic, bytes) => network.publish(topic, bytes),
    isMember: (peerId) => membership.member(peerId) !== undefined,
    onMember: (author) => network.spoke(author),
    onStranger: (author) => parts.authors.ask(author.toString()),
    log: node.log.forComponent('kairos:phase'),
  })
}

declare module '../../../base/host/node-context.ts' {
  interface Parts extends Reporting {}
}
