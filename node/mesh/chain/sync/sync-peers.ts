import type { Logger, PeerId } from '@libp2p/interface'
import type { Participant } from '../../../../consensus/chain/participation/participant.ts'
import type { Head, Refusal } from '../../../../consensus/chain/participation/types.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import type { SyncClient, SyncEpoch, SyncHead } from '../../../../protocols/sync/index.ts'
import { type Verdict, ignore, reject } from '../../../../protocols/shared/verdict.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { shuffled } from '../../../../protocols/shared/shuffled.ts'

export interface FollowInit {
  participant: Participant
  client: SyncClient
  /** Returns the connected nodes that keep epochs. It is called again for each attempt. */
  peers(): readonly PeerId[]
  chain: {
    /** The height of the last final epoch. Consensus may also advance it. */
    readonly height: number
    /**
     * Resolves when the accepted epochs are durable.
     *
     * @throws the error of a failed write
     */
    settled(): Promise<void>
  }
  /**
   * Verifies consecutive epochs from `height + 1` onward. It must not throw.
   *
   * @returns the length of the valid prefix, or an error code if the first epoch is invalid
   */
  verify(epochs: readonly SyncEpoch[]): Promise<number | string>
  /** Accepts the epochs from the last `verify`, except those decided meanwhile. They are durable after `settled`. */
  take(): Promise<void>
  describe(peer: PeerId): Pick<Head, 'isFellow' | 'isAcross'>
  /** @returns why each offer of a later epoch was refused; undefined if the node has skipped */
  skip(sources: readonly KnownSource[], isBlocked: boolean, signal: AbortSignal): Promise<Refusal[] | undefined>
  /** Invalid data is rejected. A failure that may be innocent is ignored, and the peer is not asked for a while. */
  judge(peer: PeerId, verdict: Verdict): void
  /** Whether heartbeats show that this peer is a validator and cannot be withholding an epoch. */
  restsWith?(peer: PeerId): boolean
  /** Called when `take` has failed. Syncing has stopped. */
  onFatal(cause: unknown): void
  log: Logger
  options?: Partial<FollowOptions>
  /** The time between two polls of a node in low power. */
  pollMs?: number | undefined
}

export interface FollowOptions {
  /** The delay before peers are asked again after none could help. */
  retryMs: number
  /** How often other peers are asked whether the followed peer has fallen behind. */
  checkMs: number
  /** How long to wait for more heads after the first one. */
  moreHeadsMs: number
  /** The time allowed for the next epoch of a range. Received bytes earn time back at `minBytesPerSecond`. */
  graceMs: number
  minBytesPerSecond: number
  /** The backoff for a peer that failed. It doubles with each failure. */
  pauseMs: number
  maxPauseMs: number
}

export const FOLLOW_OPTIONS: FollowOptions = {
  retryMs: 1_000,
  checkMs: 5_000,
  moreHeadsMs: 250,
  graceMs: 10_000,
  minBytesPerSecond: 65_536,
  pauseMs: 2_000,
  maxPauseMs: 300_000,
}

/** Peers that are asked for their heads at once, and then for ranges. */
export const HEADS_AT_ONCE = 8

/** What a run of `catchUp` or `followOne` works with. */
export interface SyncRun extends Pick<
  FollowInit,
  'client' | 'chain' | 'verify' | 'take' | 'participant' | 'restsWith'
> {
  peers: FollowPeers
  options: FollowOptions
  signal: AbortSignal
}

/** A peer that answered, with the heights that it claims to have. */
export interface Source {
  readonly peer: PeerId
  readonly height: number
  readonly lowest: number
}

export type KnownSource = Source & Head

/** Codes that only a faulty or malicious peer can cause, as those of `verify`. */
const FAULT = /^E_(FRAME_.*|SYNC_PROTOCOL|SYNC_SHORT)$/

interface Pause {
  times: number
  untilMs: number
}

