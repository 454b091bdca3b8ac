import type { KeyView, LeaseId } from '../../../consensus/kv/index.ts'

interface Timer {
  /** The log index of the grant or renewal that started the timer. */
  readonly renewed: number
  readonly ttlMs: number
  /** Monotonic time. */
  started: number
}

/**
 * Measures the time of each lease from when this node applied its last renewal, so no clocks need to agree. Every
 * member measures, but only the leader expires leases.
 */
export class LeaseTimers {
  readonly #timers = new Map<LeaseId, Timer>()
  readonly #now: () => number

  constructor(now = (): number => performance.now()) {
    this.#now = now
  }

  /** @param names - the keys of the state that have changed; omit them to read all leases */
  update(view: KeyView, names?: readonly string[]): void {
    const table = view.table('l')
    const changed = names?.filter((name) => name.startsWith(table)).map((name) => name.slice(table.length))
    for (const id of changed ?? [...this.#timers.keys(), ...view.leases().map(([id]) => id)]) {
      const [ttl, , renewed] = view.lease(id) ?? []
      if (ttl === undefined || renewed === undefined) this.#timers.delete(id)
      else if (this.#timers.get(id)?.renewed !== renewed)
        this.#timers.set(id, { renewed, ttlMs: ttl * 1000, started: this.#now() })
    }
  }

  /** Nobody can renew a lease without a leader, so each lease gets its whole TTL again under a new one. */
  restart(): void {
    const now = this.#now()
    for (const timer of this.#timers.values()) timer.started = now
  }

  remainingSeconds(id: LeaseId): number | undefined {
    const timer = this.#timers.get(id)
    return timer && Math.max(0, Math.floor((timer.started + timer.ttlMs - this.#now()) / 1000))
  }

  *expired(): Generator<{ id: LeaseId; renewed: number }> {
    const now = this.#now()
    for (const [id, { renewed, started, ttlMs }] of this.#timers) if (started + ttlMs <= now) yield { id, renewed }
  }
}
