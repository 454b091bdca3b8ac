import type { PeerId } from '@libp2p/interface'
import type { MeshState, Verify } from '../../../../consensus/chain/index.ts'
import { parseCheckpoint, type Checkpoint } from '../../../../consensus/light/text.ts'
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
import type { Validating } from '../validating.ts'
import { Navigator, type Skip } from './navigator.ts'
import { ChainTrust } from './trust.ts'

/** How long `kairos chain follow` waits for the node to reach the checkpoint. */
const TIMEOUT_MS = 20_000
const POLL_MS = 100

export interface CatchUpInit extends ChainServiceInit {
  localChain: LocalChain
  recovery: ChainRecovery
  keep: number
  verify: Verify
  validating: () => Validating | undefined
  /** Other nodes have the epochs before this height. */
  onBehind: (height: number) => void
  /** Aborts when the node stops. */
  signal: AbortSignal
}

/** Connects the `Navigator` to this node's store, cell and peers, and applies the checkpoints that people give. */
export class CatchUp {
  readonly trust: ChainTrust
  readonly navigator: Navigator
  readonly #init: CatchUpInit
  readonly #configured: Checkpoint | undefined

  constructor(init: CatchUpInit) {
    const { libp2p, membership, localChain, recovery, config, latest: now } = init
    const client = syncClient(libp2p)
    const isFellow = (peer: PeerId): boolean => recovery.isFellow(peer.toString())
    this.#init = init
    this.#configured = config.checkpoint === undefined ? undefined : parseCheckpoint(config.checkpoint)
    this.trust = new ChainTrust({ localChain, client, now, fellows: () => epochSources(init).filter(isFellow) })
    this.navigator = new Navigator({
      ...init,
      client,
      now,
      isFellow,
      trust: this.trust,
      self: { key: init.privateKey.publicKey.raw, cell: membership.self.cell },
      configured: this.#configured,
      ticket: init.ticketCheckpoint,
      inviter: membership.inviter,
      isStalled: () => recovery.isStalled,
      isRecovering: () => recovery.isUnderWay,
      mayCross: (peer, state) => recovery.maySkipTo(peer, state),
      askForRecoveries: (peer) => recovery.ask(peer),
      isAcross: (peer) => recovery.across().has(peer.toString()),
      askPath: (source, from, signal) => askPath(libp2p, source, from, signal),
      skipTo: (skip) => this.#skipTo(skip),
      elapsed: () => performance.now(),
    })
  }

  /** @throws {CodedError} E_MESH_CHECKPOINT if the stored epochs contradict `mesh.checkpoint` */
  async start(): Promise<void> {
    const { localChain, onFatal, ticketCheckpoint, signal } = this.#init
    await this.#compare()
    localChain.onFinal((_final, { height }: MeshState) => {
      if ([this.#configured, ticketCheckpoint, this.navigator.given].some((one) => one?.height === height))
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
    if (matches === false) return `this node has another epoch ${known.height}, and never replaces a final epoch`
    return localChain.chain.isUnconfirmed ? 'its epoch is beyond the trusting period' : undefined
  }

  /** @returns a peer's newest epoch, which follows from the checkpoint; or why no peer has proved one */
  async #proveFrom(checkpoint: Checkpoint): Promise<Checkpoint | string> {
    const { localChain, libp2p, signal } = this.#init
    const prove = async (peer: PeerId): Promise<Checkpoint> => {
      const source = { peer, ...(await syncClient(libp2p).head(peer, signal)) }
      const newest = await this.navigator.check(source, checkpoint, signal)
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
    const { localChain, signal, onBehind } = this.#init
    this.navigator.given = checkpoint
    onBehind(checkpoint.height + 1)
    const deadline = performance.now() + TIMEOUT_MS
    while (localChain.state.height < checkpoint.height) {
      if (signal.aborted || performance.now() > deadline)
        throw new CodedError('E_TIMEOUT', `this node has not reached epoch ${checkpoint.height} yet`, {
          hint: 'it goes on trying until it stops; `kairos chain status` shows how far it is',
        })
      await rest(POLL_MS, signal)
    }
  }

  async #compare(): Promise<void> {
    const { localChain, ticketCheckpoint } = this.#init
    if (this.#configured !== undefined) await checkAgainst(localChain.chain, this.#configured)
    for (const checkpoint of [this.#configured, ticketCheckpoint, this.navigator.given])
      if (checkpoint !== undefined) await this.trust.compare(checkpoint)
  }

  async #skipTo(skip: Skip): Promise<void> {
    const { localChain, validating, log } = this.#init
    const { state, basis, signed } = skip
    const store = async (): Promise<void> => {
      const from = localChain.state.height
      // Consensus may have brought a validator there meanwhile.
      if (state.height <= from) return
      await localChain.skipTo(skip, basis === 'signatures' ? localChain.chain.head.trust : 'checkpoint')
      if (basis !== 'signatures') await localChain.chain.setUnconfirmed(false)
      log.forComponent('kairos:mesh').info('skipped to a later epoch', { from, height: state.height, trust: basis })
    }
    await (validating()?.skip(state, signed, store) ?? store())
  }
}
