import type { PeerId } from '@libp2p/interface'
import { hasVeto, powerOf, type MeshState } from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import type { Checkpoint } from '../../../../consensus/light/text.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { operatorOf } from '../attestation-proposer.ts'
import { fetchCheckpoint, type Asking, type Beginning } from '../checkpoint.ts'
import type { LocalChain } from '../epochs/local-chain.ts'
import type { Source } from '../sync/sync-peers.ts'
import { checkContinuable, completeOffer, lastSigned, readOffer, verifyOffer, type Offer } from './offer.ts'
import type { ChainTrust } from './trust.ts'

/** A node replays this many epochs rather than skip them, even if it keeps fewer. */
const ALWAYS_REPLAYED = 1024
/** How long a node waits for a better peer to connect before it takes the second-best way. */
const GRACE_MS = 8_000
/** How long replay may bring no final epoch before the node turns to the peers that have pruned the next one. */
const NO_PROGRESS_MS = 30_000
/** An offer can be a megabyte, so each peer is asked for one at most this often. */
const RETRY_MS = 3_000

/** A later epoch at which this node may continue, and the reason for trusting it. */
export interface Skip extends Beginning {
  readonly basis: 'signatures' | 'checkpoint' | 'own cell' | 'inviter'
  /** The height of the last recent epoch that this node's key has signed, or 0. */
  readonly signed: number
}

export interface NavigatorInit extends Omit<Asking, 'signal'> {
  localChain: Pick<LocalChain, 'state' | 'chain'>
  trust: Pick<ChainTrust, 'isExpired'>
  self: { key: Uint8Array; cell: string }
  /** The number of epochs that this node keeps; 0 keeps all. */
  keep: number
  /** The checkpoints in `mesh.checkpoint` and in this node's ticket. */
  configured: Checkpoint | undefined
  ticket: Checkpoint | undefined
  /** The peer id of the node that issued this node's certificate. */
  inviter: string | undefined
  /** Whether the peer is a full node of this node's cell. */
  isFellow: (peer: PeerId) => boolean
  /** Whether the chain has given no sign of life here for longer than its pace allows. */
  isStalled: () => boolean
  /** Whether this node takes part in a recovery, which needs no vote extensions. */
  isRecovering: () => boolean
  /** Whether this node may skip the recoveries that lie before a peer's state. */
  mayCross: (peer: PeerId, state: MeshState) => Promise<boolean>
  /** Asks which recoveries a peer follows, because the way forward may lead through one. */
  askForRecoveries: (peer: PeerId) => void
  /** Whether the peer follows a recovery at which the epochs here end. */
  isAcross: (peer: PeerId) => boolean
  askPath: (source: Source, from: number, signal: AbortSignal) => Promise<Uint8Array>
  skipTo: (skip: Skip) => Promise<void>
  /** Unix milliseconds. */
  now: () => number
  /** Monotonic milliseconds. */
  elapsed: () => number
}

/** Decides whose epochs a node replays, and when it skips to a later one (docs/internals/chain.md, "How a node catches up"). */
export class Navigator {
  /** Why the node can neither replay nor skip. */
  problem: CodedError | undefined
  /** The checkpoint of the last `kairos chain follow`. */
  given: Checkpoint | undefined
  readonly #init: NavigatorInit
  readonly #askedAt = new Map<string, number>()
  #waitingSince: number | undefined
  /** When this node first and last saw a peer ahead of this height. */
  #behind: { readonly height: number; readonly since: number; readonly at: number } | undefined
  #failure: string | undefined
  #isReplayVouched = false
  #isFirstCatchUp: boolean

  constructor(init: NavigatorInit) {
    this.#init = init
    this.#isFirstCatchUp = this.#state.height === 0
  }

  /** Whether the node has no epoch yet, and must begin at `mesh.checkpoint`. */
  get isBeginning(): boolean {
    return this.#init.configured !== undefined && this.#state.height === 0
  }

