import type { PeerId } from '@libp2p/interface'
import { powerOf, type MeshState } from '../../../../consensus/chain/index.ts'
import {
  isBeginning,
  listRoots,
  needsExtensions,
  trustWithoutPath,
} from '../../../../consensus/chain/participation/machine.ts'
import type { Participant } from '../../../../consensus/chain/participation/participant.ts'
import type { Refusal } from '../../../../consensus/chain/participation/types.ts'
import type { Checkpoint } from '../../../../consensus/light/text.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { fetchCheckpoint, type Asking, type Beginning } from '../checkpoint.ts'
import type { KnownSource, Source } from '../sync/sync-peers.ts'
import { checkContinuable, completeOffer, lastSigned, readOffer, verifyOffer, type Offer } from './offer.ts'

/** A later epoch at which this node may continue, and the reason for trusting it. */
export interface Skip extends Beginning {
  readonly basis: 'signatures' | 'checkpoint' | 'own cell' | 'inviter'
  /** The height of the last recent epoch that this node's key has signed, or 0. */
  readonly signed: number
}

export interface SkipsInit extends Omit<Asking, 'signal'> {
  participant: Participant
  /** Whether this node may skip the recoveries that lie before a peer's state. */
  mayCross: (peer: PeerId, state: MeshState, basis: Skip['basis']) => Promise<boolean>
  askPath: (source: Source, from: number, signal: AbortSignal) => Promise<Uint8Array>
  store: (skip: Skip) => Promise<void>
  /** Unix milliseconds. */
  now: () => number
}

/** Fetches and verifies the later epochs that peers offer. The state machine says when, from whom and on whose word. */
export class Skips {
  readonly #init: SkipsInit

  constructor(init: SkipsInit) {
    this.#init = init
  }

  /**
   * Skips to the first offer that holds.
   *
   * @returns why each offer was refused; undefined if the node has skipped
   * @throws what the disk throws
   */
  async take(sources: readonly KnownSource[], isBlocked: boolean, signal: AbortSignal): Promise<Refusal[] | undefined> {
    const { participant, store } = this.#init
    const refusals: Refusal[] = []
    for (const source of sources) {
      const skip = await this.#find(source, isBlocked, { ...this.#init, signal }).catch(messageOf)
      if (signal.aborted) break
      if (typeof skip !== 'string') return void (await participant.skip(skip.state, skip.signed, () => store(skip)))
      refusals.push({ id: source.id, reason: skip })
    }
    return refusals
  }

  /**
   * @returns the peer's newest epoch
   * @throws {CodedError} unless the peer proves that epoch from this checkpoint
   */
  async check(source: Source, checkpoint: Checkpoint, signal: AbortSignal): Promise<Checkpoint> {
    const offer = await this.#offer(source, checkpoint.height, signal)
    verifyOffer(offer, this.#chain, this.#init.now(), checkpoint)
    return { height: offer.target.header.height, cid: offer.target.cid }
  }

  get #chain(): MeshState {
    return this.#init.participant.facts.chain
  }

  async #find(source: KnownSource, isBlocked: boolean, asking: Asking): Promise<Skip> {
    const { participant, mayCross } = this.#init
    const { key } = participant.facts.self
    const found = await this.#fetch(source, isBlocked, asking)
    const { state } = found
    const isAcross = state.recovery?.height !== this.#chain.recovery?.height
    if (isAcross && !(await mayCross(source.peer, state, found.basis)))
      throw new Error('a recovery of the chain comes first')
    return { ...found, signed: powerOf(state.validators, key) > 0 ? await lastSigned(key, state, source, asking) : 0 }
  }

  async #fetch(source: KnownSource, isBlocked: boolean, asking: Asking): Promise<Omit<Skip, 'signed'>> {
    const { participant } = this.#init
    const { facts } = participant
    // A new node gets all epochs from its checkpoint onward, if the peer still has the state of that height.
    const exact =
      isBeginning(facts) && (await fetchCheckpoint(source.peer, facts.configured!, asking).catch(() => undefined))
    if (exact) return { ...exact, basis: 'checkpoint' }
    const { offer, basis } = await this.#trustedOffer(source, isBlocked, asking.signal)
    const found = await completeOffer(offer, source.peer, asking)
    if (needsExtensions(participant.state, facts, found.state, 'skip'))
      await checkContinuable(found, source.peer, asking)
    return { ...found, basis }
  }

  async #trustedOffer(
    source: KnownSource,
    isBlocked: boolean,
    signal: AbortSignal,
  ): Promise<{ offer: Offer; basis: Skip['basis'] }> {
    const { state, facts } = this.#init.participant
    const { chain } = facts
    let failure: unknown = new Error('the validators that this node knows are beyond the trusting period')
    for (const root of listRoots(state, facts)) {
      const offer = await this.#offer(source, (root ?? chain).height, signal)
      try {
        verifyOffer(offer, chain, this.#init.now(), root)
        return { offer, basis: root === undefined ? 'signatures' : 'checkpoint' }
      } catch (error) {
        failure = error
        if (codeOf(error) === 'E_MESH_CHECKPOINT') break
      }
    }
    const contradictsCheckpoint = codeOf(failure) === 'E_MESH_CHECKPOINT'
    const basis = trustWithoutPath(state, facts, source, { isBlocked, contradictsCheckpoint })
    if (basis === undefined) throw failure
    return { offer: await this.#offer(source, source.height, signal), basis }
  }

  async #offer(source: Source, from: number, signal: AbortSignal): Promise<Offer> {
    const offer = readOffer(await this.#init.askPath(source, from, signal), this.#chain.mesh)
    if (offer.target.header.height >= source.height) return offer
    throw new CodedError('E_SYNC_SHORT', `the peer announced epoch ${source.height}, and sent an earlier one`)
  }
}
