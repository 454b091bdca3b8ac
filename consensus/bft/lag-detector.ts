import { keyOf } from '../../protocols/shared/key-of.ts'
import type { Validator } from '../../wasm/bft/types.ts'
import type { BftOptions, Clock } from './ports.ts'

/**
 * Detects that other validators have moved on, from the unverified heights of their messages. Some validators are
 * briefly ahead at every height, so lag is reported only when it lasts.
 */
export class LagDetector {
  readonly #clock: Clock
  readonly #options: Pick<BftOptions, 'behindMs' | 'stuckMs'>
  readonly #onBehind: (height: number) => void
  /** The highest height that each validator has claimed, if it is beyond this node's. */
  readonly #ahead = new Map<string, number>()
  #height = 0
  #validators: readonly Validator[] = []
  #cancel: (() => void) | undefined

  constructor(clock: Clock, options: Pick<BftOptions, 'behindMs' | 'stuckMs'>, onBehind: (height: number) => void) {
    this.#clock = clock
    this.#options = options
    this.#onBehind = onBehind
  }

  /** The highest height that more than a third of the power claims to have reached, or 0. */
  get behind(): number {
    const total = this.#validators.reduce((sum, { power }) => sum + power, 0)
    const heard = this.#validators
      .map(({ key, power }) => ({ power, height: this.#ahead.get(keyOf(key)) ?? 0 }))
      .sort((a, b) => b.height - a.height)
    let power = 0
    for (const one of heard) if ((power += one.power) * 3 > total) return one.height
    return 0
  }

  /** Records the height that this node is now deciding, and its validators. */
  enter(height: number, validators: readonly Validator[]): void {
    this.#height = height
    this.#validators = validators
    const present = new Set(validators.map(({ key }) => keyOf(key)))
    for (const [key, at] of this.#ahead) if (at <= height || !present.has(key)) this.#ahead.delete(key)
  }

  /** Records that a current validator is at a later height. */
  note(validator: Uint8Array, height: number): void {
    const key = keyOf(validator)
    this.#ahead.set(key, Math.max(height, this.#ahead.get(key) ?? 0))
    if (this.#cancel === undefined) this.#scheduleCheck(this.#height, 0)
  }

  stop(): void {
    this.#cancel?.()
  }

  get #furthest(): number {
    return Math.max(0, ...this.#ahead.values())
  }

  /**
   * @param since - this node's height
   * @param waitedMs - how long this node has lagged at that height
   */
  #scheduleCheck(since: number, waitedMs: number): void {
    const { behindMs } = this.#options
    this.#cancel = this.#clock.after(behindMs, () => {
      this.#cancel = undefined
      this.#check(since === this.#height ? waitedMs + behindMs : 0)
    })
  }

  #check(waitedMs: number): void {
    const { behind } = this
    // One validator can be ahead alone if it received a vote that the others missed. They may need its epoch to
    // continue.
    const height = behind === 0 && waitedMs >= this.#options.stuckMs ? this.#furthest : behind
    if (height > 0) this.#onBehind(height)
    else if (this.#furthest > 0) this.#scheduleCheck(this.#height, waitedMs)
  }
}
