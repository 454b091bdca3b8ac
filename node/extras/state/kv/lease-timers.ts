import type { KeyView, LeaseId, LeaseRecord, Request } from '../../../../consensus/kv/index.ts'

/** The remaining time of a lease is recorded after each tenth of its TTL, but within these bounds. */
const MIN_CHECKPOINT_MS = 5_000
const MAX_CHECKPOINT_MS = 300_000
/** A shorter lease, or one with less time left, is not checkpointed, so its holder can renew it after an election. */
const LONG_LEASE_MS = 30_000
const MIN_REMAINING_MS = 10_000
/** The leader reads all leases this often, a page at a time, and remembers those that are due within twice this time. */
const SCAN_MS = 30_000
const SCANNED_AT_ONCE = 2048
/** Renewals within this time share one mark, so a lease may last that much longer. */
const MARK_MS = 50
const MAX_MARKS = 16_384

/** All entries up to this index had been applied at this monotonic time. */
interface Mark {
  index: number
  time: number
}

/**
 * Measures the time of each lease from when this node applied its last renewal or checkpoint, so no clocks need to agree.
 * A lease names the log index of that entry, so it is enough to know when each index was applied.
 */
export class LeaseTimers {
  readonly #now: () => number
  #marks: Mark[] = []
  /** On the leader, when to look at each lease that is due soon, and when it ends. */
  readonly #soon = new Map<LeaseId, { dueAt: number; endsAt: number }>()
  #scan: { began: number; after: LeaseId | undefined } | undefined

  constructor(now = (): number => performance.now()) {
    this.#now = now
  }

  /** @param names - the keys of the state that have changed; omit them if a snapshot has replaced it */
  update(view: KeyView, applied: number, names?: readonly string[]): void {
    const table = view.table('l')
    const changed = names?.filter((name) => name.startsWith(table))
    if (changed?.length === 0) return
    this.#mark(applied)
    if (changed === undefined) this.#scan = undefined
    else if (this.#scan !== undefined)
      for (const id of changed.map((name) => name.slice(table.length))) this.#schedule(id, view.lease(id))
  }

  /** Nobody can renew a lease without a leader, so under a new one each lease starts from its last renewal or checkpoint. */
  restart(applied: number): void {
    this.#marks = [{ index: applied, time: this.#now() }]
    this.#scan = undefined
    this.#soon.clear()
  }

  remainingMs(lease: LeaseRecord): number {
    return Math.max(0, this.#endOf(lease) - this.#now())
  }

  /** The requests that the leader must propose now. Revocations come first, because checkpoints may be many and can wait. */
  due(view: KeyView, most: number): Request[] {
    this.#scanPage(view)
    const now = this.#now()
    const requests: Request[] = []
    const running: LeaseId[] = []
    for (const [id, { dueAt, endsAt }] of this.#soon) {
      if (dueAt > now) continue
      if (endsAt > now) running.push(id)
      else if (this.#request(view, id, requests) >= most) return requests
    }
    for (const id of running) if (this.#request(view, id, requests) >= most) break
    return requests
  }

  /** Adds the request that a lease needs, if any. @returns the number of requests */
  #request(view: KeyView, id: LeaseId, requests: Request[]): number {
    const [now, lease] = [this.#now(), view.lease(id)]
    if (lease === undefined || this.#dueAt(lease) > now) {
      this.#schedule(id, lease)
      return requests.length
    }
    const [renewed, remainingMs] = [lease[2], Math.ceil(this.remainingMs(lease))]
    if (remainingMs === 0) return requests.push({ type: 'revoke', id, renewed })
    // The lease must expire in time even if no checkpoint is agreed.
    this.#soon.set(id, { dueAt: now + Math.min(remainingMs, intervalOf(lease)), endsAt: now + remainingMs })
    if (remainingMs >= MIN_REMAINING_MS) requests.push({ type: 'checkpoint', id, renewed, remainingMs })
    return requests.length
  }

  #scanPage(view: KeyView): void {
    const now = this.#now()
    if (this.#scan === undefined || (this.#scan.after === undefined && now - this.#scan.began >= SCAN_MS))
      this.#scan = { began: now, after: '' }
    if (this.#scan.after === undefined) return
    const page = view.leases(this.#scan.after).take(SCANNED_AT_ONCE).toArray()
    for (const [id, lease] of page) if (!this.#soon.has(id)) this.#schedule(id, lease)
    this.#scan.after = page[SCANNED_AT_ONCE - 1]?.[0]
  }

  #schedule(id: LeaseId, lease: LeaseRecord | undefined): void {
    if (lease === undefined || this.#dueAt(lease) > this.#now() + 2 * SCAN_MS) this.#soon.delete(id)
    else this.#soon.set(id, { dueAt: this.#dueAt(lease), endsAt: this.#endOf(lease) })
  }

  #dueAt(lease: LeaseRecord): number {
    return Math.min(this.#endOf(lease), this.#startOf(lease) + intervalOf(lease))
  }

  #endOf(lease: LeaseRecord): number {
    return this.#startOf(lease) + (lease[4] ?? lease[0] * 1000)
  }

  #startOf([, , renewed]: LeaseRecord): number {
    let [low, high] = [0, this.#marks.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#marks[middle]!.index < renewed) low = middle + 1
      else high = middle
    }
    return this.#marks[low]?.time ?? this.#now()
  }

  #mark(index: number): void {
    const [time, last] = [this.#now(), this.#marks.at(-1)]
    if (last !== undefined && Math.floor(last.time / MARK_MS) === Math.floor(time / MARK_MS)) this.#marks.pop()
    this.#marks.push({ index, time })
    if (this.#marks.length <= MAX_MARKS) return
    // A lease whose mark is dropped takes the next one, so it never ends early, and at most a 512th of its age late.
    const kept = [this.#marks.pop()!]
    for (const mark of this.#marks.reverse())
      if (kept.at(-1)!.time - mark.time >= (time - mark.time) / 512) kept.push(mark)
    this.#marks = kept.reverse()
  }
}

function intervalOf([ttl]: LeaseRecord): number {
  if (ttl * 1000 < LONG_LEASE_MS) return Infinity
  return Math.min(Math.max(ttl * 100, MIN_CHECKPOINT_MS), MAX_CHECKPOINT_MS)
}
