import type { PeerId } from '@libp2p/interface'
import { isBeyondTrust } from '../../../../consensus/chain/age.ts'
import { headerOf, type MeshState } from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { cidText, type Checkpoint } from '../../../../consensus/light/text.ts'
import { openBlock } from '../../../../consensus/chain/block.ts'
import { readHeader } from '../../../../consensus/light/wire.ts'
import type { SyncClient } from '../../../../protocols/sync/index.ts'
import type { LocalChain } from '../epochs/local-chain.ts'

const ASK_MS = 3_000

/** `unconfirmed`: the node has replayed epochs of other cells from a point beyond the trusting period. */
export type Confidence = 'confirmed' | 'unconfirmed' | 'contradicted'

export interface ChainTrustInit {
  localChain: LocalChain
  client: Pick<SyncClient, 'head' | 'range'>
  /** The connected full nodes of this node's cell. */
  fellows: () => readonly PeerId[]
  /** Unix milliseconds. */
  now: () => number
}

/** Tracks whether the stored epochs are confirmed as the mesh's own, and gives checkpoints to other nodes. */
export class ChainTrust {
  readonly #init: ChainTrustInit

  constructor(init: ChainTrustInit) {
    this.#init = init
  }

  /** Whether the validators that this node knows last are beyond the trusting period. */
  get isExpired(): boolean {
    const { state } = this.#init.localChain
    return this.#isOld(state.time, state)
  }

  get isUnconfirmed(): boolean {
    return this.#init.localChain.chain.isUnconfirmed
  }

  /** @returns `HEIGHT:CID` of a recent epoch, if possible of one that peers keep as a landmark */
  async checkpoint(): Promise<string | undefined> {
    const { chain, state } = this.#init.localChain
    if (state.height === 0 || chain.isUnconfirmed || this.isExpired) return undefined
    const regular = state.height - (state.height % chain.landmarks.interval)
    const epoch = regular > (state.recovery?.height ?? 0) ? await chain.epoch(regular) : undefined
    const isRecent = epoch !== undefined && state.time - headerOf(epoch.block).time < state.policy.trustingMs / 4
    return isRecent ? `${regular}:${cidText(epoch.value)}` : `${state.height}:${cidText(state.head)}`
  }

  /** As `checkpoint`, for a person. The last epoch of a chain that has stood still for long is all that there is to name. */
  async checkpointToShow(): Promise<string | undefined> {
    const { chain, state } = this.#init.localChain
    const last = state.height === 0 || chain.isUnconfirmed ? undefined : `${state.height}:${cidText(state.head)}`
    return (await this.checkpoint()) ?? last
  }

  /**
   * Compares a checkpoint with the stored epochs. A match within the trusting period confirms them.
   *
   * @returns whether it matches; undefined if its epoch is not kept
   */
  async compare({ height, cid }: Checkpoint): Promise<boolean | undefined> {
    const { chain, state } = this.#init.localChain
    const value = await chain.valueAt(height)
    if (value === undefined || !equalBytes(value, cid)) return value && false
    const [epoch, landmark] = await Promise.all([chain.epoch(height), chain.landmarks.get(height)])
    const header = epoch === undefined ? landmark && readHeader(landmark.header) : headerOf(epoch.block)
    if (header !== undefined && !this.#isOld(header.time, state)) await chain.setUnconfirmed(false)
    return true
  }

  /** Asks this node's cell about epochs that are not confirmed yet. */
  async confidence(): Promise<Confidence> {
    const { localChain, fellows } = this.#init
    if (!localChain.chain.isUnconfirmed) return 'confirmed'
    const answers = await Promise.all(fellows().map((peer) => this.#ask(peer).catch(() => undefined)))
    if (!localChain.chain.isUnconfirmed) return 'confirmed'
    return answers.includes(false) ? 'contradicted' : 'unconfirmed'
  }

  async #ask(peer: PeerId): Promise<boolean | undefined> {
    const { client, localChain } = this.#init
    const signal = AbortSignal.timeout(ASK_MS)
    const height = Math.min((await client.head(peer, signal)).height, localChain.state.height)
    for await (const { block } of client.range(peer, height, 1, signal)) {
      const opened = openBlock(block)
      if (typeof opened !== 'string') return this.compare({ height, cid: opened.value })
    }
    return undefined
  }

  #isOld(time: number, { policy }: MeshState): boolean {
    return isBeyondTrust(this.#init.now() - time, policy)
  }
}