  get hasCheckpoint(): boolean {
    return (this.#explicit ?? this.#ifAhead(this.#init.ticket)) !== undefined
  }

  /**
   * @returns the peers whose epochs may be replayed; undefined if the node has skipped, and must ask its peers again
   * @throws what the disk throws
   */
  async choose(sources: readonly Source[], signal: AbortSignal): Promise<readonly Source[] | undefined> {
    const { height } = this.#state
    this.#isFirstCatchUp &&= height === 0 || this.#init.trust.isExpired
    const ahead = sources.filter((source) => source.height > height)
    if (ahead.length > 0) this.#noteBehind(height)
    const allowed = this.#replayable(sources)
    const isBlocked = ahead.length > 0 ? !allowed.some((source) => ahead.includes(source)) : allowed.length === 0
    this.#waitingSince = isBlocked ? (this.#waitingSince ?? this.#init.elapsed()) : this.#stillWaiting
    if (isBlocked) for (const { peer } of ahead) this.#init.askForRecoveries(peer)
    const skip = await this.#find(this.#worthSkipping(ahead, isBlocked), isBlocked, signal)
    if (skip !== undefined && !signal.aborted) {
      this.problem = this.#failure = this.#waitingSince = undefined
      await this.#init.skipTo(skip)
      return undefined
    }
    this.problem = isBlocked && (ahead.length > 0 || this.isBeginning) ? this.#stuck() : undefined
    this.#isReplayVouched = allowed.every(({ peer }) => this.#voucher(peer))
    return isBlocked ? [] : allowed
  }

  /** Must be awaited before replayed epochs are stored. */
  async beforeReplay(): Promise<void> {
    if (this.#needsVoucher && !this.#isReplayVouched) await this.#init.localChain.chain.setUnconfirmed(true)
  }

  /**
   * @returns the peer's newest epoch
   * @throws {CodedError} unless the peer proves that epoch from this checkpoint
   */
  async check(source: Source, checkpoint: Checkpoint, signal: AbortSignal): Promise<Checkpoint> {
    const offer = await this.#offer(source, checkpoint.height, signal)
    verifyOffer(offer, this.#state, this.#init.now(), checkpoint)
    return { height: offer.target.header.height, cid: offer.target.cid }
  }

  get #state(): MeshState {
    return this.#init.localChain.state
  }

  get #stillWaiting(): number | undefined {
    return this.#needsVoucher ? this.#waitingSince : undefined
  }

  get #hasWaited(): boolean {
    return this.#init.elapsed() - (this.#waitingSince ?? Infinity) >= GRACE_MS
  }

