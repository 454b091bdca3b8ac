import type { PeerId } from '@libp2p/interface'
import type { MeshState, Verify } from '../../../../consensus/chain/index.ts'
import type { Participant } from '../../../../consensus/chain/participation/participant.ts'
import type { Checkpoint } from '../../../../consensus/light/text.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { askPath } from '../../../../protocols/sync/index.ts'
import { checkAgainst } from '../checkpoint.ts'
import type { LocalChain } from '../epochs/local-chain.ts'
import { epochSources } from '../epoch-sources.ts'
import type { ChainRecovery } from '../recovery/service.ts'
import { HEADS_AT_ONCE } from '../sync/sync-peers.ts'
import { syncClient } from '../sync/sync.ts'
import type { ChainServiceInit } from '../types.ts'
import { Skips, type Skip } from './skips.ts'
import { ChainTrust } from './trust.ts'

/** How long `kairos chain follow` waits for the node to reach the checkpoint. */
const TIMEOUT_MS = 20_000
const POLL_MS = 100

export interface CatchUpInit extends ChainServiceInit {
  localChain: LocalChain
  recovery: ChainRecovery
  participant: Participant
  verify: Verify
  /** Aborts when the node stops. */
  signal: AbortSignal
}

/** Connects `Skips` to this node's store and peers, and applies the checkpoints that people give. */
export class CatchUp {
  readonly trust: ChainTrust
  readonly skips: Skips
  readonly #init: CatchUpInit

  constructor(init: CatchUpInit) {
    const { libp2p, localChain, recovery, latest: now } = init
    const client = syncClient(libp2p)
    const isFellow = (peer: PeerId): boolean => recovery.isFellow(peer.toString())
    this.#init = init
    this.trust = new ChainTrust({ localChain, client, now, fellows: () => epochSources(init).filter(isFellow) })
    this.skips = new Skips({
      ...init,
      client,
      now,
      mayCross: (peer, state, basis) => recovery.maySkipTo(peer, state, basis === 'checkpoint'),
      askPath: ({ peer }, from, signal) => askPath(libp2p, peer, from, signal),
      store: (skip) => this.#store(skip),
    })
  }

  /** @throws {CodedError} E_MESH_CHECKPOINT if the stored epochs contradict `mesh.checkpoint` */
  async start(): Promise<void> {
    const { localChain, onFatal, signal } = this.#init
    await this.#compare()
    localChain.onFinal((_final, { height }: MeshState) => {
      if (this.#checkpoints.some((one) => one.height === height))
        this.#compare().catch((error: unknown) => signal.aborted || onFatal(error))
    })
  }

  /**
   * Catches up from a checkpoint, or confirms the stored epochs with it.
   *
   * @returns why the checkpoint is of no use; undefined if this node now rests on it
   * @throws {CodedError} E_TIMEOUT
   */
  async follow(checkpoint: Checkpoint): Promise<string | undefined> {
    const { localChain } = this.#init
    let [known, matches] = [checkpoint, await this.trust.compare(checkpoint)]
    if (matches === undefined) {
      const isAhead = checkpoint.height > localChain.state.height
      const newest = await this.#proveFrom(checkpoint)
      if (typeof newest === 'string') return newest
      // This node has skipped or pruned the checkpoint's epoch, so a later one that follows from it takes its place.
      if (!isAhead) known = newest
      await this.#reach(known)
      matches = await this.trust.compare(known)
    }
    if (matches === false) return `this node has a different epoch ${known.height}, and never replaces a final epoch`
    return localChain.chain.isUnconfirmed ? 'its epoch is beyond the trusting period' : undefined
  }

  /** @returns a peer's newest epoch, which follows from the checkpoint; or why no peer has proved one */
  async #proveFrom(checkpoint: Checkpoint): Promise<Checkpoint | string> {
    const { localChain, libp2p, signal } = this.#init
    const prove = async (peer: PeerId): Promise<Checkpoint> => {
      const source = { peer, ...(await syncClient(libp2p).head(peer, signal)) }
      const newest = await this.skips.check(source, checkpoint, signal)
      if (newest.height >= localChain.chain.head.oldest) return newest
      throw new Error(`this node no longer keeps epoch ${checkpoint.height}, and the peer has no later one to compare`)
    }
    try {
      return await Promise.any(epochSources(this.#init).slice(0, HEADS_AT_ONCE).map(prove))
    } catch (error) {
      return messageOf((error as AggregateError).errors[0] ?? 'no full node or witness is connected')
    }
  }

  async #reach(checkpoint: Checkpoint): Promise<void> {
    const { localChain, signal, participant } = this.#init
    participant.hint({ type: 'checkpoint', checkpoint })
    const deadline = performance.now() + TIMEOUT_MS
    while (localChain.state.height < checkpoint.height) {
      if (signal.aborted || performance.now() > deadline)
        throw new CodedError('E_TIMEOUT', `this node has not reached epoch ${checkpoint.height} yet`, {
          hint: `the node keeps trying; ${kairos('chain status')} shows its progress`,
        })
      await rest(POLL_MS, signal)
    }
  }

  get #checkpoints(): Checkpoint[] {
    const { state, facts } = this.#init.participant
    return [facts.configured, facts.ticket, state.given].filter((one) => one !== undefined)
  }

  async #compare(): Promise<void> {
    const { localChain, participant } = this.#init
    const { configured } = participant.facts
    if (configured !== undefined) await checkAgainst(localChain.chain, configured)
    for (const checkpoint of this.#checkpoints) await this.trust.compare(checkpoint)
  }

  async #store(skip: Skip): Promise<void> {
    const { localChain, log } = this.#init
    const { state, basis } = skip
    const from = localChain.state.height
    await localChain.skipTo(skip, basis === 'signatures' ? localChain.chain.head.trust : 'checkpoint')
    if (basis !== 'signatures') await localChain.chain.setUnconfirmed(false)
    log.forComponent('kairos:mesh').info('skipped to a later epoch', { from, height: state.height, trust: basis })
  }
}
