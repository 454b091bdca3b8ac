import type { Config } from '../../base/config/schema.ts'
import type { EventLog } from '../../base/host/events.ts'
import type { CoherencePoint } from './schemas.ts'
import type { PeriodicTask } from '../../base/host/scheduler.ts'
import type { ReportPool } from './reports.ts'
import type { CoherenceService } from './service.ts'

/** Points kept: an hour at one report a second. */
export const MAX_POINTS = 3600

const UNKNOWN: CoherencePoint['global'] = { t: [0, 0], magnitudeSquared: 0, collapsed: false, isUnknown: true }

export interface History {
  /** Records one point per report period. */
  readonly task: PeriodicTask
  /** Oldest first, later than `since` (ms), the last `limit` of them. */
  points(options: { since?: number; limit: number }): CoherencePoint[]
}

export interface HistoryInit {
  config: Config
  coherence: CoherenceService
  pool: ReportPool
  events: EventLog
  now: () => number
}

/** Samples this node's and the mesh's coherence once per report period, stores it, and publishes changes as events. */
export function createHistory({ config, coherence, pool, events, now }: HistoryInit): History {
  const kept: CoherencePoint[] = []
  const everyMs = config.phase.rate_s * 1000
  let wasMeshCollapsed = false

  function look(): void {
    const { t, collapsed } = coherence.engine.own
    const heard = coherence.isLive
    const global = pool.global()
    const point: CoherencePoint = {
      time: now(),
      t: heard ? [t.re, t.im] : null,
      magnitudeSquared: heard ? t.re ** 2 + t.im ** 2 : null,
      collapsed: heard ? collapsed : null,
      global: global.isUnknown
        ? UNKNOWN
        : { t: global.t, magnitudeSquared: global.magnitudeSquared, collapsed: global.collapsed },
    }
    tell(kept.at(-1), point)
    kept.push(point)
    if (kept.length > MAX_POINTS) kept.shift()
  }

  function tell(before: CoherencePoint | undefined, now: CoherencePoint): void {
    events.publish('coherence', { ...now })
    // A signal that falls silent is no longer collapsed.
    const collapsed = now.collapsed ?? false
    if ((before?.collapsed ?? false) !== collapsed) {
      events.publish('collapse', { scope: 'node', collapsed, magnitudeSquared: now.magnitudeSquared })
    }
    // A node that is cut off has not seen the mesh's collapse end.
    if (!now.global.isUnknown && wasMeshCollapsed !== now.global.collapsed) {
      wasMeshCollapsed = now.global.collapsed
      events.publish('collapse', { scope: 'mesh', ...now.global })
    }
  }

  return {
    task: { name: 'coherence history', everyMs, delayMs: everyMs, run: look },
    points: ({ since = 0, limit }) => kept.filter(({ time }) => time > since).slice(-limit),
  }
}