  /** Old keys cannot forge an epoch that needs this node's own signature. */
  get #needsVoucher(): boolean {
    return this.#init.trust.isExpired && !hasVeto(this.#state.validators, this.#init.self.key)
  }

  get #explicit(): Checkpoint | undefined {
    return this.#ifAhead(this.given) ?? this.#ifAhead(this.#init.configured)
  }

  #ifAhead(checkpoint: Checkpoint | undefined): Checkpoint | undefined {
    return checkpoint !== undefined && checkpoint.height > this.#state.height ? checkpoint : undefined
  }

  /** The inviter vouches for a node that has not reached its ticket's checkpoint, or is still catching up for the first time. */
  get #isNew(): boolean {
    const { inviter, ticket } = this.#init
    return inviter !== undefined && (this.#isFirstCatchUp || this.#ifAhead(ticket) !== undefined)
  }

  #voucher(peer: PeerId): Skip['basis'] | undefined {
    if (this.#init.isFellow(peer)) return 'own cell'
    return this.#isNew && peer.toString() === this.#init.inviter ? 'inviter' : undefined
  }

  #replayable(sources: readonly Source[]): readonly Source[] {
    const { self, keep } = this.#init
    const state = this.#state
    if (this.isBeginning) return []
    const able = sources.filter(({ peer, lowest }) => lowest <= state.height + 1 && !this.#init.isAcross(peer))
    if (!this.#needsVoucher) return able
    const vouched = able.filter(({ peer }) => this.#voucher(peer))
    if (vouched.some(({ height }) => height > state.height)) return vouched
    // An archive needs the epochs that its cell has pruned. The cell or the checkpoint confirms them afterwards.
    const isVouchedLater = sources.some(({ peer, height }) => height > state.height && this.#voucher(peer))
    if (keep === 0 && (isVouchedLater || this.hasCheckpoint)) return able
    if (powerOf(state.validators, self.key) === 0) return vouched
    // The whole mesh may have been off, and be waiting for this validator. Consensus would bring it the next epoch too.
    const hasFellows = operatorOf(self.cell, state)?.members.some((key) => !equalBytes(key, self.key)) === true
    const isNext = Math.max(...sources.map(({ height }) => height)) <= state.height + 1
    return isNext && (!hasFellows || this.#hasWaited) ? able : vouched
  }

  /** Time without a peer that is ahead does not count as a lack of progress. */
  #noteBehind(height: number): void {
    const [before, at] = [this.#behind, this.#init.elapsed()]
    const since = before?.height === height && at - before.at < NO_PROGRESS_MS ? before.since : at
    this.#behind = { height, since, at }
  }

  #worthSkipping(ahead: readonly Source[], isBlocked: boolean): readonly Source[] {
    const { keep } = this.#init
    if (this.isBeginning) return ahead
    if (keep === 0) return isBlocked && this.#hasWaited ? ahead : []
    if (isBlocked || (this.#explicit !== undefined && this.#needsVoucher)) return ahead
    const own = this.#state.height
    const isHeldUp = this.#init.elapsed() - (this.#behind?.since ?? Infinity) >= NO_PROGRESS_MS
    return ahead.filter(
      ({ height, lowest }) => height - own > Math.max(keep, ALWAYS_REPLAYED) || (isHeldUp && lowest > own + 1),
    )
  }

  async #find(sources: readonly Source[], isBlocked: boolean, signal: AbortSignal): Promise<Skip | undefined> {
    const { elapsed, self, mayCross } = this.#init
    for (const [peerId, at] of this.#askedAt) if (elapsed() - at >= RETRY_MS) this.#askedAt.delete(peerId)
    for (const source of sources.filter(({ peer }) => !this.#askedAt.has(peer.toString()))) {
      try {
        const asking = { ...this.#init, signal }
        const found = await this.#fetch(source, isBlocked, asking)
        const { state } = found
        const isAcross = state.recovery?.height !== this.#state.recovery?.height
        if (isAcross && !(await mayCross(source.peer, state))) throw new Error('a recovery of the chain comes first')
        const votes = powerOf(state.validators, self.key) > 0
        return { ...found, signed: votes ? await lastSigned(self.key, state, source, asking) : 0 }
      } catch (error) {
        this.#askedAt.set(source.peer.toString(), elapsed())
        this.#failure = messageOf(error)
      }
    }
    return undefined
  }

  async #fetch(source: Source, isBlocked: boolean, asking: Asking): Promise<Omit<Skip, 'signed'>> {
    const { configured } = this.#init
    // A new node gets all epochs from its checkpoint onward, if the peer still has the state of that height.
    const exact = this.isBeginning && (await fetchCheckpoint(source.peer, configured!, asking).catch(() => undefined))
    if (exact) return { ...exact, basis: 'checkpoint' }
    const { offer, basis } = await this.#trustedOffer(source, isBlocked, asking.signal)
    const found = await completeOffer(offer, source.peer, asking)
    if (this.#needsExtensions(found.state)) await checkContinuable(found, source.peer, asking)
    return { ...found, basis }
  }

  /** A validator of the state's last epoch may still be needed to decide it, and one of the next must build on it. */
  #needsExtensions({ height, lastValidators, validators }: MeshState): boolean {
    const isOwn = ({ key }: { key: Uint8Array }): boolean => equalBytes(key, this.#init.self.key)
    // A sole validator signs its extension anew, and a recovery epoch has none.
    if (lastValidators.every(isOwn)) return false
    // A node that is too far behind to join a recovery gets there when a person names the epoch.
    if (this.#init.isRecovering() || this.#explicit?.height === height) return false
    return [...lastValidators, ...validators].some(isOwn)
  }

  async #trustedOffer(
    source: Source,
    isBlocked: boolean,
    signal: AbortSignal,
  ): Promise<{ offer: Offer; basis: Skip['basis'] }> {
    const { trust, ticket, isStalled, now } = this.#init
    const [state, explicit] = [this.#state, this.#explicit]
    const checkpoint = explicit ?? this.#ifAhead(ticket)
    const roots = [...(checkpoint ? [checkpoint] : []), ...(explicit || trust.isExpired ? [] : [undefined])]
    let failure: unknown = new Error('the validators that this node knows are beyond the trusting period')
    for (const root of roots) {
      const offer = await this.#offer(source, (root ?? state).height, signal)
      try {
        verifyOffer(offer, state, now(), root)
        return { offer, basis: root === undefined ? 'signatures' : 'checkpoint' }
      } catch (error) {
        failure = error
        if (codeOf(error) === 'E_MESH_CHECKPOINT') break
      }
    }
    const isOverruled = explicit && (codeOf(failure) === 'E_MESH_CHECKPOINT' || source.height < explicit.height)
    // One stolen node must not be able to lead its cell away from a chain that is alive.
    const isCutOff = trust.isExpired || (isBlocked && (state.height === 0 || isStalled()))
    const basis = isCutOff && !isOverruled ? this.#voucher(source.peer) : undefined
    if (basis === undefined) throw failure
    return { offer: await this.#offer(source, source.height, signal), basis }
  }

  async #offer(source: Source, from: number, signal: AbortSignal): Promise<Offer> {
    const offer = readOffer(await this.#init.askPath(source, from, signal), this.#state.mesh)
    if (offer.target.header.height >= source.height) return offer
    throw new CodedError('E_SYNC_SHORT', `the peer announced epoch ${source.height}, and sent an earlier one`)
  }

  #stuck(): CodedError {
    const why = this.#failure === undefined ? '' : `: ${this.#failure}`
    const checkpoint = 'the checkpoint that `kairos chain status` prints on a node that you trust'
    const configured = this.#ifAhead(this.#init.configured)
    if (configured !== undefined)
      return new CodedError('E_MESH_CHECKPOINT', `the chain cannot continue at epoch ${configured.height} yet${why}`, {
        hint: `unset mesh.checkpoint or set it to ${checkpoint}, and restart this node`,
      })
    return new CodedError('E_SYNC_PRUNED', `this node cannot catch up from epoch ${this.#state.height} yet${why}`, {
      hint: `connect a full node of the cell ${this.#init.self.cell} that is up to date, or run \`kairos chain follow HEIGHT:CID\` with ${checkpoint}`,
    })
  }
}
