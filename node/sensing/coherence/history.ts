import type { Config } from '../../base/config/schema.ts'
import type { EventLog } from '../../base/host/events.ts'
import type { CoherencePoint } from './schemas.ts'
import type { PeriodicTask } from '../../base/host/scheduler.ts'
import { LockChanges } from './lock-changes.ts'
import type { Headline } from './headline.ts'
import type { CoherenceService } from './service.ts'

/** Points kept: an hour at one report a second. */
export const MAX_POINTS = 3600

const UNKNOWN: CoherencePoint['global'] = { t: [0, 0], magnitudeSquared: 0, collapsed: false, isUnknown: true }
/** A lock also ends when the last site goes. */
const GONE = { t: null, magnitudeSquared: null, collapsed: false, isUnknown: undefined }

/** The lock of the signal that feeds the chain has begun or ended. */
export interface OwnLockChange {
  collapsed: boolean
  /** Null if the signal has fallen silent. */
  magnitudeSquared: number | null
  /** The angle of T. */
  degrees: number | null
  signal: string | null
  /** The time of the sample that caused the change, in ms of the signal's own time. Null if no sample did. */
  sampleTime: number | null
  /** How many changes before this one came too quickly to be published. */
  skipped?: number
}

export interface History {
  /** The state after the last change that was published. */
  isLocked(): boolean
  /** Calls `listener` at the moment of each change. */
  onLock(listener: (change: OwnLockChange) => void): void
  /** Publishes a change of the mesh's lock. It is called for each epoch, because a period can be longer than an epoch. */
  noteMeshLock(): void
  /** Records one point per report period. */
  readonly task: PeriodicTask
  /** Oldest first, later than `since` (ms), the last `limit` of them. */
  points(options: { since?: number; limit: number }): CoherencePoint[]
}

export interface HistoryInit {
  config: Config
  coherence: CoherenceService
  headline: Pick<Headline, 'sensors' | 'values'>
  events: EventLog
  now: () => number
}

/** Stores this node's and the mesh's coherence once per report period, and publishes the changes of their locks as events. */
export function createHistory({ config, coherence, headline, events, now }: HistoryInit): History {
  const kept: CoherencePoint[] = []
  const everyMs = config.phase.rate_s * 1000
  let wasMeshPhaseLocked = false
  const changes = new LockChanges()
  const listeners = [(change: OwnLockChange): void => events.publish('collapse', { scope: 'node', ...change })]
  function noteLock(timeS?: number): void {
    const change = changeOf(coherence, changes, timeS)
    if (change !== undefined) for (const listener of listeners) listener(change)
  }
  coherence.onChange(noteLock)

  function globalNow(): CoherencePoint['global'] {
    const sensors = headline.sensors()
    if (sensors === null) return null
    const { isUnknown, t, magnitudeSquared, collapsed } = sensors
    return isUnknown ? UNKNOWN : { t, magnitudeSquared, collapsed }
  }

  function look(): void {
    const { t, collapsed } = coherence.engine.own
    const heard = coherence.isLive
    const point: CoherencePoint = {
      time: now(),
      ...headline.values(),
      t: heard ? [t.re, t.im] : null,
      magnitudeSquared: heard ? t.re ** 2 + t.im ** 2 : null,
      collapsed: heard ? collapsed : null,
      global: globalNow(),
    }
    tell(point)
    kept.push(point)
    if (kept.length > MAX_POINTS) kept.shift()
  }

  function tell(now: CoherencePoint): void {
    events.publish('coherence', { ...now })
    // No sample announces that the signal has fallen silent.
    noteLock()
    noteMeshLock(now.global)
  }

  function noteMeshLock(sensors = globalNow()): void {
    const { isUnknown, ...global } = sensors ?? GONE
    // A node that is cut off has not seen the mesh's phase lock end.
    if (isUnknown || wasMeshPhaseLocked === global.collapsed) return
    wasMeshPhaseLocked = global.collapsed
    events.publish('collapse', { scope: 'mesh', ...global })
  }

  return {
    isLocked: () => changes.isLocked,
    onLock: (listener) => void listeners.push(listener),
    noteMeshLock,
    task: { name: 'coherence history', everyMs, delayMs: everyMs, run: look },
    points: ({ since = 0, limit }) => kept.filter(({ time }) => time > since).slice(-limit),
  }
}

function changeOf(coherence: CoherenceService, changes: LockChanges, timeS?: number): OwnLockChange | undefined {
  const { isLive } = coherence
  const { t, collapsed } = coherence.engine.own
  const change = changes.note(isLive && collapsed, performance.now())
  if (change === undefined) return undefined
  return {
    collapsed: isLive && collapsed,
    magnitudeSquared: isLive ? t.re ** 2 + t.im ** 2 : null,
    degrees: isLive ? (180 / Math.PI) * Math.atan2(t.im, t.re) : null,
    signal: coherence.feed?.name ?? null,
    sampleTime: timeS === undefined ? null : 1000 * timeS,
    ...change,
  }
}
