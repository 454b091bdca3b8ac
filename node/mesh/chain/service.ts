import { addAbortListener } from 'node:events'
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { withWeight } from '../../../consensus/chain/sites.ts'
import type { FinalEpoch, MeshState, Recovery } from '../../../consensus/chain/index.ts'
import { isHalted, isStalled } from '../../../consensus/chain/participation/machine.ts'
import type { Participant } from '../../../consensus/chain/participation/participant.ts'
import { asReport } from '../../../consensus/chain/summaries/summary.ts'
import type { BftTransport } from '../../../protocols/bft/index.ts'
import type { CodedError } from '../../../protocols/shared/errors.ts'
import { requireReleased } from './member-exit.ts'
import type { Handler } from '../../../protocols/shared/serve.ts'
import { clock } from '../../base/host/monotonic-clock.ts'
import type { ChainSummary } from './schemas.ts'
import type { MeshOperations, ChainService, ChainServiceInit, HaltReport } from './types.ts'
import { createAttester, type Attester } from './attester.ts'
import { CatchUp } from './catch-up/service.ts'
import { DirectSummaries } from './reports/direct-summaries.ts'
import { lastOf, missingQuorum, summaryOf, type Naming } from './documents.ts'
import { createEpochPorts } from './epochs/epoch-ports.ts'
import { EpochReader } from './epochs/epoch-reader.ts'
import { LocalChain } from './epochs/local-chain.ts'
import type { Gaps } from './gaps.ts'
import { epochSources } from './epoch-sources.ts'
import { createFollowing, syncClient, type ChainSync } from './sync/sync.ts'
import { Motions } from './motions/motions.ts'
import { explainDuplicate, explainHindrance, explainReport } from './hindrances.ts'
import { createParticipant } from './participation.ts'
import { ChainPace } from './pace.ts'
import { createNaming } from './peer-names.ts'
import { readMemory } from './recovery/memory-file.ts'
import { RecoveryOperations } from './recovery/operations.ts'
import { ChainRecovery } from './recovery/service.ts'
import { ReportFetch } from './reports/report-fetch.ts'
import { WholeEpochs } from './epochs/thin-epochs.ts'
import { createServing, createMeshWire } from './wire.ts'
import { ChainCounters } from './counters.ts'
import { Validating } from './validating.ts'

/** The default number of epochs that each role keeps. A witness that an earlier release set up keeps all. */
const KEPT = { validator: 100_000, certificates: 64, evidence: 5_000_000 } as const
/** A node that keeps up may still be this many epochs behind, because they are in flight. */
const UNDER_WAY = 2

/** The chain on this node. It starts and connects the parts, and answers queries. `#participant` decides what they do. */
export class NodeChain implements ChainService {
  readonly name = 'mesh'
  recovery!: RecoveryOperations
  readonly pace: ChainPace
  readonly directSummaries: DirectSummaries
  startHeight = 0
  last: FinalEpoch | undefined
  inquire = async (): Promise<void> => undefined
  readonly #init: ChainServiceInit
  readonly #log
  readonly #mesh: Uint8Array
  readonly #ports
  readonly #tally = new ChainCounters()
  readonly #naming: Naming
  readonly #reports: ReportFetch
  #localChain!: LocalChain
  #reader!: EpochReader
  #motions!: Motions
  #catchUp!: CatchUp
  #participant!: Participant
  #recovery: ChainRecovery | undefined
  #transport: BftTransport | undefined
  #validating: Validating | undefined
  #attester: Attester | undefined
  #sync: Handler | undefined
  #follow: ChainSync | undefined
  /** What a validator has last said of a halt, and when. */
  #halt: (HaltReport & { at: number }) | undefined
  readonly #stopped = new AbortController()

