import type { Libp2p, PeerId } from '@libp2p/interface'
import { needsExtensions } from '../../../../consensus/chain/participation/machine.ts'
import type { Fetcher } from '../../../../consensus/chain/participation/participant.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { verifyAside } from '../../../../protocols/shared/signature.ts'
import { createSyncClient, SYNC_PROTOCOL, THIN_PROTOCOL, type SyncClient } from '../../../../protocols/sync/index.ts'
import { catchUp } from './range-sync.ts'
import { followOne } from './head-sync.ts'
import {
  FollowPeers,
  FOLLOW_OPTIONS,
  type FollowInit,
  type FollowOptions,
  type KnownSource,
  type SyncRun,
} from './sync-peers.ts'
import type { ChainServiceInit } from '../types.ts'
import { EpochIntake } from '../epochs/block-import.ts'
import type { ChainCounters } from '../counters.ts'

/** Gets epochs from peers, in one round after another, as the state machine orders. */
export class ChainSync {
  readonly #init: FollowInit
  readonly #options: FollowOptions
  readonly #peers: FollowPeers
  readonly #stopped = new AbortController()
  #running: Promise<void> | undefined
  #waiting = new AbortController()

  constructor(init: FollowInit) {
    this.#init = init
    this.#options = { ...FOLLOW_OPTIONS, ...init.options }
    this.#peers = new FollowPeers(init, this.#options)
  }

  /** The number of epochs that this node lacks, by the unverified claim of any peer. */
  get behind(): number {
    return Math.max(0, this.#peers.best - this.#init.chain.height)
  }

  start(): void {
    this.#running = this.#run().catch((error: unknown) => {
      this.#init.log.error('an epoch that was verified could not be taken - %s %s', codeOf(error), messageOf(error))
      this.#init.onFatal(error)
    })
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
    // If it throws, the node is stopping already.
    await this.#init.chain.settled().catch(() => undefined)
  }

  /** Ends a pause, but interrupts nothing else. */
  wake(): void {
    this.#waiting.abort()
  }

  async #run(): Promise<void> {
    const { participant, pollMs = 1 } = this.#init
    const { checkMs, retryMs } = this.#options
    const [fetcher, { signal }] = [this.#createFetcher(), this.#stopped]
    while (!signal.aborted) {
      this.#waiting = new AbortController()
      const pause = await participant.fetch(fetcher, signal)
      if (pause === undefined) continue
      // In low power, the scheduler wakes the node at the multiples of `pollMs`.
      const ms = { idle: checkMs, retry: retryMs, poll: pollMs - (performance.now() % pollMs) }[pause]
      await rest(ms, anySignal([signal, this.#waiting.signal]))
    }
  }

  #createFetcher(): Fetcher<KnownSource> {
    const { chain, describe, skip } = this.#init
    const { signal } = this.#stopped
    const run: SyncRun = { ...this.#init, take: () => this.#take(), peers: this.#peers, options: this.#options, signal }
    return {
      fetched: () => chain.height,
      survey: async () => {
        const sources = await this.#peers.ask(signal)
        await chain.settled()
        return sources.map((source) => ({ ...source, id: source.peer.toString(), ...describe(source.peer) }))
      },
      replay: (from) => catchUp(run, from),
      follow: (from) => followOne(run, from),
      skip: (from, isBlocked) => skip(from, isBlocked, signal),
    }
  }

  async #take(): Promise<void> {
    const { take, chain, participant, onFatal } = this.#init
    await take()
    const fetched = chain.height
    chain
      .settled()
      .then(() => participant.send({ type: 'fetched', fetched }))
      .catch(onFatal)
  }
}

interface FollowingInit
  extends
    Pick<ChainServiceInit, 'role' | 'pollMs' | 'libp2p' | 'judge' | 'log' | 'onFatal'>,
    Pick<FollowInit, 'participant' | 'peers' | 'describe' | 'skip' | 'restsWith'> {
  /** The epochs of this peer do not continue those here. */
  onDiverged: (peer: PeerId) => void
  tally: ChainCounters
}

/** Fetches and verifies epochs that others decided, and hands them to the state machine. */
export function createFollowing(init: FollowingInit): ChainSync {
  const { libp2p, participant, tally } = init
  const mayBeThin = init.role === 'certificates'
  const intake = new EpochIntake({
    state: () => participant.facts.chain,
    verify: verifyAside,
    builds: (after) => needsExtensions(participant.state, participant.facts, after, 'replay'),
    mayBeThin,
    async commit(decided) {
      await participant.commit(decided)
      tally.counters.syncedEpochs += decided.length
    },
    hold: (epoch) => participant.hold(epoch),
    now: () => performance.now(),
  })
  return new ChainSync({
    ...init,
    client: syncClient(libp2p, mayBeThin),
    chain: intake,
    verify: (epochs) => intake.verify(epochs),
    take: () => intake.take(),
    judge(peer, verdict) {
      if (verdict.kind === 'reject') tally.refused(verdict.code)
      if (verdict.kind === 'reject' || (verdict.kind === 'ignore' && verdict.code === 'E_SYNC_RECOVERED'))
        init.onDiverged(peer)
      init.judge(peer, verdict)
    },
    log: init.log.forComponent('kairos:follow'),
  })
}

export function syncClient(libp2p: Libp2p, mayBeThin = false): SyncClient {
  const protocols = mayBeThin ? THIN_PROTOCOL : SYNC_PROTOCOL
  return createSyncClient((peer, signal) => openStream(libp2p, peer, protocols, { signal }))
}
