import type { Caller } from '../http/caller.ts'
import { machineTime } from './wall-clock.ts'

export interface NodeEvent {
  cursor: number
  time: number
  /**
   * A type that a feature declares in its `events`, or `gap`. A gap means that earlier events are lost, so the watcher
   * must read the state again; its `reason` is `restart` or `dropped`.
   */
  type: string
  data: Record<string, unknown>
}

/** The data of each type of event. `app/library/node/events.ts` declares them. */
export interface EventData {}

export interface EventRight {
  action: string
  /** The field of the event's data that holds the resource. Without it, the token needs the action for all resources. */
  resource?: string
  /** The field of the event's data that may list further actions, of which the token needs one. */
  oneOf?: string
}

interface EventLogOptions {
  /** By type. */
  rights?: Readonly<Record<string, EventRight>>
  now?: () => number
  /** The types that may be published. Without this list any type is accepted. */
  types?: readonly string[]
}

/** How many events of each type are kept for a watcher that resumes from its cursor. */
const MAX_KEPT = 1000

/**
 * Records what happens on this node. Each watcher reads at its own pace. Each type has its own bounded buffer, so that
 * a flood of pin events cannot push out a change of the cell's leader.
 */
export class EventLog {
  /** The types that may be published, or undefined if any may. */
  readonly types: readonly string[] | undefined
  readonly #kept = new Map<string, NodeEvent[]>()
  readonly #waiting = new Set<() => void>()
  readonly #first: number
  readonly #now: () => number
  readonly #rights: Readonly<Record<string, EventRight>>
  #cursor: number
  /** The cursor of the newest event that was dropped. */
  #dropped = 0

  /** @param first - cursors of this run of the node are greater, and those of earlier runs are not (`firstCursor`) */
  constructor(first = 0, { now = machineTime, types, rights = {} }: EventLogOptions = {}) {
    this.#first = first
    this.#cursor = first
    this.#now = now
    this.types = types
    this.#rights = rights
  }

  /** A capability token needs `event.read` for the event's type, and the right that the event's feature declares. */
  isVisible({ may }: Caller, { type, data }: NodeEvent): boolean {
    if (may === undefined || type === 'gap') return true
    const right = this.#rights[type]
    if (right === undefined || !may('event.read', type)) return false
    const further = right.oneOf === undefined ? undefined : data[right.oneOf]
    if (Array.isArray(further) && !further.some((action) => may(String(action), { prefix: '' }))) return false
    const resource = right.resource === undefined ? undefined : data[right.resource]
    return may(right.action, typeof resource === 'string' ? resource : { prefix: '' })
  }

  /** The cursor of the newest event. */
  get cursor(): number {
    return this.#cursor
  }

  /** @throws {RangeError} if no feature declares the type */
  publish<Type extends string>(type: Type, data: Type extends keyof EventData ? EventData[Type] : object): void {
    if (this.types?.includes(type) === false) throw new RangeError(`no feature declares the event type ${type}`)
    const kept = this.#kept.getOrInsert(type, [])
    kept.push({ cursor: ++this.#cursor, time: this.#now(), type, data: data as NodeEvent['data'] })
    if (kept.length > MAX_KEPT) this.#dropped = Math.max(this.#dropped, kept.shift()!.cursor)
    for (const wake of this.#waiting) wake()
    this.#waiting.clear()
  }

  /**
   * Yields the events after `cursor`, or future events if there is no cursor, until the signal aborts. If events were
   * lost, a `gap` event comes first.
   *
   * @param cursor - one from another run of the node yields a gap and all kept events; 0 yields them without the gap
   */
  async *watch(cursor: number | undefined, signal: AbortSignal): AsyncGenerator<NodeEvent> {
    let last = cursor ?? this.#cursor
    let reportsGaps = cursor !== 0
    const isFromOtherRun = last > this.#cursor || last < this.#first
    if (isFromOtherRun) last = this.#first
    if (isFromOtherRun && reportsGaps) yield this.#gap(last, 'restart')
    while (!signal.aborted) {
      const next = this.#after(last)
      if (last < this.#dropped && reportsGaps) yield this.#gap(last, 'dropped')
      reportsGaps = true
      if (next.length === 0) await this.#nextEvent(signal)
      for (const event of next) {
        yield event
        last = event.cursor
      }
    }
  }

  /** A gap carries the watcher's own cursor, so a watcher that resumes from it is told about the gap again. */
  #gap(cursor: number, reason: 'restart' | 'dropped'): NodeEvent {
    return { cursor, time: this.#now(), type: 'gap', data: { reason } }
  }

  #after(cursor: number): NodeEvent[] {
    const next = [...this.#kept.values()].flatMap((kept) => newerThan(kept, cursor))
    return next.sort((a, b) => a.cursor - b.cursor)
  }

  #nextEvent(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal.removeEventListener('abort', wake)
        this.#waiting.delete(wake)
        resolve()
      }
      this.#waiting.add(wake)
      signal.addEventListener('abort', wake)
      if (signal.aborted) wake()
    })
  }
}

/** The first cursor of a run that starts at `now` (Unix ms). It assumes at most 100 events per millisecond on average. */
export function firstCursor(now: number): number {
  return now * 100
}

/** Searches from the end, so that a watcher that keeps up reads only the new events. */
function newerThan(kept: readonly NodeEvent[], cursor: number): NodeEvent[] {
  const last = kept.findLastIndex((event) => event.cursor <= cursor)
  return kept.slice(last + 1)
}
