import { resolve } from 'node:path'
import type { Ed25519PrivateKey, PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { cidText } from '../consensus/light/text.ts'
import type { Verdict } from '../protocols/shared/verdict.ts'
import { finishRestore } from './backup/commit.ts'
import { announcedHeads } from './cell/command-versions.ts'
import type { NodeCell } from './cell/service.ts'
import type { NodeMesh } from './chain/service.ts'
import { NodeClock } from './clock/node-clock.ts'
import { checkConfig } from './coherence/check-config.ts'
import { createHistory, type History } from './coherence/history.ts'
import { ReportPublisher } from './coherence/report-publisher.ts'
import { ReportPool } from './coherence/reports.ts'
import { createCoherence, type CoherenceService } from './coherence/service.ts'
import { COMMANDS } from './commands.ts'
import { applyConfiguredPaths, type Paths } from './config/paths.ts'
import type { Config } from './config/schema.ts'
import { NO_CONTENT } from './content/disabled.ts'
import type { Content } from './content/index.ts'
import { EventLog, firstCursor } from './host/events.ts'
import { Lifecycle } from './host/lifecycle.ts'
import type { Parts } from './host/node-context.ts'
import { prepareDirectories } from './host/preflight.ts'
import { ROLES } from './host/roles.ts'
import type { RunningFeature } from './host/feature.ts'
import { startFeatures } from './host/start-features.ts'
import { version } from './host/version.ts'
import type { ApiCall } from './http/app.ts'
import type { Admit } from './http/guard.ts'
import { createApi } from './http/server.ts'
import type { CellRecord } from './membership/cell-record.ts'
import { openIdentity } from './membership/identity.ts'
import type { Membership } from './membership/membership.ts'
import { isOfCell } from './membership/of-cell.ts'
import { mendMembershipFiles } from './membership/spare-files.ts'
import { createAuthorLookup, type AuthorLookup } from './network/author-lookup.ts'
import { ipnsRecords } from './names/ipns/record.ts'
import { cacheKeys } from './network/key-cache.ts'
import { createNetwork } from './network/network.ts'
import { Refusals } from './network/refusals.ts'
import { networkConfig } from './network/settings.ts'
import type { Network } from './network/types.ts'
import { createOperations, type Operations } from './operations.ts'
import { pinCounters } from './pins/metrics.ts'
import type { PinService } from './pins/open.ts'
import type { PinsetIndex } from './pins/pinset-index.ts'
import { FEATURES } from './features.ts'
import { describeOwnApi, ROUTES } from './routes.ts'
import { gossipCounter, kernelFaultCounter } from './status/metrics.ts'
import { createToken, removeApiFiles, writeApiFiles } from './storage/api-file.ts'
import { openDatabase, type Database } from './storage/database.ts'
import { LevelDatastore } from './storage/datastore.ts'
import { acquireLock } from './storage/lock.ts'
import { mainDatabaseRemedy } from './storage/storage-error.ts'
import type { NodeLog } from './telemetry/log.ts'
import { createMetrics, type Metrics } from './telemetry/metrics.ts'

/** Of 80 that are a ban: a member of the own cell that breaks its protocol. */
const REJECTED_POINTS = 20

/** A member that is to go waits so long for the chain to do without it; then it goes all the same. */
const RELEASE_MS = 10_000

export interface NodeInit {
  paths: Paths
  config: Config
  log: NodeLog
}

export interface RunningNode {
  readonly operations: Operations
  /** Where its API listens. */
  readonly api: string
  /** Idempotent: services stop in the reverse of the order in which they started. */
  stop(): Promise<void>
  /** Settles when the node has stopped: rejects when its store failed and it had to. */
  readonly stopped: Promise<void>
}

/**
 * Starts a node: its core, one part after the other, then the features of the table, then the API.
 *
 * @throws {CodedError} the first failure, naming the service; what had started is stopped again
 */
export async function startNode({ paths, config, log }: NodeInit): Promise<RunningNode> {
  checkConfig(config)
  const node = new Core({ paths: applyConfiguredPaths(paths, config), config, log })
  await node.openStore()
  await node.openMembership()
  await node.startCoherence()
  await node.startNetwork()
  await node.startCell()
  await node.startChain()
  await node.startReports()
  await node.startContent()
  await node.startPins()
  await node.startFeatures()
  const api = await node.startApi()
  node.started.resolve()
  const { self, meshId } = node.membership
  node.events.publish('node', { state: 'started' })
  node.main.info('node started', { peerId: self.peerId, mesh: meshId, role: self.role, cell: self.cell, api })
  return { operations: node.operations, api, stop: () => node.stop(), stopped: node.stopped }
}

/** The parts that every other builds on. One that may be asked before it is there is optional until then. */
class Core {
  readonly paths: Paths
  readonly config: Config
  readonly log: NodeLog
  readonly main
  readonly events = new EventLog(firstCursor(Date.now()))
  readonly metrics: Metrics = createMetrics()
  readonly life = new Lifecycle((service, error) => {
    this.main.error('a service did not stop cleanly', { service, error })
  })
  /** Resolved when all parts run. */
  readonly started = Promise.withResolvers<void>()
  readonly #stopped = Promise.withResolvers<void>()
  #hasFailed = false
  /** Resolved with the agreed state of the cell, which admission asks from then on. */
  readonly #cellRecord = Promise.withResolvers<CellRecord>()
  readonly #pinCounts = pinCounters(this.metrics)
  #database!: Database
  #clock!: NodeClock
  #privateKey!: Ed25519PrivateKey
  membership!: Membership
  #pool!: ReportPool
  #coherence!: CoherenceService
  #pulse!: ReportPublisher
  #introductions!: AuthorLookup
  #history!: History
  #refusals!: Refusals
  #network!: Network
  #cell: NodeCell | undefined
  #pinsetIndex: PinsetIndex | undefined
  #chain: NodeMesh | undefined
  #content!: Content
  #pins: PinService | undefined
  operations!: Operations
  readonly #features: RunningFeature[] = []
  readonly #announced: (() => Uint8Array | undefined)[] = []
  readonly #onCall: ((call: ApiCall) => void)[] = []
  readonly #admitted: Admit[] = []

  constructor({ paths, config, log }: NodeInit) {
    this.paths = paths
    this.config = config
    this.log = log
    this.main = log.forComponent('kairos:node')
    // The one who stops the node asks `stopped`; nobody needs to.
    this.stopped.catch(() => undefined)
  }

  get stopped(): Promise<void> {
    return this.#stopped.promise
  }

  async stop(failure?: unknown): Promise<void> {
    await this.life.stop(failure)
    if (this.life.failure === undefined) this.#stopped.resolve()
    else this.#stopped.reject(this.life.failure)
  }

  readonly #fatal = (error: unknown): void => {
    // Whatever still wants to write fails as well.
    if (this.#hasFailed) return
    if (this.life.isLateWrite(error)) return this.main.warn('a write was refused after its store had closed', { error })
    this.#hasFailed = true
    this.main.error('the store failed: stopping, nothing more is acknowledged', { error })
    this.events.publish('node', { state: 'failed' })
    void this.stop(error)
  }

  async openStore(): Promise<void> {
    const { life, paths } = this
    await life.hold(
      'lock',
      () => prepareDirectories(paths).then(() => acquireLock(paths.lock)),
      (lock) => lock.release(),
    )
    await life.hold(
      'restore',
      () => finishRestore(paths.root),
      async () => undefined,
    )
    this.#database = await life.hold(
      'database',
      () =>
        openDatabase(paths.data, {
          onFatal: this.#fatal,
          configKey: 'storage.path',
          remedy: mainDatabaseRemedy(paths.data),
        }),
      (open) => open.close(),
    )
    const { max_jump_s } = (this.config as Config & { clock: { max_jump_s: number } }).clock
    this.#clock = await life.hold(
      'clock',
      () => NodeClock.open(this.#database.sublevel('clock'), max_jump_s * 1000),
      (clock) => clock.close(),
    )
  }

  async openMembership(): Promise<void> {
    const { paths, config } = this
    const store = this.#database.sublevel('admission')
    const { privateKey, membership } = await this.life.hold(
      'identity',
      async () => {
        for (const file of await mendMembershipFiles(paths, this.#database.sublevel('spare-files')))
          this.main.warn('a file was missing or damaged and is written again from its copy in the database', { file })
        return openIdentity({
          paths,
          config,
          store,
          now: this.#clock.now,
          cell: this.#cellRecord.promise,
          fatal: this.#fatal,
        })
      },
      async () => undefined,
    )
    cacheKeys(privateKey)
    this.#privateKey = privateKey
    this.membership = membership
  }

  async startCoherence(): Promise<void> {
    const { config, membership, events } = this
    const { genesis, self } = membership
    this.#pool = new ReportPool({
      operators: () => this.#chain?.state.operators ?? genesis.operators,
      collapseThreshold: genesis.collapseThreshold,
      member: (peerId) => membership.member(peerId),
      stalePeriods: config.phase.stale_periods,
      now: () => performance.now(),
    })
    this.#coherence = await this.life.start('coherence', () =>
      createCoherence({
        config,
        role: self.role,
        peerId: self.peerId,
        log: this.log.forComponent('kairos:coherence'),
        onEvent: (event) => events.publish('signal', { ...event }),
        onKernelFault: kernelFaultCounter(this.metrics),
      }),
    )
    this.#introductions = createAuthorLookup((peerId, signal) => this.#network.connect(peerId, signal))
    this.#pulse = new ReportPublisher({
      privateKey: this.#privateKey,
      meshId: membership.meshId,
      config,
      coherence: this.#coherence,
      pool: this.#pool,
      store: this.#database.sublevel('phase'),
      height: () => this.#chain?.state.height ?? 0,
      paceMs: () => this.#chain?.state.policy.epochMs ?? genesis.epochMs,
      byEpoch: ROLES[self.role].meshConsensus === 'validator',
      heads: () => this.#announced.flatMap((head) => head() ?? []),
      onReport: (envelope, report) => this.#chain?.onReport(envelope, report),
      publish: (topic, bytes) => this.#network.publish(topic, bytes),
      isMember: (peerId) => membership.member(peerId) !== undefined,
      onMember: (author) => this.#network.spoke(author),
      onStranger: (author) => this.#introductions.ask(author.toString()),
      log: this.log.forComponent('kairos:phase'),
    })
  }

  async startNetwork(): Promise<void> {
    const { membership, events, metrics, log } = this
    const network = await this.life.start('network', () =>
      createNetwork({
        privateKey: this.#privateKey,
        membership,
        datastore: new LevelDatastore(this.#database.sublevel('libp2p')),
        store: this.#database.sublevel('network'),
        role: membership.self.role,
        config: networkConfig(this.config),
        dhtNamespaces: { ipns: ipnsRecords },
        topics: [this.#pulse.topic],
        heads: () => this.#heads(),
        // Before there is a store to ask, nothing is dropped.
        holds: async (root) => (await (this.#content as Content | undefined)?.has(root).catch(() => true)) ?? true,
        started: this.started.promise,
        onVerdict: gossipCounter(metrics),
        logger: log,
        userAgent: `kairos/${version().version}`,
        version: version().version,
      }),
    )
    this.#network = network
    for (const type of ['connected', 'disconnected', 'banned'] as const) {
      network.events.on(type, (data: object) => events.publish(`peer.${type}`, { ...data }))
    }
    const refusals = new Refusals({ metrics, events, log: log.forComponent('kairos:refusals') })
    this.#refusals = refusals
    membership.addEventListener('refused', ({ detail }) => refusals.add(detail))
    network.events.on('refused', (refusal) => refusals.add(refusal))
    network.events.on('connected', ({ peerId }) => refusals.forget(peerId))
    membership.addEventListener('revoked', ({ detail }) => {
      events.publish('peer.revoked', { ...detail })
      this.#hangUp(detail.peerId)
    })
  }

  #heads(): Record<string, string> {
    const chain = this.#chain
    return {
      ...announcedHeads(COMMANDS),
      ...this.#cell?.heads(),
      ...(chain === undefined ? {} : { mesh: `${chain.state.height}:${cidText(chain.head)}` }),
    }
  }

  readonly #judge = (peer: PeerId, { kind }: Verdict): void => {
    if (kind === 'reject') this.#network.penalise(peer.toString(), REJECTED_POINTS)
  }

  readonly #hangUp = (peerId: string): void => {
    void this.#network.libp2p.hangUp(peerIdFromString(peerId)).catch(() => undefined)
  }

  async startCell(): Promise<void> {
    if (ROLES[this.membership.self.role].cellConsensus === 'none') return
    const pinsetIndex = await this.life.hold(
      'pinset index',
      async () => new (await import('./pins/pinset-index.ts')).PinsetIndex(this.#database.sublevel('pin-catalog')),
      // A disk that has failed has stopped the node already.
      async (index) => this.#cell && index.close(this.#cell.state.applied).catch(() => undefined),
    )
    this.#pinsetIndex = pinsetIndex
    this.#cell = await this.life.start('cell', async () => {
      const { NodeCell } = await import('./cell/service.ts')
      const cell = new NodeCell({
        libp2p: this.#network.libp2p,
        membership: this.membership,
        log: this.log,
        directory: resolve(this.paths.data, '../cell'),
        store: this.#database.sublevel('cell'),
        commands: COMMANDS,
        now: this.#clock.now,
        headsOf: (peerId) => this.#network.status(peerId)?.heads,
        judge: this.#judge,
        onRecord: this.#cellRecord.resolve,
        onRevoked: this.#hangUp,
        onSuperseded: (error) => void this.started.promise.then(() => this.stop(error)),
        onFatal: this.#fatal,
      })
      pinsetIndex.follow(cell.state)
      return cell
    })
  }

  async startChain(): Promise<void> {
    const cell = this.#cell
    const chain = await this.life.start('mesh', async () => {
      const { NodeMesh } = await import('./chain/service.ts')
      return new NodeMesh({
        libp2p: this.#network.libp2p,
        privateKey: this.#privateKey,
        membership: this.membership,
        role: ROLES[this.membership.self.role].meshConsensus,
        config: this.config.mesh,
        now: this.#clock.now,
        knowsPeers: this.#network.knowsPeers,
        directory: resolve(this.paths.data, '../mesh'),
        cell: cell?.state,
        judge: this.#judge,
        log: this.log,
        onFatal: this.#fatal,
      })
    })
    this.#chain = chain
    if (cell !== undefined) cell.beforeRemoval = (peerId) => chain.release(peerId, AbortSignal.timeout(RELEASE_MS))
    chain.onFinal(() => void (chain.isCurrent && this.#pulse.advanced()))
    cell?.recorded(chain.state)
    chain.onFinal((_final, state) => cell?.recorded(state))
    this.#network.events.on('status', ({ peerId, status }) => {
      chain.heard(status.heads['mesh'])
      cell?.heard(peerId, status.time)
    })
  }

  /** From here on this node speaks: its reports, and the dials to those whose reports it has heard. */
  async startReports(): Promise<void> {
    const { config, events, life } = this
    await life.start('phase', () => this.#pulse)
    this.#history = await life.start('history', () =>
      createHistory({ config, coherence: this.#coherence, pool: this.#pool, events }),
    )
    await life.start('introductions', () => this.#introductions)
  }

  async startContent(): Promise<void> {
    const { config, membership, log } = this
    this.#content = await this.life.start('content', async () => {
      if (ROLES[membership.self.role].content === 'forward') return NO_CONTENT
      const { createContent } = await import('./content/index.ts')
      return createContent({
        libp2p: this.#network.libp2p,
        datastore: new LevelDatastore(this.#database.sublevel('helia')),
        blocksPath: this.paths.blocks,
        pinIndex: this.#database.sublevel('local-pins'),
        limits: { quotaBytes: config.content.quota_bytes, maxBlockBytes: config.content.max_block_bytes },
        log,
        provide: (root) => this.#network.provide(root),
        members: {
          mayPush: (peer) => isOfCell(membership, peer, ['full', 'light']),
          judge: this.#judge,
          refused: (_peer, code) => this.#pinCounts.refused('blocks', code),
          transferred: (what, blocks, bytes) => this.#pinCounts.transferred(what, blocks, bytes),
        },
        onFatal: this.#fatal,
      })
    })
  }

  async startPins(): Promise<void> {
    const [content, cell, chain, counts] = [this.#content, this.#cell, this.#chain!, this.#pinCounts]
    if (content === NO_CONTENT) return
    const pins = await this.life.start('pins', async () => {
      const { createPins } = await import('./pins/open.ts')
      return createPins({
        libp2p: this.#network.libp2p,
        membership: this.membership,
        cell: cell && { state: cell.state, pinsetIndex: this.#pinsetIndex! },
        content,
        database: this.#database,
        now: this.#clock.now,
        config: this.config,
        log: this.log,
        onEvent: (event) => {
          counts.event(event)
          this.events.publish('pin', { ...event })
        },
        onAudit: (result) => counts.audit(result),
        onRefused: (_peer, code) => counts.refused('audit', code),
        judge: this.#judge,
      })
    })
    this.#pins = pins
    if (cell === undefined) return
    await this.life.start('epoch content', async () => {
      const { EpochContent } = await import('./chain/epoch-content.ts')
      const agreed = (await import('./chain/epoch-pins.ts')).agreedPins(this.#pinsetIndex!, cell.state)
      const log = this.log.forComponent('kairos:mesh')
      const { quota_bytes, epoch_share } = this.config.content
      const parts = { mesh: chain, content, pins: pins.operations, agreed, cell: cell.state }
      return new EpochContent({ ...parts, budgetBytes: quota_bytes * epoch_share, log })
    })
  }

  async startFeatures(): Promise<void> {
    const parts = this.#parts()
    this.operations = createOperations(parts, this.#features)
    const node = {
      ...parts,
      operations: this.operations,
      metrics: this.metrics,
      privateKey: this.#privateKey,
      onCall: (listener: (call: ApiCall) => void) => void this.#onCall.push(listener),
      admit: (knows: Admit) => void this.#admitted.push(knows),
      announceHead: (head: () => Uint8Array | undefined) => void this.#announced.push(head),
      store: (name: string) => this.#database.sublevel(`feature-${name}`),
      judge: this.#judge,
      fatal: this.#fatal,
    }
    for await (const running of startFeatures(FEATURES, node, this.life)) this.#features.push(running)
  }

  #parts(): Parts {
    const { config, paths, membership, events, log } = this
    return {
      config,
      paths,
      clock: this.#clock,
      membership,
      network: this.#network,
      coherence: this.#coherence,
      pool: this.#pool,
      history: this.#history,
      refusals: this.#refusals,
      cell: this.#cell,
      cellState: this.#cell?.state,
      mesh: this.#chain!,
      content: this.#content,
      pins: this.#pins,
      events,
      log,
      stop: () => void this.stop(),
    }
  }

  /** @returns where it listens */
  async startApi(): Promise<string> {
    const { config, metrics, log, paths, life } = this
    const token = createToken()
    const onCall = (call: ApiCall): void => this.#onCall.forEach((tell) => tell(call))
    const handlers = [...this.#features.flatMap(({ handlers = [] }) => handlers), describeOwnApi]
    const api = await life.start('api', () =>
      createApi({ routes: ROUTES, handlers, config, token, admit: this.#admitted, metrics, log, onCall }),
    )
    await life.hold(
      'api file',
      () => writeApiFiles(paths, { url: api.url, token }),
      () => removeApiFiles(paths),
    )
    return api.url
  }
}
