import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

const KEY = 'ceiling'
/** After a crash, a node starts at most this far ahead. The ceiling is raised when half of the distance is used up. */
const CEILING_MS = 10_000
/** A time that is ahead of the estimate runs at this speed until the estimate has caught up. */
const SLOW_SPEED = 0.1
/** A listening node whose machine's clock is further ahead than this does not wait for the mesh to catch up. */
const MAX_PROVISIONAL_MS = 5000

type Store = Pick<Sublevel, 'get' | 'put'>

/**
 * Turns an estimate, which is corrected in both directions, into a time that never goes backwards. No reading exceeds the
 * ceiling on disk, and the next run starts at that ceiling, so this also holds across a crash.
 */
export class ForwardTime {
  readonly #store: Store
  #last: number
  #lastAt: number
  #ceiling: number
  /** The ceiling of the times that came from the mesh. Later ones came only from this machine's clock. */
  #firm: number
  #raising: Promise<void> | undefined
  readonly #writing = new Semaphore(1)

  private constructor(store: Store, [ceiling = 0, firm = 0]: number[], now: number) {
    this.#store = store
    this.#last = this.#ceiling = ceiling
    this.#firm = firm
    this.#lastAt = now
  }

  /** Call `raise` before the first reading. */
  static async open(store: Store, now: number): Promise<ForwardTime> {
    const stored = Buffer.from((await store.get(KEY)) ?? [])
      .toString()
      .split(' ')
      .map(Number)
    return new ForwardTime(store, stored.every(Number.isFinite) ? stored : [], now)
  }

  /** @param now - the monotonic clock */
  read(estimate: number, now: number): number {
    this.#last = Math.max(this.#last, Math.min(this.#wanted(estimate, now), this.#ceiling))
    this.#lastAt = now
    return this.#last
  }

  /** Returns what `read` would give under a high enough ceiling. The result must not be shown as a time. */
  peek(estimate: number, now: number): number {
    return this.#wanted(estimate, now)
  }

  /** The node has joined the mesh. What it showed before had no bound, and is taken back if it was far ahead. */
  join(estimate: number): void {
    if (this.#last - estimate > MAX_PROVISIONAL_MS) this.#last = Math.max(estimate, Math.min(this.#last, this.#firm))
  }

  /** Stores a new ceiling if the present one is near, or lies needlessly far ahead. */
  async raise(estimate: number, now: number, hasJoined: boolean): Promise<void> {
    // The write that is under way may be enough.
    while (this.#raising !== undefined) await this.#raising
    const wanted = this.#wanted(estimate, now)
    const room = this.#ceiling - wanted
    if (room > CEILING_MS / 2 && room <= CEILING_MS && (!hasJoined || this.#firm >= this.#ceiling)) return
    const ceiling = wanted + CEILING_MS
    if (hasJoined) this.#firm = ceiling
    await (this.#raising = this.#write(ceiling).finally(() => (this.#raising = undefined)))
  }

  /** Goes back to the estimate. @returns by how much */
  async reset(estimate: number, now: number): Promise<number> {
    const aheadMs = this.read(estimate, now) - estimate
    this.#last = estimate
    this.#firm = estimate + CEILING_MS
    await this.#write(this.#firm)
    return aheadMs
  }

  /** Stores the last reading, so that the next run does not start ahead. */
  async close(): Promise<void> {
    await this.#writing.settled()
    this.#firm = Math.min(this.#firm, this.#last)
    await this.#write(this.#last)
  }

  #wanted(estimate: number, now: number): number {
    return Math.max(estimate, this.#last + SLOW_SPEED * (now - this.#lastAt))
  }

  /** A lower ceiling applies at once, and a higher one when it is on disk. */
  #write(ceiling: number): Promise<void> {
    const value = Buffer.from(`${ceiling} ${this.#firm}`)
    return this.#writing.run(async () => {
      this.#ceiling = Math.min(this.#ceiling, ceiling)
      await this.#store.put(KEY, value)
      this.#ceiling = ceiling
    })
  }
}
