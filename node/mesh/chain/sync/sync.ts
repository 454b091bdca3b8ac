import type { Libp2p, PeerId } from '@libp2p/interface'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf, CodedError } from '../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { verifyAside } from '../../../../protocols/shared/signature.ts'
import { createSyncClient, SYNC_PROTOCOL, THIN_PROTOCOL, type SyncClient } from '../../../../protocols/sync/index.ts'
import type { Service } from '../../../base/host/service.ts'
import { catchUp } from './range-sync.ts'
import { followOne } from './head-sync.ts'
import {
  FollowPeers,
  FOLLOW_OPTIONS,
  type Source,
  type FollowInit,
  type FollowOptions,
  type FollowProgress,
  type FollowState,
  type SyncRun,
} from './sync-peers.ts'
import type { LocalChain } from '../epochs/local-chain.ts'
import type { ChainServiceInit } from '../types.ts'
import { EpochIntake } from '../epochs/block-import.ts'
import type { Navigator } from '../catch-up/navigator.ts'
import type { ChainCounters } from '../counters.ts'
import type { Validating } from '../validating.ts'

/** A node that is more epochs behind than this fetches from several peers at once. */
const NEAR = 4
const PROGRESS_EVERY_MS = 500

/** Keeps a node at the head of the chain. It fetches missing epochs from several peers, and then follows one. */
export interface ChainSync extends Service {
  readonly progress: FollowProgress
  /** Resolves when the first peer has reported its height. */
  readonly answered: Promise<void>
  /** Resolves when this node has first caught up with the peers that it asked. */
  readonly current: Promise<void>
  /** Passes on a hint from consensus that other validators are deciding `height`. */
  behind(height: number): void
  /** Passes on the height in a peer's status. It ends the wait if no peer could help so far. */
  heard(height: number): void
  /** Call this when the peers or this node's role change. It ends a wait, but interrupts nothing else. */
  look(): void
}

export function createChainSync(init: FollowInit): ChainSync {
  return new Follower(init)
}

class Follower implements ChainSync {
  readonly name = 'follow'
  readonly #init: FollowInit
  readonly #options: FollowOptions
  readonly #peers: FollowPeers
  readonly #pace: FollowPace
  #stopped = new AbortController()
  #running: Promise<void> | undefined
  #waiting = new AbortController()
  /** The height that other validators claim to be deciding, or 0. */
  #hint = 0
  readonly #answered = Promise.withResolvers<void>()
  readonly #current = Promise.withResolvers<void>()
  /** The highest height that peers reported when they were last asked. */
  #wanted = Infinity

  constructor(init: FollowInit) {
    this.#init = init
    this.#options = { ...FOLLOW_OPTIONS, ...init.options }
    this.#peers = new FollowPeers(init, this.#options)
    this.#pace = new FollowPace(init.chain, this.#peers, (progress) => init.onProgress?.(progress))
  }

  get progress(): FollowProgress {
    return this.#pace.progress
  }

  get answered(): Promise<void> {
    return this.#answered.promise
  }

  get current(): Promise<void> {
    return this.#current.promise
  }

  async start(): Promise<void> {
    this.#stopped = new AbortController()
    this.#running = this.#run()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
    // If it throws, the node is stopping already.
    await this.#init.chain.settled().catch(() => undefined)
  }