/** Tracks which peers can be asked, the heights that they claim, and their recent failures. */
export class FollowPeers {
  readonly #init: Pick<FollowInit, 'client' | 'peers' | 'judge' | 'log'>
  readonly #options: FollowOptions
  readonly #pauses = new Map<string, Pause>()
  /** The heights that peers claim to have. */
  readonly #heard = new Map<string, number>()

  constructor(init: Pick<FollowInit, 'client' | 'peers' | 'judge' | 'log'>, options: FollowOptions) {
    this.#init = init
    this.#options = options
  }

  /** The highest height that any peer claims, which may be a lie. */
  get best(): number {
    return Math.max(0, ...this.#known().map(([, height]) => height))
  }

  heard(peer: PeerId, height: number): void {
    this.#heard.set(peer.toString(), height)
  }

  /**
   * Asks random peers that have not failed recently for their heads.
   *
   * @returns the peers that answered promptly
   */
  async ask(signal: AbortSignal, count = HEADS_AT_ONCE, except?: PeerId): Promise<Source[]> {
    const peers = this.#choose(count).filter((peer) => except === undefined || !peer.equals(except))
    const found: Source[] = []
    const first = Promise.withResolvers<void>()
    const asked = peers.map(async (peer) => {
      const head = await this.#head(peer, signal)
      if (head === undefined) return
      found.push({ peer, ...head })
      first.resolve()
    })
    await Promise.race([Promise.all(asked), first.promise.then(() => rest(this.#options.moreHeadsMs, signal))])
    return [...found]
  }

  /** Records that the peer sent an invalid epoch. */
  lied(peer: PeerId, code: string): void {
    this.#init.log('%p gave an epoch that is not valid - %s', peer, code)
    this.#pause(peer)
    this.#init.judge(peer, reject(code))
  }

  /** Records that the peer did not deliver what it claimed to have. */
  failed(peer: PeerId, error: unknown): void {
    const code = codeOf(error)
    this.#init.log('%p was no help - %s %s', peer, code, messageOf(error))
    this.#pause(peer)
    this.#init.judge(peer, FAULT.test(code) ? reject(code) : ignore(code))
  }

  /** Resets the peer's backoff after a successful request. */
  helped(peer: PeerId): void {
    this.#pauses.delete(peer.toString())
  }

  async #head(peer: PeerId, signal: AbortSignal): Promise<SyncHead | undefined> {
    try {
      const head = await this.#init.client.head(peer, signal)
      this.heard(peer, head.height)
      return head
    } catch (error) {
      if (!signal.aborted) this.failed(peer, error)
      return undefined
    }
  }

  /** If all peers are in backoff, this chooses the one whose backoff ends first. */
  #choose(count: number): PeerId[] {
    const now = performance.now()
    const peers = this.#init.peers()
    const known = new Set(peers.map(String))
    for (const map of [this.#pauses, this.#heard]) for (const id of map.keys()) if (!known.has(id)) map.delete(id)
    const available = shuffled(peers.filter((peer) => this.#pausedUntil(peer.toString()) <= now))
    if (available.length > 0) return available.slice(0, count)
    return peers.toSorted((a, b) => this.#pausedUntil(String(a)) - this.#pausedUntil(String(b))).slice(0, 1)
  }

  #known(): [string, number][] {
    const now = performance.now()
    return [...this.#heard].filter(([id]) => this.#pausedUntil(id) <= now)
  }

  #pausedUntil(id: string): number {
    return this.#pauses.get(id)?.untilMs ?? 0
  }

  #pause(peer: PeerId): void {
    const { pauseMs, maxPauseMs } = this.#options
    const times = (this.#pauses.get(peer.toString())?.times ?? 0) + 1
    const ms = backoffMs(times - 1, pauseMs, maxPauseMs)
    this.#pauses.set(peer.toString(), { times, untilMs: performance.now() + ms })
  }
}
