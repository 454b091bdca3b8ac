import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { Cell, EngineRefusal, type DesiredMember, type EngineStatus } from '../../../consensus/raft/index.ts'
import type { MeshState } from '../../../consensus/chain/types.ts'
import { DIVIDER, FOUNDER_RAFT_ID, generationOf } from '../../../consensus/cell-state/index.ts'
import { adviceOf, hintOf, kairos } from '../../../protocols/shared/advice.ts'
import type { RaftTransport } from '../../../protocols/raft/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { loadRaft } from '../../../wasm/raft/load.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import { joinCell } from './members/join.ts'
import { departureOf, hasLeft } from './members/departed.ts'
import { Removals } from './members/removal.ts'
import { CellRoster } from './members/roster.ts'
import { restoreSleeper, SleepMark } from './members/sleep-mark.ts'
import { createMemberDialer } from './members/member-dialer.ts'
import { RaftIdentity, type RaftIdentityInit } from './members/raft-id.ts'
import { clock } from '../../base/host/monotonic-clock.ts'
import { MemberClocks, refuseAhead } from './clocks.ts'
import { CommandVersions } from './command-versions.ts'
import { Commands } from './commands.ts'
import { awaitTrial, findWantedGeneration, finishSwap, setAside } from './recovery/directory-swap.ts'
import { GenerationWatch } from './recovery/generation-watch.ts'
import { readGenerationId } from './members/succession.ts'
import { refuseSuperseded } from './recovery/superseded.ts'
import { cellDocument } from './documents.ts'
import { LeaderTasks } from './leader-tasks.ts'
import { noteDivergence } from './state/divergence.ts'
import type { CellServiceInit } from './init.ts'
import { CellMachine, type Changes } from './state/machine.ts'
import { openCellStores, type CellStores } from './open.ts'
import { CellPeers } from './members/peers.ts'
import { cellRecord, rootOf, currentMembers } from './members/membership-queries.ts'
import { isOfferLost } from './recovery/restore.ts'
import { StateView } from './state/state-view.ts'
import type { CellService } from './types.ts'
import { CellAdmin } from './admin.ts'
import { cellStreams, createTransport } from './transport.ts'
import { DEFAULT_VOTERS, heirsOfVotes, voterLimitOf } from './members/voter-limit.ts'
import { rest } from '../../../protocols/shared/pause.ts'

/** Requests wait this long for a new member to join its cell. It asks twice a second. */
const JOIN_WAIT_MS = 3_000
const HAND_OVER_MS = 1_000
const SLOW_FLUSH_MS = 500

/** This node's part in its cell. It connects the stores, the transport and the Raft engine, and serves the node. */
export class NodeCell implements CellService {
  readonly name = 'cell'
  readonly observe: CellService['observe'] = {}
  /** For services that start after this one. */
  readonly state = new StateView({
    machine: () => this.#machine,
    cell: () => this.#cell,
    running: () => this.#running(),
    founding: () => this.#leaderTasks?.founding,
    joining: () => this.#firstTry,
  })
  readonly roster: CellRoster
  readonly generations: GenerationWatch
  readonly #init: CellServiceInit
  readonly #log
  readonly #abort = new AbortController()
  readonly #memberDialer
  readonly #peers
  readonly #versions
  readonly #removals
  readonly #sleepMark
  readonly #counters = { leaderChanges: 0, traps: 0, refusedMessages: 0, slowFlushes: 0 }
  #stores!: CellStores
  #machine!: CellMachine
  #admin!: CellAdmin
  #transport!: RaftTransport
  #cell: Cell | undefined
  #commands: Commands | undefined
  #problem: CodedError | undefined
  #leader = 0
  #wasRestored = false
  #leaderTasks: LeaderTasks | undefined
  #identity!: RaftIdentity
  #joining: Promise<void> | undefined
  #firstTry: Promise<void> | undefined
  readonly #clocks = new MemberClocks()
  #isHandingOver = false