  constructor(init: ChainServiceInit) {
    const { libp2p, membership } = init
    this.#init = init
    this.#log = init.log.forComponent('kairos:mesh')
    this.#mesh = CID.parse(membership.meshId).bytes
    this.#ports = createEpochPorts(this.#mesh)
    this.#naming = createNaming(init, () => this.state)
    this.pace = new ChainPace({
      self: init.privateKey.publicKey.raw,
      clock,
      now: init.now,
      state: () => this.state,
      isIdle: () => this.#validating?.status?.step === 'waiting',
      onWanted: (height) => {
        this.#localChain.application.awaited = height
        this.#validating?.look()
      },
      onBehind: (height) => (init.pollMs === undefined ? this.#noteBehind(height + 1) : this.#follow?.wake()),
      pollMs: init.pollMs,
    })
    const isConnected = (peer: PeerId): boolean => libp2p.getConnections(peer).length > 0
    this.directSummaries = new DirectSummaries({
      self: init.privateKey.publicKey.raw,
      state: () => this.state,
      isConnected,
      send: (height, envelope, to) => this.#transport?.sendSummary(height, envelope, to),
    })
    this.#reports = new ReportFetch({
      reports: () => this.#localChain.application.reports,
      request: (epoch, digests, of) => this.#transport?.requestReports(epoch, digests, of),
      isConnected,
    })
  }

  async start(): Promise<void> {
    const { directory, membership, role, onFatal, libp2p } = this.#init
    const { genesis, meshId } = membership
    const localChain = await LocalChain.open({
      directory,
      genesis,
      meshId,
      mesh: this.#mesh,
      peerId: libp2p.peerId.toString(),
      ...retentionOf(this.#init),
      now: this.#init.now,
      isValidator: role === 'validator',
      isFollower: role === 'certificates',
      ports: this.#ports,
      fetchReports: (epoch, missing, signal) => this.#reports.fetch(epoch, missing, signal),
      onFatal,
      log: this.#log,
    })
    this.#localChain = localChain
    this.startHeight = localChain.state.height
    const whole = new WholeEpochs(syncClient(libp2p), () => epochSources(this.#init))
    this.#reader = new EpochReader({ localChain, genesis, naming: this.#naming, whole })
    this.last = await localChain.final(localChain.state.height)
    membership.noteRecord(localChain.state)
    localChain.onFinal((final, state) => this.#final(final, state))
    this.pace.enter()
    this.#motions = new Motions({
      privateKey: this.#init.privateKey,
      localChain,
      naming: this.#naming,
      cell: membership.self.cell,
      now: this.#init.now,
      publish: (bytes) => this.#transport?.publishGovernance(bytes),
    })
    const recovery = await this.#openRecovery()
    await this.#catchUp.start()
    await this.#takePart()
    await recovery.start()
  }

  async #openRecovery(): Promise<ChainRecovery> {
    // Each step reads the recoverer's memory, so no hint may arrive between the participant and the recoverer.
    const [localChain, memory] = [this.#localChain, await readMemory(this.#init.directory)]
    const participant = createParticipant({
      ...this.#init,
      localChain,
      pace: this.pace,
      recovery: () => this.#recovery!,
      engine: () => this.#validating!,
      wake: () => this.#follow?.wake(),
    })
    this.#participant = participant
    const recovery = new ChainRecovery({
      ...this.#init,
      localChain,
      participant,
      epochs: this.#ports,
      memory,
      follow: (recovered) => this.#recover(recovered),
    })
    this.#recovery = recovery
    const { signal } = this.#stopped
    const problem = (): CodedError | undefined => this.#problem
    const shared = { ...this.#init, participant, recovery, localChain, signal }
    this.#catchUp = new CatchUp({ ...shared, verify: this.#ports.verify })
    this.recovery = new RecoveryOperations({ ...shared, catchUp: this.#catchUp, naming: this.#naming, problem })
    return recovery
  }

  /** Stops everything that writes epochs, stores the recovery epoch, and resumes from there. */
  async #recover(recovery: Recovery): Promise<void> {
    const { height, after, removed } = recovery.statement.record
    await this.#follow?.stop()
    if (this.#stopped.signal.aborted) return
    await this.#participant.recover(height, async () => {
      await this.#localChain.recover(recovery)
      this.#log.warn('the chain continues after a recovery', { height, after, removed: removed.join(' ') })
    })
    this.#startFollowing()
  }

  async #takePart(): Promise<void> {
    const { role, libp2p } = this.#init
    if (role === 'validator') await this.#validate()
    if (role !== 'certificates') {
      this.#sync = createServing({
        ...this.#init,
        localChain: this.#localChain,
        reader: this.#reader,
        tally: this.#tally,
      })
      await this.#sync.start()
    }
    await this.#participant.send({ type: 'started' })
    this.#startFollowing()
    libp2p.addEventListener('peer:connect', this.#onConnect)
  }

  #startFollowing(): void {
    const recovery = this.#recovery!
    this.#follow = createFollowing({
      ...this.#init,
      participant: this.#participant,
      peers: () => recovery.epochSources(),
      describe: (peer) => ({ isFellow: recovery.isFellow(String(peer)), isAcross: recovery.isAcross(String(peer)) }),
      skip: (sources, isBlocked, signal) => this.#catchUp.skips.take(sources, isBlocked, signal),
      onDiverged: (peer) => recovery.ask(peer),
      restsWith: ({ publicKey }) => publicKey !== undefined && this.pace.restsWith(publicKey.raw),
      judge: (peer, verdict) => recovery.judgeSource(peer, verdict),
      tally: this.#tally,
    })
    this.#follow.start()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.pace.stop()
    await this.#recovery?.stop()
    this.#init.libp2p.removeEventListener('peer:connect', this.#onConnect)
    await this.#follow?.stop()
    await (this.#participant as Participant | undefined)?.send({ type: 'stopping' })
    await this.#attester?.stop()
    await this.#transport?.stop()
    await this.#sync?.stop()
    await (this.#localChain as LocalChain | undefined)?.close()
  }

  get state(): MeshState {
    return this.#localChain.state
  }

  get head(): Uint8Array {
    return this.#localChain.state.head
  }

  get observe() {
    return this.#tally.observe
  }

  /** The number of newest epochs that are kept; 0 keeps all. */
  get keep(): number {
    return (this.#localChain as LocalChain | undefined)?.chain.keep ?? retentionOf(this.#init).keep
  }

  get participation(): ChainService['participation'] {
    return this.#participant
  }

  get trust(): ChainService['trust'] {
    return this.#catchUp.trust
  }

  get oldest(): number {
    return this.#localChain.chain.head.oldest
  }

  get gaps(): Gaps {
    return this.#localChain.chain.gaps
  }

  /** @returns the encoded block of a final epoch; undefined when it is not kept */
  async block(height: number): Promise<Uint8Array | undefined> {
    return (await this.#localChain.chain.epoch(height))?.block
  }

  /** Whether this node has every known epoch, except those in flight. */
  get isCurrent(): boolean {
    return this.#behind <= UNDER_WAY
  }

  get contact(): ChainService['contact'] {
    const { state } = this
    if (withWeight(state.operators).every(({ members }) => members.every((key) => this.#naming.isSelf(key))))
      return { isCutOff: false, silenceMs: 0 }
    const isAlone = this.#init.pollMs === undefined && epochSources(this.#init).length === 0
    const lacksQuorum = this.#isValidator && missingQuorum(state, this.#naming) !== undefined
    const isStill = isStalled(this.#participant.facts) || this.#reportedHalt !== undefined
    return { isCutOff: isAlone || lacksQuorum || isStill, silenceMs: this.pace.silenceMs }
  }

  describeHalt(): HaltReport {
    const { state } = this
    return {
      isHalted: missingQuorum(state, this.#naming) !== undefined || isHalted(this.#participant.facts),
      height: state.height,
      absent: state.validators.map(({ key }) => key).filter((key) => !this.#naming.isConnected(key)),
      silenceMs: Math.round(this.pace.silenceMs),
    }
  }

  noteHalt(report: HaltReport): void {
    this.#halt = report.isHalted ? { ...report, at: clock.now() } : undefined
  }

  /** A later epoch refutes a report, and so do heartbeats of a quorum. */
  get #reportedHalt(): CodedError | undefined {
    const halt = this.#halt
    if (halt === undefined || this.#isValidator || this.state.height > halt.height) return undefined
    if (this.pace.heardQuorumAt > halt.at) return undefined
    return explainReport({ ...halt, silenceMs: halt.silenceMs + clock.now() - halt.at }, this.state, this.#naming)
  }

  async reach(height: number, signal: AbortSignal): Promise<void> {
    if (this.state.height >= height) return
    const reached = Promise.withResolvers<void>()
    const stopListening = this.onFinal((_final, state) => void (state.height >= height && reached.resolve()))
    const aborting = addAbortListener(signal, () => reached.resolve())
    this.#follow?.wake()
    await reached.promise
    stopListening()
    aborting[Symbol.dispose]()
  }

  /** Handles the `HEIGHT:CID` in a peer's status, which is an unverified hint. */
  heard(head: string | undefined): void {
    const height = Number(/^(\d{1,15}):/.exec(head ?? '')?.[1])
    if (height > 0) this.#participant.hint({ type: 'status', height })
  }

  readonly onFinal: ChainService['onFinal'] = (listener) => this.#localChain.onFinal(listener)

  readonly onSummary: ChainService['onSummary'] = (envelope, summary) => {
    if (this.#validating === undefined) return
    this.#localChain.application.reports.put(envelope, asReport(summary))
    this.#validating.look()
  }

  vouchForClocks(hear: () => Uint8Array | undefined): void {
    this.#localChain.application.hearClocks = hear
  }

  /** Lets pruned epochs be shown and exported from their pins. */
  useArchive(archive: EpochReader['archive']): void {
    this.#reader.archive = archive
  }

  readonly cidAt: ChainService['cidAt'] = (height) => this.#localChain.chain.valueAt(height)
  readonly findHeader: ChainService['findHeader'] = async (at) => (await this.#localChain.final(at))?.block.header
  readonly wholeEpoch: ChainService['wholeEpoch'] = (height) => this.#reader.whole(height)

  readonly summary = (): ChainSummary => ({
    ...summaryOf({
      state: this.state,
      last: this.last && lastOf(this.last),
      trust: this.#localChain.chain.head.trust,
      tally: this.#tally,
      behind: this.#behind,
      problem: this.#problem,
      isSelf: this.#naming.isSelf,
      naming: this.#naming,
    }),
    participation: { duty: this.#participant.state.duty, route: this.#participant.state.route },
  })

  /**
   * Called before a member of this node's cell leaves.
   *
   * @returns whether the chain stopped depending on the member in time
   * @throws {CodedError} E_TIMEOUT if the chain still depends on the member, and it is this node or `isRequired` is set
   */
  readonly release = async (peerId: string, signal: AbortSignal, isRequired = false): Promise<boolean> => {
    const { self } = this.#init.membership
    // The members of a single cell all connect to each other, so a missing quorum shows before the chain stalls.
    const lacksQuorum =
      withWeight(this.state.operators).length === 1 && missingQuorum(this.state, this.#naming) !== undefined
    // If the chain is not advancing, waiting would not help.
    const isAdvancing = this.#problem === undefined && !lacksQuorum
    const isPatient = isRequired || peerId === self.peerId
    const isReleased = isAdvancing && ((await this.#attester?.release(peerId, signal, isPatient)) ?? true)
    const name = peerId === self.peerId ? 'this node' : (this.#init.membership.member(peerId)?.name ?? peerId)
    if (!isReleased && isPatient) requireReleased(self.cell, this.state, peerId, name)
    return isReleased
  }

  readonly epochs: MeshOperations['epochs'] = (options) => this.#reader.rows(options)
  readonly epoch: MeshOperations['epoch'] = (height) => this.#reader.document(height)
  readonly exportEpoch: MeshOperations['exportEpoch'] = (height, from) =>
    this.#reader.export(height, from, this.#init.system?.())
  readonly validators: MeshOperations['validators'] = async () => this.#reader.validators()
  readonly motions: MeshOperations['motions'] = async () => this.#motions.list()
  readonly motion: ChainService['motion'] = (id) => this.#motions.show(id)
  readonly withdraw: MeshOperations['withdraw'] = (id) => this.#motions.withdraw(id)
  readonly move: MeshOperations['move'] = async (change, options) => {
    this.recovery.checkMotion(change)
    return this.#motions.move(change, options)
  }
  readonly vote: MeshOperations['vote'] = (motion, yes) => this.#motions.vote(motion, yes)

  async #validate(): Promise<void> {
    const localChain = this.#localChain
    const transport = createMeshWire({
      ...this.#init,
      localChain,
      validating: () => this.#validating,
      attester: () => this.#attester,
      reports: this.#reports,
      summaries: this.directSummaries,
      tally: this.#tally,
    })
    this.#transport = transport
    this.#validating = new Validating({
      ...this.#init,
      mesh: this.#mesh,
      localChain,
      wal: localChain.wal!,
      transport,
      tally: this.#tally,
      onBehind: (height) => this.#noteBehind(height),
      log: this.#log,
    })
    await transport.start()
    // A node that has lost its votes leaves the next epoch to the others, and a quiet chain makes that only on request.
    this.pace.wakeWhile(() => localChain.wal!.height === this.state.height + 2)
    const { cell } = this.#init
    if (cell !== undefined) {
      const { isSelf } = this.#naming
      this.#attester = createAttester({ ...this.#init, cell, localChain, transport, isSelf })
      await this.#attester.start()
      this.pace.wakeWhile(() => this.#attester!.isWaiting)
    }
  }

  #final(final: FinalEpoch, state: MeshState): void {
    this.last = final
    this.pace.enter()
    this.#tally.counters.evidence += final.block.evidence.length
    this.#transport?.reached(state.height)
    this.#init.membership.noteRecord(state)
    this.#participant.refresh()
  }

  readonly #onConnect = (): void => this.#participant.hint({ type: 'connected' })

  #noteBehind(height: number): void {
    this.#participant.hint({ type: 'behind', height })
  }

  get #isValidator(): boolean {
    return this.state.validators.some(({ key }) => this.#naming.isSelf(key))
  }

  /** A validator believes a height that more than a third of the power claims. Other nodes believe any peer. */
  get #behind(): number {
    const { behind = 0 } = this.#validating?.status ?? {}
    if (this.#participant.state.duty === 'voting') return Math.max(0, behind - 1 - this.state.height)
    return this.#follow?.behind ?? 0
  }

  get #problem(): CodedError | undefined {
    if (this.#participant.state.duty === 'duplicate') return explainDuplicate()
    return (
      this.recovery.problem ??
      explainHindrance(this.#participant, this.state, this.#naming) ??
      (this.#isValidator ? missingQuorum(this.state, this.#naming) : this.#reportedHalt) ??
      this.recovery.silence
    )
  }
}

/** Witnesses of earlier releases ignore `mesh.keep_epochs`, so obeying it would delete their archives at the upgrade. */
function retentionOf({ role, config }: ChainServiceInit): { keep: number; keepIfNew?: number } {
  if (role !== 'evidence') return { keep: config.keep_epochs ?? KEPT[role] }
  return config.witness_epochs === undefined ? { keep: 0, keepIfNew: KEPT[role] } : { keep: config.witness_epochs }
}
