const FLAP_POINTS = 1000
const SUPPRESS_POINTS = 2500
const REUSE_POINTS = 750
/** With this ceiling a member returns within four half-lives of its last flap. */
const MAX_POINTS = 16 * REUSE_POINTS
/** Several connections to one member break together, which is one loss of contact. */
const SAME_LOSS_MS = 250

interface Penalty {
  readonly points: number
  readonly at: number
  /** The penalty before the last flap. */
  readonly before: Pick<Penalty, 'points' | 'at'> | undefined
}

/** Points for flapping, as in BGP's route flap damping. Times are milliseconds on any one clock. */
export class Damping {
  readonly #halfLifeMs: number
  readonly #penalties = new Map<string, Penalty>()

  constructor(halfLifeMs: number) {
    this.#halfLifeMs = halfLifeMs
  }

  pointsOf(peerId: string, now: number): number {
    const { points = 0, at = now } = this.#penalties.get(peerId) ?? {}
    return points * 2 ** ((at - now) / this.#halfLifeMs)
  }

  /** @param quarantinedMs - how long the member's quarantine still lasts; a node that has restarted knows only this */
  flapped(peerId: string, now: number, quarantinedMs = 0): void {
    const known = this.#penalties.get(peerId)
    if (known !== undefined && now - known.at < SAME_LOSS_MS) return
    const implied = quarantinedMs > 0 ? REUSE_POINTS * 2 ** (quarantinedMs / this.#halfLifeMs) : 0
    const points = Math.min(MAX_POINTS, Math.max(this.pointsOf(peerId, now), implied) + FLAP_POINTS)
    this.#penalties.set(peerId, { points, at: now, before: known && { points: known.points, at: known.at } })
  }

  /** Takes back each member's last flap if it came after `time`. */
  retractSince(time: number): void {
    for (const [peerId, { at, before }] of this.#penalties) {
      if (at < time) continue
      if (before === undefined) this.#penalties.delete(peerId)
      else this.#penalties.set(peerId, { ...before, before: undefined })
    }
  }

  forget(peerId: string): void {
    this.#penalties.delete(peerId)
  }

  isFlapping(peerId: string, now: number): boolean {
    return this.pointsOf(peerId, now) > SUPPRESS_POINTS
  }

  /** How long it takes until the member's points have fallen far enough for it to return. */
  returnsInMs(peerId: string, now: number): number {
    return Math.max(0, Math.floor(this.#halfLifeMs * Math.log2(this.pointsOf(peerId, now) / REUSE_POINTS)))
  }
}