  constructor(init: CellServiceInit) {
    this.#init = init
    this.#log = init.log.forComponent('kairos:cell')
    this.#peers = new CellPeers({ membership: init.membership, machine: () => this.#machine })
    this.generations = new GenerationWatch({
      ...init,
      machine: () => this.#machine,
      peers: this.#peers,
      leader: () => (this.#cell?.isLeaderSilent ? undefined : this.roster.leader),
    })
    const { store, headsOf, membership } = init
    this.#versions = new CommandVersions({
      waitMs: 5_000,
      store,
      headsOf,
      tree: () => this.#machine.tree,
      self: membership.self.peerId,
      nameOf: (peerId) => membership.member(peerId)?.name,
    })
    this.#memberDialer = createMemberDialer({ ...init, members: () => this.#peers.others() })
    this.roster = new CellRoster({ ...init, state: this.state, log: this.#log })
    this.#sleepMark = new SleepMark(init)
    this.#removals = new Removals({
      ...init,
      roster: this.roster,
      tree: () => this.#machine.tree,
      running: () => this.#running(),
      reaches: (peerId) => [membership.self.peerId, ...this.#connected()].includes(peerId),
      log: this.#log,
    })
  }

  async start(): Promise<void> {
    const { directory, membership } = this.#init
    await finishSwap(directory)
    // The epochs may have been set aside together with the state, and the chain opens later.
    await finishSwap(resolve(directory, '../mesh'))
    await refuseSuperseded(directory)
    await this.generations.load()
    await this.#open()
    const departure = departureOf(this.#machine.tree, membership)
    if (departure === 'left') throw hasLeft(membership.self.cell, 'can read nothing new')
    if (departure === 'invited again') {
      await this.#machine.close()
      await this.#stores.close()
      await setAside(directory)
      await this.#open()
    }
    membership.verifier.roster = this.roster
    this.#identity = new RaftIdentity({ ...this.#init, log: this.#stores.log, asking: this.#joinOptions() })
    // Subscribers treat the state that was loaded from disk like an installed snapshot.
    this.state.tellReplaced()
    this.#admin = new CellAdmin({
      ...this.#init,
      machine: this.#machine,
      stores: this.#stores,
      cell: () => this.#cell,
      running: () => this.#running(),
    })
    this.#transport = createTransport({
      system: this.#init.system ?? machineTime,
      libp2p: this.#init.libp2p,
      log: this.#init.log,
      judge: this.#init.judge,
      stores: this.#stores,
      cell: () => this.#cell,
      raftIdOf: (peer) => this.#peers.leastIdOf(peer),
      clockAhead: (raftId, aheadMs) => this.#refuseClock(raftId, aheadMs),
      admit: (peer, incarnation) => this.#admit(peer, incarnation),
    })
    await this.#transport.start()
    this.#transport.members(this.#peers.byId())
    this.#init.libp2p.addEventListener('peer:connect', this.#onConnect)
    this.#init.libp2p.addEventListener('peer:disconnect', this.#onDisconnect)
    this.#keepVersions()
    await this.#memberDialer.start()
    const raftId = await this.#identity.known()
    if (raftId !== undefined) return this.#run(raftId)
    this.#joining = this.#join()
    const tried = Promise.race([this.#joining, rest(JOIN_WAIT_MS, this.#abort.signal)])
    this.#firstTry = tried.finally(() => (this.#firstTry = undefined))
  }

  async #open(): Promise<void> {
    const { directory, membership, onFatal } = this.#init
    const { meshId, self } = membership
    this.#stores = await openCellStores({
      directory,
      meshId,
      cell: self.cell,
      peerId: self.peerId,
      onFatal,
      onFlush: ({ durationMs: ms, bytes, entries }) => {
        if (ms > SLOW_FLUSH_MS) this.#counters.slowFlushes += 1
        this.observe.onFlush?.({ ms, bytes, entries })
      },
    })
    for (const error of this.#stores.renewed) this.#log.warn('a store of the cell is begun anew', { error })
    this.#machine = await CellMachine.open({
      commands: this.#init.commands,
      state: this.#stores.state,
      blocks: this.#stores.blocks,
      onChanges: (changes) => this.#changed(changes),
      onReplaced: () => this.#replaced(),
      onDiverged: (message) => noteDivergence(directory, message),
    })
  }

  /** Called with each new state of the chain. If it lists this node first in a new cell, the node founds that cell. */
  recorded(state: Pick<MeshState, 'operators' | 'policy' | 'resolutions' | 'revoked'>): void {
    this.#identity.recorded(state)
    this.generations.recorded(state.operators)
    this.roster.recorded(state)
  }

  /**
   * Called with each status of a peer, to record its generation, command version and clock.
   *
   * @param time - the time on the peer's clock
   */
  heard(peerId: string, time: number): void {
    this.generations.heard(peerId)
    if (this.#peers.isOfCell(peerIdFromString(peerId))) this.#keepVersions(peerId)
    const member = currentMembers(this.#machine.tree).find((one) => one.peerId === peerId)
    if (member === undefined) return
    this.#clocks.heard(member.id, time - (this.#init.system ?? machineTime)(), performance.now())
    this.#checkClock()
  }

  /** What this node's status tells its peers about the cell. */
  heads(): Record<string, string> {
    const joining = this.#cell === undefined && this.#sleepMark.heads()
    return { ...this.#versions.heads(), ...this.generations.heads(), ...joining }
  }

  #keepVersions(...peerIds: string[]): void {
    if (this.#abort.signal.aborted) return
    // A store that cannot be written stops the node by itself.
    Promise.all([...peerIds.map((peerId) => this.#versions.of(peerId)), this.#versions.refresh()]).catch(
      () => undefined,
    )
  }

  async stop(): Promise<void> {
    this.#abort.abort()
    await this.#memberDialer.stop()
    this.#init.libp2p.removeEventListener('peer:connect', this.#onConnect)
    this.#init.libp2p.removeEventListener('peer:disconnect', this.#onDisconnect)
    await this.#joining
    await this.#sleepMark.settled()
    this.#leaderTasks?.stop()
    // Without a handover, the cell would have no leader until the election timeout.
    await this.#cell?.handOver(HAND_OVER_MS)
    await this.#cell?.stop()
    // A failed write has already stopped the node, and the Raft log still has the entries.
    await (this.#machine as CellMachine | undefined)?.close().catch(() => undefined)
    await (this.#transport as RaftTransport | undefined)?.stop()
    await (this.#stores as CellStores | undefined)?.close()
  }

  async stateRoot(): ReturnType<CellService['stateRoot']> {
    const { tree, index } = await this.#machine.folded()
    return { stateRoot: rootOf(tree), appliedIndex: this.#cell === undefined ? 0 : index }
  }

  get status(): CellService['status'] {
    const { membership, libp2p } = this.#init
    const connected = new Set(libp2p.getPeers().map(String))
    return {
      ...cellDocument({
        cell: this.#cell,
        tree: this.#machine.tree,
        self: membership.self,
        connected,
        raftId: this.#stores.log.raftId,
        problem: this.#problem,
      }),
      leftBehind: this.#admin.leftBehind(),
      wasRestored: this.#wasRestored,
      renewed: this.#stores.renewed.map(({ message }) => message),
      counters: { ...this.#counters },
    }
  }

  readonly members: CellService['members'] = (options) => this.#admin.members(options)
  readonly transfer: CellService['transfer'] = (to) => this.#admin.transfer(to)
  readonly snapshot: CellService['snapshot'] = () => this.#admin.snapshot()
  readonly defragment: CellService['defragment'] = () => this.#admin.defragment()
  readonly remove: CellService['remove'] = (...removal) => this.#removals.remove(...removal)
  readonly requireRoster: CellService['requireRoster'] = () => this.roster.start()
  readonly grant: CellService['grant'] = (peerId) => this.#admin.grant(peerId)
  readonly foresee: CellService['foresee'] = (peerId, terms) => this.#removals.foresee(peerId, terms)

  readonly requireMayLeave: CellService['requireMayLeave'] = (terms) => this.#removals.requireMayLeave(terms)
  readonly leave: CellService['leave'] = (how) => this.#removals.leave(how)
  readonly setLabel: CellService['setLabel'] = (peerId, key, value) => this.#admin.setLabel(peerId, key, value)
  readonly setSleeps: CellService['setSleeps'] = (peerId, on) => this.#removals.setSleeps(peerId, on)
  readonly drain: CellService['drain'] = (peerId, on) => this.#admin.drain(peerId, on)

  #joinOptions(): RaftIdentityInit['asking'] {
    const { libp2p, directory, headsOf } = this.#init
    const isWanted = (peer: PeerId): boolean => {
      const [wanted, heads] = [findWantedGeneration(directory), headsOf(peer.toString())]
      return wanted === undefined || (heads !== undefined && readGenerationId(heads) === wanted)
    }
    return {
      open: cellStreams(libp2p),
      members: () => libp2p.getPeers().filter((peer) => this.#peers.isOfCell(peer) && isWanted(peer)),
      log: this.#log,
      onProblem: (problem) => (this.#problem = problem),
    }
  }

  /**
   * A node that has not joined refuses with a fixed message. Otherwise two such nodes would quote each other forever.
   */
  async #admit(peer: PeerId, incarnation: Uint8Array) {
    if (this.#cell === undefined)
      throw new CodedError('E_NO_QUORUM', 'the node that was asked has not joined the cell either')
    if (generationOf(this.state.tree) !== undefined && this.#init.headsOf(peer.toString()) === undefined)
      throw new CodedError('E_NO_QUORUM', 'the node has not yet reported whether it sleeps')
    const admitted = await this.#admin.admit(peer, incarnation)
    // The node gets its Raft id only after this, so it never votes.
    await restoreSleeper(this.state, peer.toString(), this.#init.headsOf(peer.toString()))
    return admitted
  }

  async #join(): Promise<void> {
    try {
      const raftId = await this.#identity.join(this.#abort.signal)
      if (raftId === undefined) return
      if (raftId !== FOUNDER_RAFT_ID) await awaitTrial(this.#init.directory, this.#abort.signal)
      if (!this.#abort.signal.aborted) await this.#run(raftId)
    } catch (error) {
      this.#init.onFatal(error)
    }
  }

  async #run(id: number): Promise<void> {
    const { log } = this.#stores
    const isRestored = await isOfferLost(log.snapshot, this.#stores)
    if (isRestored) await this.#machine.snapshot()
    const cell = await Cell.start({
      id,
      log,
      machine: this.#machine,
      transport: this.#transport,
      clock,
      loadEngine: () => loadRaft(),
      seed: randomBytes(6).readUIntBE(0, 6),
      nonce: randomBytes(8),
      desired: () => this.#desired(),
      events: {
        onStatus: (status) => this.#noteStatus(status),
        onApplied: () => this.#cell && this.#leaderTasks?.applied(this.#cell),
        onTrap: (cause) => {
          this.#counters.traps += 1
          this.#log.error('the Raft engine trapped and is being rebuilt from the log', { reason: messageOf(cause) })
        },
        onLost: () => this.#catchUp(),
        onRefused: (count) => (this.#counters.refusedMessages += count),
        onFatal: (error) => this.#failed(error),
      },
    })
    this.#cell = cell
    this.#commands = new Commands(cell, (ms) => this.observe.onCommit?.(ms), this.#init.commands, {
      now: this.#init.now,
      require: async (version, type) => {
        refuseAhead(this.#ownAheadMs() - (this.#init.jumpMs?.() ?? 0))
        this.generations.requireWritable(type)
        await this.#versions.require(version, type)
      },
    })
    const { peerId } = this.#init.membership.self
    const founder = id === FOUNDER_RAFT_ID ? { peerId, incarnation: log.incarnation } : undefined
    this.#leaderTasks = new LeaderTasks({
      scheduler: this.#init.scheduler,
      machine: this.#machine,
      commands: this.#commands,
      log: this.#log,
      founder,
      always: () => this.roster.tend(),
    })
    this.#leaderTasks.start(cell)
    // The log's snapshot may be older than the rewritten blocks, so take a new one. A failure stops the cell by itself.
    if (isRestored) cell.snapshot().catch(() => undefined)
    this.#problem = undefined
    this.generations.changed()
    this.#init.onRecord(cellRecord(this.state, this.#commands, peerId))
    this.#sleepMark.follow(this.#machine.tree)
  }

  #desired(): DesiredMember[] {
    const members = this.#peers.desired(this.#cell?.configuration)
    // No limit is below three, and every tick of the leader comes here.
    if (members.length <= 3) return members
    const maxVoters = voterLimitOf(this.#machine.tree) ?? DEFAULT_VOTERS
    const heirs = heirsOfVotes(this.#machine.tree)
    return members.map((member) => (heirs.includes(member.id) ? member : { ...member, maxVoters }))
  }

  /** Asks to join again. That appends an entry, which makes the leader discover where this member's log really ends. */
  #catchUp(): void {
    this.#wasRestored = true
    this.#log.warn('this node was restored from an older copy, and votes again once it has caught up', {})
    const asking = { ...this.#joinOptions(), onProblem: () => undefined }
    void joinCell({ ...asking, incarnation: this.#stores.log.incarnation, signal: this.#abort.signal })
  }

  #noteStatus({ leader }: EngineStatus): void {
    if (leader !== this.#leader && leader !== 0) this.#counters.leaderChanges += 1
    this.#leader = leader
    this.generations.changed()
    this.#checkClock()
    if (this.#cell !== undefined) this.#leaderTasks?.run(this.#cell)
    this.observe.onChange?.()
  }

  #refuseClock(raftId: number, aheadMs: number): void {
    this.#counters.refusedMessages += 1
    const isNew = this.#clocks.refused(raftId, aheadMs, performance.now())
    this.#checkClock()
    if (isNew && this.#ownAheadMs() === 0)
      this.#log.error('the clock of a member is too far ahead: its changes are refused until one of the two is set', {
        raftId,
        aheadMs,
      })
  }

  #ownAheadMs(): number {
    return this.#clocks.ownAheadMs(this.#cell?.configuration.voters ?? [], performance.now())
  }

  /** The state takes its time from the leader, so a leader with a wrong clock transfers leadership. */
  #checkClock(): void {
    if (this.#cell?.status.role !== 'leader' || this.#isHandingOver) return
    const aheadMs = this.#ownAheadMs()
    if (aheadMs === 0) return
    this.#isHandingOver = true
    this.#log.error('the clock of this node differs from that of its cell, so another node should lead', { aheadMs })
    this.transfer()
      .catch((error: unknown) => this.#log.warn('nobody else leads', { reason: messageOf(error) }))
      .finally(() => (this.#isHandingOver = false))
  }

  #failed(error: unknown): void {
    const hint = error instanceof CodedError ? hintOf(error) : undefined
    this.#problem = new CodedError(codeOf(error), messageOf(error), { hint, cause: error })
    this.#init.onFatal(error instanceof EngineRefusal ? this.#problem : error)
  }

  #changed(changes: Changes): void {
    const all = [...changes.keys()]
    const keys = all.filter((key) => !key.startsWith(DIVIDER))
    this.roster.changed(keys, this.#connected)
    this.state.tell(keys, all)
    if (keys.some((key) => /^(member|raft|sleeper|meta\/configuration)/.test(key))) this.#membersChanged()
  }

  #replaced(): void {
    this.roster.changed(undefined, this.#connected)
    this.#membersChanged()
    this.state.tellReplaced()
  }

  #membersChanged(): void {
    this.#peers.changed()
    this.#sleepMark.follow(this.#machine.tree)
    this.#memberDialer.resume()
    this.#keepVersions()
    this.#leaderTasks?.membersChanged()
    this.#transport.members(this.#peers.byId())
    this.observe.onChange?.()
  }

  #onConnect = ({ detail }: CustomEvent<PeerId>): void => {
    this.roster.report(detail.toString())
    this.#transport.connected(detail)
    const raftId = this.#peers.leastIdOf(detail)
    if (raftId) this.#cell?.connected(raftId)
  }

  #onDisconnect = ({ detail }: CustomEvent<PeerId>): void => {
    this.#memberDialer.resume()
    const raftId = this.#peers.leastIdOf(detail)
    // A send can close a connection, and the engine must not be called while it hands out its messages.
    if (raftId) queueMicrotask(() => this.#cell?.unreachable(raftId))
  }

  readonly #connected = (): string[] => this.#init.libp2p.getPeers().map(String)

  /** @throws {CodedError} E_NO_QUORUM, with the reason why this node is not taking part */
  #running(): { cell: Cell; commands: Commands } {
    const [cell, commands] = [this.#cell, this.#commands]
    if (cell !== undefined && commands !== undefined && this.#problem === undefined) return { cell, commands }
    const reason = this.#problem?.message ?? 'this node is not a member of its cell yet'
    throw new CodedError('E_NO_QUORUM', reason, {
      hint: adviceOf(this.#problem ?? {}, `${kairos('cell status')} shows its progress`),
      details: this.#problem?.details,
    })
  }
}
