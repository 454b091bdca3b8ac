import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { clamp } from './line.ts'

const KEY = 'ceiling'
/** The ceiling lies `factor` times as far ahead as the time has run regularly, within these limits. */
const CEILING = { minMs: 10_000, maxMs: 600_000, factor: 8 }
/** The ceiling is raised when it is this near. */
const NEAR_MS = 5000
/** The time runs regularly while it is within this of the estimate, and of the machine's clock plus the stored offset. */
export const TOLERANCE_MS = 250
/** A time that is ahead of the estimate runs at this speed until the estimate has caught up. */
const SLOW_SPEED = 0.1
/** A listening node whose machine's clock is further ahead than this does not wait for the mesh to catch up. */
const MAX_PROVISIONAL_MS = 5000

type Store = Pick<Sublevel, 'get' | 'put'>

/** One moment by the estimate of mesh time, the machine's clock and the monotonic clock. */
export interface Clocks {
  estimate: number
  host: number
  now: number
}

/**
 * Turns an estimate, which is corrected in both directions, into a time that never goes backwards. No reading exceeds the
 * ceiling on disk. After a crash, the node waits until it knows that the estimate has passed every earlier reading.
 */
export class ForwardTime {
  readonly #store: Store
  /** No reading of this run or of an earlier one was later than this. */
  #last: number
  #lastAt: number
  #ceiling: number
  /** The ceiling of the times that came from the mesh. Later ones came only from this machine's clock. */
  #firm: number
  /** The stored difference between the time and the machine's clock, or undefined if the time did not run regularly. */
  #offset: number | undefined
  #regularSince: number
  /** What the last run stored beside its ceiling, until peers have confirmed the time. */
  #crash: { written: number; offset: number } | undefined
  readonly #openedAt: number
  /** While the node waits: the time of the last write, and when `#last` has certainly passed by the monotonic clock. */
  #wait: { written: number; until: number; fixing?: Promise<void> } | undefined
  #raising: Promise<void> | undefined
  readonly #writing = new Semaphore(1)

  /** Releases up to 0.5.0 store and read only the first two numbers. */
  private constructor(store: Store, [ceiling = 0, firm = 0, written = ceiling, offset]: number[], now: number) {
    this.#store = store
    this.#last = this.#ceiling = ceiling
    this.#firm = firm
    this.#lastAt = this.#openedAt = this.#regularSince = now
    if (written < ceiling) this.#wait = { written, until: now + ceiling - written }
    if (offset === undefined) return
    this.#crash = { written, offset }
    // The stored offset says that the time runs regularly, so this run must replace it, even with none.
    this.#offset = NaN
  }

  /** Call `raise` before the first reading. */
  static async open(store: Store, now: number): Promise<ForwardTime> {
    const stored = Buffer.from((await store.get(KEY)) ?? [])
      .toString()
      .split(' ')
      .map(Number)
    return new ForwardTime(store, stored.every(Number.isFinite) ? stored : [], now)
  }

