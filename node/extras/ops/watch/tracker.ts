import { command, phrase, toAdvice, type Advice } from '../../../../protocols/shared/advice.ts'
import type { Alert } from './routes.ts'
import type { Condition } from './types.ts'

/** A peer can name signals, so the number of alerts needs a bound. */
const MAX_ALERTS = 512
const MAX_TEXT_CHARS = 400

export interface Entry extends Omit<Alert, 'isSilenced'> {
  /** Since when nothing else has explained it. */
  exposedMs: number
  /** When its condition was last seen, or could not be judged. */
  lastMs: number
}

export interface Transition {
  change: 'pending' | 'firing' | 'resolved' | 'cleared'
  entry: Entry
}

export interface Observation {
  nowMs: number
  conditions: readonly Condition[]
  /** The alerts that cannot be judged at the moment. They neither resolve nor advance. */
  unknown: ReadonlySet<string>
}

/** Turns conditions into alerts. It reads no clock and does no I/O. */
export class AlertTracker {
  readonly entries = new Map<string, Entry>()
  readonly #forMs: number

  constructor(forMs: number) {
    this.#forMs = forMs
  }

  step({ nowMs, conditions, unknown }: Observation): Transition[] {
    const present = new Map(conditions.map((condition) => [condition.id, condition]))
    const transitions: Transition[] = []
    for (const condition of present.values()) {
      const cause = causeOf(condition, present)
      transitions.push(...this.#advance(condition, cause, nowMs))
    }
    for (const entry of this.entries.values()) {
      if (present.has(entry.id)) continue
      const isFiring = entry.state === 'firing'
      delete entry.isOver
      if (isFiring && unknown.has(entry.id)) entry.lastMs = nowMs
      else if (isFiring && nowMs - entry.lastMs < this.#forMs) entry.isOver = true
      else {
        this.entries.delete(entry.id)
        transitions.push({ change: isFiring ? 'resolved' : 'cleared', entry })
      }
    }
    return transitions
  }

  #advance(condition: Condition, cause: string | null, nowMs: number): Transition[] {
    const { id, severity, scope, seenMs = nowMs, forMs = this.#forMs } = condition
    const before = this.entries.get(id)
    if (before === undefined && this.entries.size >= MAX_ALERTS && severity !== 'critical') return []
    const { text: action, actions } = toAdvice(condition.action)
    const entry: Entry = {
      id,
      kind: kindOf(id),
      text: clipped(condition.text),
      action: clipped(action),
      ...(actions.length > 0 && { actions }),
      severity,
      scope,
      state: before?.state ?? 'pending',
      sinceMs: before?.sinceMs ?? seenMs,
      cause: before?.state === 'firing' ? null : cause,
      exposedMs: cause === null ? (before?.exposedMs ?? seenMs) : nowMs,
      lastMs: nowMs,
    }
    this.entries.set(id, entry)
    if (entry.state === 'pending' && cause === null && seenMs - entry.exposedMs >= forMs) {
      entry.state = 'firing'
      return [{ change: 'firing', entry }]
    }
    return before === undefined ? [{ change: 'pending', entry }] : []
  }
}

/** Follows the chain of causes to its root. The tables of causes have no cycles. */
function causeOf({ causes = [] }: Condition, present: ReadonlyMap<string, Condition>): string | null {
  for (const cause of causes) {
    const found = cause.endsWith('/') ? present.values().find(({ id }) => id.startsWith(cause)) : present.get(cause)
    if (found !== undefined) return causeOf(found, present) ?? found.id
  }
  return null
}

function kindOf(id: string): string {
  return id.split('/')[0]!
}

/** Whether a silence, or an entry of `watch.ignore`, applies to an alert. */
export function covers(pattern: string, id: string): boolean {
  return pattern === id || pattern === kindOf(id)
}

/** Surprises and notices say that something is new, not that it is wrong. */
export function isFact({ kind, severity }: Pick<Alert, 'kind' | 'severity'>): boolean {
  return kind !== 'unusual' && severity !== 'info'
}

/** The advice to look at what a command prints. Its text is the bare command. */
export function lookAt(verb: string, ...args: string[]): Advice {
  return phrase(['kairos', verb, ...args].join(' '), command(verb, args))
}

/** Makes a name fit for an id. */
export function slug(name: string): string {
  return name
    .toLowerCase()
    .replace(/[^a-z0-9._-]/g, '-')
    .slice(0, 64)
}

function clipped(text: string): string {
  return (text.length > MAX_TEXT_CHARS ? `${text.slice(0, MAX_TEXT_CHARS - 1)}…` : text).toWellFormed()
}
