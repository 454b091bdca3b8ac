import type { GossipSub } from '@libp2p/gossipsub'
import type { Service } from '../../../base/host/service.ts'
import { GRAYLIST_THRESHOLD, INVALID_MESSAGE_WEIGHT } from './gossip.ts'
import type { PeerScores } from '../peers/peer-score.ts'
import { LOW_POWER_SLOWDOWN, WATCHDOG_INTERVAL_MS } from '../limits.ts'
import { Task, type Scheduled } from '../../../base/host/task.ts'

/** After so many looks without a new peer or a negative score, the watchdog looks only once a second. */
const ALERT_LOOKS = 100
const CALM_INTERVAL_MS = 1000

/** gossipsub's class has these beyond its interface. */
export interface ScoredGossip {
  getScore(peerId: string): number
  dumpPeerScoreStats(): Record<string, { topics: Record<string, { invalidMessageDeliveries: number }> }>
}

/**
 * Tracks the ledger's share of gossipsub's scores. gossipsub caches a score for a second, so the score contains the
 * ledger's value at the time it was computed, not the current value.
 */
export class LedgerShare {
  readonly #ledger: PeerScores
  readonly #told = new Map<string, number>()

  constructor(ledger: PeerScores) {
    this.#ledger = ledger
  }

  /** gossipsub calls this whenever it computes a score. */
  tell(peerId: string): number {
    const points = this.#ledger.score(peerId)
    this.#told.set(peerId, points)
    return points
  }

  /** What gossipsub was told last. */
  told(peerId: string): number {
    return this.#told.get(peerId) ?? 0
  }

  /** Forgets the peers that gossipsub has forgotten. */
  keepOnly(isScored: (peerId: string) => boolean): void {
    for (const peerId of this.#told.keys()) if (!isScored(peerId)) this.#told.delete(peerId)
  }
}

export interface WatchdogInit extends Scheduled {
  isLowPower?: boolean | undefined
  pubsub: GossipSub
  share: LedgerShare
  ledger: PeerScores
  connected(): Iterable<string>
  ban(peerId: string, score: number): void
}

/**
 * gossipsub only ignores a peer below its graylist threshold, and still decodes all it sends; this
 * hangs up and bans. A flooder at line rate is gone within a second.
 */
export class Watchdog implements Service {
  readonly name = 'watchdog'
  readonly #init: WatchdogInit
  /** The scores that were negative at the last check. */
  readonly #last = new Map<string, number>()
  readonly #ticker: Task
  #calmLooks = 0

  constructor(init: WatchdogInit) {
    this.#init = init
    const alertMs = WATCHDOG_INTERVAL_MS * (init.isLowPower ? LOW_POWER_SLOWDOWN : 1)
    const pauseMs = (): number => (this.#calmLooks < ALERT_LOOKS ? alertMs : Math.max(alertMs, CALM_INTERVAL_MS))
    this.#ticker = new Task(
      {
        name: 'score peers',
        get everyMs() {
          return pauseMs()
        },
        delayMs: alertMs,
        maxRetryMs: alertMs,
        isPunctual: true,
        run: () => this.#look(),
        isNeeded: () => [...init.connected()].length > 0,
      },
      init.scheduler,
    )
  }

  async start(): Promise<void> {
    this.#ticker.start()
  }

  async stop(): Promise<void> {
    void this.#ticker.stop()
  }

  /** @returns a lookup of current scores, including the ledger, that uses one snapshot for all peers */
  scores(): (peerId: string) => number {
    const gossip = this.#gossipScores()
    return (peerId) => gossip.of(peerId) + this.#init.ledger.score(peerId)
  }

  /** To be called when a peer connects or is penalised, because the watchdog rests or looks less often until then. */
  alert(): void {
    if (this.#calmLooks >= ALERT_LOOKS) this.#ticker.wake()
    this.#calmLooks = 0
    this.#ticker.resume()
  }

  /** To be called when a peer leaves: gossipsub forgets its score when it comes back, the ledger does not. */
  left(peerId: string): void {
    const score = Math.min(this.#gossipScores().of(peerId), this.#last.get(peerId) ?? 0)
    this.#last.delete(peerId)
    if (score < 0) this.#init.ledger.penalise(peerId, -score)
  }

  #look(): void {
    const scores = this.#gossipScores()
    this.#calmLooks += 1
    for (const peerId of this.#init.connected()) {
      const gossip = scores.of(peerId)
      if (gossip < 0) this.#last.set(peerId, gossip)
      else this.#last.delete(peerId)
      const score = gossip + this.#init.ledger.score(peerId)
      // A penalty halves with time, and never reaches zero.
      if (score <= -1) this.#calmLooks = 0
      if (score < GRAYLIST_THRESHOLD) this.#init.ban(peerId, score)
    }
  }

  /** Returns gossipsub's own scores without the ledger's share, with the current counts of invalid messages. */
  #gossipScores(): { of(peerId: string): number } {
    const { share } = this.#init
    const pubsub = this.#init.pubsub as GossipSub & ScoredGossip
    const stats = pubsub.dumpPeerScoreStats()
    share.keepOnly((peerId) => stats[peerId] !== undefined)
    return {
      of: (peerId) => {
        const known = stats[peerId]
        if (known === undefined) return 0
        const invalid = Object.values(known.topics).reduce((sum, topic) => sum + topic.invalidMessageDeliveries ** 2, 0)
        const cached = pubsub.getScore(peerId) - share.told(peerId)
        return invalid === 0 ? cached : Math.min(cached, INVALID_MESSAGE_WEIGHT * invalid)
      },
    }
  }
}