  /** Whether the last run may have shown a later time than the estimate. Nothing may be stamped meanwhile. */
  isWaiting(estimate: number, now: number): boolean {
    if (this.#wait === undefined) return false
    this.#lastAt = now
    if (estimate >= this.#last || now >= this.#wait.until) this.#wait = undefined
    return this.#wait !== undefined
  }

  /** While the node waits, the result is only a guess, and never the ceiling. @param now - the monotonic clock */
  read(estimate: number, now: number): number {
    if (this.isWaiting(estimate, now)) return Math.max(estimate, this.#wait!.written)
    this.#last = Math.max(this.#last, Math.min(this.#wanted(estimate, now), this.#ceiling))
    this.#lastAt = now
    return this.#last
  }

  /** Makes the ceiling of a node that waits fit to be shown. This run and the next then wait until it has passed. */
  async fix(estimate: number, now: number): Promise<void> {
    if (!this.isWaiting(estimate, now)) return
    this.#crash = undefined
    const wait = this.#wait!
    await (wait.fixing ??= this.#write(this.#last, wait.written).catch((error: unknown) => {
      delete wait.fixing
      throw error
    }))
  }

  /** Like `read`, but never a guess. Call `fix` first. */
  show(estimate: number, now: number): number {
    return this.isWaiting(estimate, now) ? this.#last : this.read(estimate, now)
  }

  /** Returns what `read` would give under a high enough ceiling. The result must not be shown as a time. */
  peek(estimate: number, now: number): number {
    return this.isWaiting(estimate, now) ? estimate : this.#wanted(estimate, now)
  }

  /**
   * The estimate comes from running peers, so it tells how late the crash can have been. Call this before `join`.
   *
   * @param aheadMs - how far the peers' time may have been ahead of the present estimate
   */
  confirm({ estimate, host, now }: Clocks, aheadMs = 0): void {
    if (this.#crash === undefined) return
    const [{ written, offset }, elapsedMs] = [this.#crash, now - this.#openedAt]
    const byHost = host + offset - elapsedMs
    const byPeers = aheadMs > TOLERANCE_MS ? estimate + aheadMs : estimate - elapsedMs
    // Mesh time may have gone back while the peers were down. A clock that is far beyond the ceiling has rather been set.
    const started = Math.max(byPeers, byHost < this.#firm + CEILING.maxMs ? byHost : -Infinity)
    this.#crash = undefined
    if (started < written) return
    this.#firm = Math.min(this.#firm, started + TOLERANCE_MS)
    this.#shortenWait(started + TOLERANCE_MS, this.#openedAt + started + TOLERANCE_MS - written)
  }

  /** No running peer answers, so the node relies on its machine's clock, unless that has evidently gone back. */
  resume({ host, now }: Clocks): void {
    if (this.#crash === undefined) return
    const { written, offset } = this.#crash
    if (host + offset - (now - this.#openedAt) >= written - TOLERANCE_MS)
      this.#shortenWait(host + offset + TOLERANCE_MS, now + TOLERANCE_MS)
  }

  /** The node has joined the mesh. What it showed before had no bound, and is taken back if it was far ahead. */
  join(estimate: number): void {
    if (this.#last - estimate > MAX_PROVISIONAL_MS) this.#last = Math.max(estimate, Math.min(this.#last, this.#firm))
  }

  /** Stores a new ceiling if the present one is near or needlessly far ahead, or if the offset has changed. */
  async raise({ estimate, host, now }: Clocks, hasJoined: boolean): Promise<void> {
    // The write that is under way may be enough.
    while (this.#raising !== undefined) await this.#raising
    // What peers have confirmed must outlast another crash, after which the machine's clock may be the only witness.
    if (this.isWaiting(estimate, now)) return this.#crash === undefined ? this.fix(estimate, now) : undefined
    const wanted = this.#wanted(estimate, now)
    const offset = wanted - estimate > TOLERANCE_MS ? undefined : wanted - host
    if (offset === undefined) this.#regularSince = now
    const distance = clamp(CEILING.factor * (now - this.#regularSince), CEILING.minMs, CEILING.maxMs)
    const room = this.#ceiling - wanted
    const hasOffset = offset === this.#offset || Math.abs((offset ?? NaN) - (this.#offset ?? NaN)) <= TOLERANCE_MS
    if (!hasJoined) this.#firm = Math.min(this.#firm, this.#last)
    if (room > NEAR_MS && room <= distance && hasOffset && (!hasJoined || this.#firm >= this.#ceiling)) return
    if (hasJoined) [this.#firm, this.#crash] = [wanted + distance, undefined]
    this.#offset = offset
    const writing = this.#write(wanted + distance, wanted, ...(offset === undefined ? [] : [offset]))
    await (this.#raising = writing.finally(() => (this.#raising = undefined)))
  }

  /** Goes back to the estimate. @returns by how much */
  async reset(estimate: number, now: number): Promise<number> {
    const aheadMs = this.read(estimate, now) - estimate
    this.#wait = this.#crash = this.#offset = undefined
    this.#last = estimate
    this.#firm = estimate + CEILING.minMs
    await this.#write(this.#firm, estimate)
    return aheadMs
  }

  /** Stores the last reading, so that the next run need not wait. */
  async close(): Promise<void> {
    await this.#writing.settled()
    if (this.#wait !== undefined) return
    this.#firm = Math.min(this.#firm, this.#last)
    await this.#write(this.#last)
  }

  #shortenWait(last: number, until: number): void {
    if (this.#wait === undefined) return
    this.#last = Math.min(this.#last, last)
    this.#wait.until = Math.min(this.#wait.until, until)
  }

  #wanted(estimate: number, now: number): number {
    return Math.max(estimate, this.#last + SLOW_SPEED * (now - this.#lastAt))
  }

  /** A lower ceiling applies at once, and a higher one when it is on disk. */
  #write(ceiling: number, ...more: number[]): Promise<void> {
    const value = Buffer.from([ceiling, this.#firm, ...more].join(' '))
    return this.#writing.run(async () => {
      this.#ceiling = Math.min(this.#ceiling, ceiling)
      await this.#store.put(KEY, value)
      this.#ceiling = ceiling
    })
  }
}
