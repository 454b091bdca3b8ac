import { codeOf } from '../../../protocols/shared/errors.ts'
import type { UnconfirmedDeadline, UnconfirmedDeadlines, WallClock } from '../../base/host/wall-clock.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'

const PREFIX = 'deadline/'
type Clock = Pick<WallClock, 'now' | 'isUnconfirmed'>

/** Keeps one row for each deadline that was set under an unconfirmed clock, until the deadline has been moved or has passed. */
export class StoredDeadlines implements UnconfirmedDeadlines {
  readonly #store: Sublevel
  readonly #clock: Clock
  /** The last write of each kind that has rows. */
  readonly #kinds = new Map<string, Promise<void>>()

  constructor(store: Sublevel, clock: Clock) {
    this.#store = store
    this.#clock = clock
  }

  async open(): Promise<void> {
    for await (const { key } of this.#rows(PREFIX)) this.#kinds.set(key.split('/')[0]!, Promise.resolve())
  }

  note(kind: string, { key, deadline, periodMs }: UnconfirmedDeadline): Promise<void> {
    // One thing can have several deadlines, such as a pin with two claims.
    const written = this.#store.put(`${PREFIX}${kind}/${key} ${deadline}`, Buffer.from(String(periodMs)))
    this.#kinds.set(kind, written)
    return written
  }

  areDue(kind: string): boolean {
    return this.#kinds.has(kind) && !this.#clock.isUnconfirmed
  }

  async restart(kind: string, move: (noted: UnconfirmedDeadline, to: number) => Promise<unknown>): Promise<void> {
    while (this.areDue(kind)) {
      const written = this.#kinds.get(kind)
      await written
      for await (const { row, ...noted } of this.#rows(`${PREFIX}${kind}/`)) {
        if (this.#clock.isUnconfirmed) return
        await move(noted, Math.ceil(this.#clock.now() + noted.periodMs)).catch(unlessFull)
        await this.#store.del(row, { sync: false })
      }
      if (this.#kinds.get(kind) === written) this.#kinds.delete(kind)
    }
  }

  /** Bounds the rows in a long unconfirmed span. A deadline that has passed by the counted time has had its whole period. */
  async forgetPassed(): Promise<void> {
    if (this.#kinds.size === 0 || !this.#clock.isUnconfirmed) return
    const now = this.#clock.now()
    for await (const { row, deadline } of this.#rows(PREFIX))
      if (deadline < now) await this.#store.del(row, { sync: false })
  }

  async *#rows(prefix: string): AsyncGenerator<UnconfirmedDeadline & { row: Uint8Array }> {
    for await (const [row, value] of this.#store.entries({ gte: prefix, lt: `${prefix.slice(0, -1)}0` })) {
      const text = Buffer.from(row).toString()
      const space = text.lastIndexOf(' ')
      const periodMs = Number(Buffer.from(value).toString())
      yield { row, key: text.slice(prefix.length, space), deadline: Number(text.slice(space + 1)), periodMs }
    }
  }
}

/** A full store keeps the old deadline, because expiry waits for the move and may be the only thing that makes room. */
function unlessFull(error: unknown): void {
  if (!/^E_(KV|STATE)_FULL$/.test(codeOf(error))) throw error
}