  behind(height: number): void {
    if (height <= this.#hint || height <= this.#init.chain.height + 1) return
    this.#hint = height
    if (this.#pace.state === 'idle') this.look()
  }

  heard(height: number): void {
    if (this.#pace.state === 'waiting' && height > this.#init.chain.height) this.look()
  }

  look(): void {
    this.#waiting.abort()
  }

  async #run(): Promise<void> {
    try {
      while (!this.#stopped.signal.aborted) {
        this.#waiting = new AbortController()
        await this.#step()
      }
    } catch (error) {
      this.#init.log.error('an epoch that was verified could not be taken - %s %s', codeOf(error), messageOf(error))
      this.#init.onFatal(error)
    }
    this.#pace.enter('stopped')
  }

  async #step(): Promise<void> {
    const { chain } = this.#init
    if (this.#isIdle()) return this.#wait('idle', undefined)
    const answers = await this.#peers.ask(this.#stopped.signal)
    if (this.#stopped.signal.aborted) return
    if (answers.length === 0) return this.#wait('waiting', 'E_SYNC_NOBODY')
    this.#answered.resolve()
    this.#wanted = Math.max(...answers.map(({ height }) => height))
    this.#compare()
    await chain.settled()
    const sources = this.#init.choose === undefined ? answers : await this.#init.choose(answers, this.#stopped.signal)
    if (sources === undefined || this.#stopped.signal.aborted) return
    if (sources.length === 0) return this.#wait('waiting', this.#wanted > chain.height ? 'E_SYNC_PRUNED' : undefined)
    const best = Math.max(...sources.map(({ height }) => height))
    const from = chain.height + 1
    if (best >= from && sources.every(({ height, lowest }) => height < from || lowest > from)) {
      return this.#wait('waiting', 'E_SYNC_PRUNED')
    }
    if (this.#init.pollMs !== undefined) return this.#poll(sources, best, this.#init.pollMs)
    if (best > chain.height + NEAR || (this.#init.isValidator() && best > chain.height)) await this.#catchUp(sources)
    else await this.#follow(sources)
  }

  #compare(): void {
    const { chain } = this.#init
    // A failed write is reported when the next epoch is imported.
    if (chain.height >= this.#wanted) void chain.settled().then(this.#current.resolve, () => undefined)
  }

  /** Whether this node is a validator that has no hint that it is behind. */
  #isIdle(): boolean {
    if (this.#hint <= this.#init.chain.height + 1) this.#hint = 0
    return this.#init.isValidator() && this.#hint === 0
  }

  async #catchUp(sources: readonly Source[]): Promise<void> {
    const { chain } = this.#init
    const before = chain.height
    this.#pace.enter('catching-up')
    await catchUp(this.#syncRun(), sources)
    if (chain.height === before) await this.#wait('catching-up', undefined)
  }

  /** Polls at the multiples of `everyMs`, which is when the scheduler wakes the node in low power. */
  async #poll(sources: readonly Source[], best: number, everyMs: number): Promise<void> {
    if (best > this.#init.chain.height) await this.#catchUp(sources)
    if (best > this.#init.chain.height) return
    this.#pace.enter('following')
    await rest(everyMs - (performance.now() % everyMs), anySignal([this.#stopped.signal, this.#waiting.signal]))
  }

  async #follow(sources: readonly Source[]): Promise<void> {
    const { chain } = this.#init
    if (this.#init.isValidator()) {
      // No peer that answered is ahead. If the hint was right, it will be repeated.
      this.#hint = 0
      return
    }
    // Among the peers with the highest epoch, choose the first to answer, which is probably near and not busy.
    const best = Math.max(chain.height, ...sources.map(({ height }) => height))
    const source = sources.find(({ height }) => height === best)
    if (source === undefined) return this.#wait('following', undefined)
    this.#pace.enter('following')
    const before = chain.height
    await followOne(this.#syncRun(), source)
    if (chain.height === before) await this.#wait('following', undefined)
  }

  #syncRun(): SyncRun {
    const init = this.#init
    return {
      client: init.client,
      chain: init.chain,
      verify: (epochs) => init.verify(epochs),
      take: () => init.take(),
      isValidator: () => init.isValidator(),
      peers: this.#peers,
      options: this.#options,
      onTaken: (epochs) => {
        this.#pace.taken(epochs)
        this.#compare()
      },
      signal: this.#stopped.signal,
    }
  }

  async #wait(state: FollowState, problem: string | undefined): Promise<void> {
    this.#pace.enter(state, problem)
    const ms = state === 'idle' ? this.#options.checkMs : this.#options.retryMs
    await rest(ms, anySignal([this.#stopped.signal, this.#waiting.signal]))
  }
}

/** Tracks the follower's state, progress and speed. */
class FollowPace {
  readonly #chain: FollowInit['chain']
  readonly #peers: FollowPeers
  readonly #onProgress: (progress: FollowProgress) => void
  #state: FollowState = 'stopped'
  #problem: string | undefined
  #since = 0
  #taken = 0
  #toldAt = 0

  constructor(chain: FollowInit['chain'], peers: FollowPeers, onProgress: (progress: FollowProgress) => void) {
    this.#chain = chain
    this.#peers = peers
    this.#onProgress = onProgress
  }

  get state(): FollowState {
    return this.#state
  }

  get progress(): FollowProgress {
    const { height } = this.#chain
    const best = Math.max(height, this.#peers.best)
    const seconds = (performance.now() - this.#since) / 1000
    const perSecond = this.#state === 'catching-up' && seconds > 0 ? this.#taken / seconds : 0
    return { state: this.#state, height, best, behind: best - height, perSecond, problem: this.#problem }
  }

  enter(state: FollowState, problem?: string): void {
    if (state === this.#state && problem === this.#problem) return
    if (state !== this.#state) {
      this.#since = performance.now()
      this.#taken = 0
    }
    this.#state = state
    this.#problem = problem
    this.#reportProgress()
  }

  taken(epochs: number): void {
    this.#taken += epochs
    if (performance.now() - this.#toldAt >= PROGRESS_EVERY_MS) this.#reportProgress()
  }

  #reportProgress(): void {
    this.#toldAt = performance.now()
    this.#onProgress(this.progress)
  }
}

interface FollowingInit extends Pick<ChainServiceInit, 'role' | 'pollMs' | 'libp2p' | 'judge' | 'log' | 'onFatal'> {
  localChain: LocalChain
  /** Only a full node has this. */
  validating: Validating | undefined
  isValidator: () => boolean
  /** A recovery needs the last epoch that any member has, but not its vote extensions. */
  isRecovering: () => boolean
  /** Connected nodes that keep epochs. */
  epochSources: () => readonly PeerId[]
  /** The epochs of this peer do not continue those here. */
  onDiverged: (peer: PeerId) => void
  tally: ChainCounters
  navigator?: Pick<Navigator, 'choose' | 'beforeReplay'>
}

/** Fetches and verifies epochs that others decided. On a validator they are committed through the BFT driver. */
export function createFollowing(init: FollowingInit): ChainSync {
  const { libp2p, localChain, validating, tally, navigator } = init
  const mayBeThin = init.role === 'certificates'
  const intake = new EpochIntake({
    state: () => localChain.state,
    verify: verifyAside,
    builds: (state) => validating !== undefined && !validating.willNameAnew(state) && !init.isRecovering(),
    mayBeThin,
    async commit(decided) {
      await navigator?.beforeReplay()
      if (validating !== undefined) await validating.synced(decided)
      else await localChain.application.commitAll(decided)
      tally.counters.syncedEpochs += decided.length
    },
    now: () => performance.now(),
  })
  return createChainSync({
    client: syncClient(libp2p, mayBeThin),
    peers: init.epochSources,
    chain: intake,
    verify: (epochs) => intake.verify(epochs),
    take: () => intake.take(),
    choose: navigator?.choose.bind(navigator),
    isValidator: () => validating?.isRunning === true && init.isValidator(),
    judge(peer, verdict) {
      if (verdict.kind === 'reject') tally.refused(verdict.code)
      if (verdict.kind === 'reject' || (verdict.kind === 'ignore' && verdict.code === 'E_SYNC_RECOVERED'))
        init.onDiverged(peer)
      init.judge(peer, verdict)
    },
    onFatal: init.onFatal,
    pollMs: init.pollMs,
    log: init.log.forComponent('kairos:follow'),
  })
}

export function syncClient(libp2p: Libp2p, mayBeThin = false): SyncClient {
  const protocols = mayBeThin ? [THIN_PROTOCOL, SYNC_PROTOCOL] : SYNC_PROTOCOL
  return createSyncClient((peer, signal) => openStream(libp2p, peer, protocols, { signal }))
}

/** Explains why this node cannot follow the chain; undefined if it can. */
export function followProblem({ problem }: FollowProgress): CodedError | undefined {
  if (problem === 'E_SYNC_NOBODY') {
    return new CodedError(problem, 'no connected node tells its epochs', {
      hint: 'check with kairos peers that a full node or a witness of the mesh is connected',
    })
  }
  return undefined
}
