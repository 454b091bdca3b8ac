import { bandPpm, isLocked, BILLION, nominalHzOf } from './reference.ts'
import type { ComplexQ30, Policy, Reference, SiteEvent, SiteValue } from './types.ts'

/** The pulse is this many times `epochMs`. So is the idle epoch of a genesis that names none. */
export const IDLE_FACTOR = 10
const MIN_PULSE_MS = 1000
const ONE = 2 ** 30
/** In a quiet mesh, a site's T counts as changed when it has moved this far in the complex plane. */
const MIN_MOVE = 0.01 * ONE
/** A common turn and noise get an epoch after `factor` times `epochMs`. Beyond `ms`, the least factor applies. */
const REST = { factor: 60, ms: 60_000, leastFactor: 5 }
/** A site is noisy while its |T| has changed direction more than `reversals` times. One reversal fades in `fadeMs`. */
const NOISE = { reversals: 6, most: 10, fadeMs: 300_000 }
/** After a site has lost its lock, its frequency needs this long to show whether it is an island. */
const ISLAND_MS = 30_000
/** Even at a noisy site, a change of |T| by this much is news. */
const MIN_LEAP = 0.5 * ONE
/** A site has left the common turn when it is this far from it. Sites sign at slightly different times. */
const MIN_SLIP = 0.05 * ONE
/** Outside its band or without a lock, the frequency has changed when it has moved by this share of the band. */
const MIN_DRIFT = 0.1
/** A rhythm without a band, such as a pulse, has changed when its frequency has moved by this share. */
const MIN_FREE_DRIFT = 0.2
const MAINS_HZ = 50
const LATER_TIMES = ['endMs', 'voltageLostMs', 'untrackedMs'] as const

/** A value without its ω is judged like the mains, which wakes the chain most readily. */
type JudgedValue = SiteValue & { readonly omega?: number | undefined }
type Pace = Pick<Policy, 'epochMs' | 'idleEpochMs'>

/** The longest time that an idle chain goes without a sign of life, and that anything waits for an epoch. */
export function pulseMs({ epochMs, idleEpochMs }: Pace): number {
  return Math.min(idleEpochMs, Math.max(IDLE_FACTOR * epochMs, MIN_PULSE_MS))
}

/** Whether idle epochs are so rare that the mesh needs wake-ups and heartbeats (protocols/pace/spec.md). */
export function isQuiet(policy: Pace): boolean {
  return policy.idleEpochMs > pulseMs(policy)
}

function restMs({ epochMs }: Pace): number {
  return Math.max(REST.leastFactor * epochMs, Math.min(REST.factor * epochMs, REST.ms))
}

/** Tells the noise of one site from a trend, by how often its |T| changes direction from one epoch to the next. */
export class NoiseMeter {
  #size: number | undefined
  #direction = 0
  #reversals = 0
  #notedAt = 0
  #wasLocked = false
  /** The losses of a lock, which fade like the reversals. */
  #losses = 0
  #lostAt = -Infinity

  /** Call it with the site's value in each epoch. */
  note(value: SiteValue, policy: Policy, now: number): void {
    const size = Math.hypot(...value.t)
    const change = size - (this.#size ??= size)
    const faded = Math.abs(now - this.#notedAt) / NOISE.fadeMs
    this.#reversals = Math.max(0, this.#reversals - faded)
    this.#losses = Math.max(0, this.#losses - faded)
    this.#notedAt = now
    if (this.#wasLocked && !isLocked(value, policy))
      [this.#losses, this.#lostAt] = [Math.min(NOISE.most, this.#losses + 1), now]
    this.#wasLocked = isLocked(value, policy)
    if (Math.abs(change) < MIN_MOVE / 2) return
    if (change * this.#direction < 0) this.#reversals = Math.min(NOISE.most, this.#reversals + 1)
    this.#direction = Math.sign(change)
    this.#size = size
  }

  /**
   * Whether a change can wait, because it may be noise. It waits as long as a common turn, or for a pulse if either value
   * is phase-locked. The loss of a lock and what follows it wait only at a site that keeps losing its lock.
   *
   * @param restedMs - the time since the last epoch
   */
  covers(from: SiteValue, to: SiteValue, policy: Policy, restedMs: number): boolean {
    if (this.#reversals <= NOISE.reversals || !isQuiet(policy)) return false
    if (from.reference !== to.reference || from.isWarming !== to.isWarming || hasNews(from, to, policy)) return false
    // Such a site has no news but its frequency.
    if (to.reference === 'mesh' && isLocked(from, policy) && isLocked(to, policy)) return false
    const isLosing = isLocked(from, policy) || Math.abs(this.#notedAt - this.#lostAt) + restedMs < ISLAND_MS
    if (isLosing && !isLocked(to, policy) && this.#losses <= NOISE.reversals) return false
    const isNearLock = isLocked(from, policy) || isLocked(to, policy)
    const waitMs = Math.min(restMs(policy), isNearLock ? pulseMs(policy) : Infinity)
    return restedMs < waitMs && Math.abs(Math.hypot(...to.t) - Math.hypot(...from.t)) < MIN_LEAP
  }
}

/**
 * Returns a function that tells, site by site, whether a change of T is worth an epoch. In a chain that is not quiet,
 * any change is.
 *
 * A signal beside the nominal frequency turns the T of all sites alike, and never stops. That changes neither the
 * coherence nor the decision, so it waits.
 *
 * @param restedMs - the time since the last epoch
 */
export function moveJudge(policy: Policy, restedMs: number): (from: ComplexQ30, to: ComplexQ30) => boolean {
  if (!isQuiet(policy)) return (from, to) => from[0] !== to[0] || from[1] !== to[1]
  if (restedMs >= restMs(policy)) return (from, to) => isDistinct(from, to, policy)
  let commonTurn: number | undefined
  return (from, to) => {
    const size = Math.hypot(...to)
    if (isDistinct([Math.hypot(...from), 0], [size, 0], policy)) return true
    if (size < MIN_SLIP) return false
    const turn = Math.atan2(to[1], to[0]) - Math.atan2(from[1], from[0])
    commonTurn ??= turn
    return 2 * size * Math.abs(Math.sin((turn - commonTurn) / 2)) >= MIN_SLIP
  }
}

/**
 * Extends a judge of T against the oscillator to both references. While the mesh is the reference, a steady lock needs no
 * epoch, and neither does a site that does not count.
 */
export function valueJudge(
  policy: Policy,
  inForce: Reference,
  hasTurned: (from: ComplexQ30, to: ComplexQ30) => boolean,
): (from: SiteValue, to: JudgedValue) => boolean {
  return (from, to) => {
    if (from.reference !== to.reference) return true
    if (to.reference !== 'mesh') return inForce !== 'mesh' && hasTurned(from.t, to.t)
    if (from.isWarming !== to.isWarming || hasNews(from, to, policy)) return true
    const band = measureBandPpb(to, policy)
    if (band === Infinity) return isLocked(from, policy) !== isLocked(to, policy) || hasChangedPace(from, to)
    if ((from.frequency === undefined) !== (to.frequency === undefined)) return true
    const staysLocked = isLocked(from, policy) && isLocked(to, policy)
    if (!staysLocked && isDistinct(from.t, to.t, policy)) return true
    const [before, now] = [from.frequency?.offsetPpb ?? 0, to.frequency?.offsetPpb ?? 0]
    // When an island loses its lock, its mean frequency is still mostly that of the grid, so its drift always counts.
    const isWatched = Math.abs(before) > band || !staysLocked
    return isWatched ? Math.abs(now - before) >= MIN_DRIFT * band : Math.abs(now) > band
  }
}

function measureBandPpb({ omega }: JudgedValue, policy: Policy): number {
  return 1000 * bandPpm(policy, omega === undefined ? MAINS_HZ : nominalHzOf(omega))
}

function hasChangedPace({ frequency: before }: SiteValue, { frequency: now }: SiteValue): boolean {
  if (before === undefined || now === undefined) return false
  return Math.abs(now.offsetPpb - before.offsetPpb) > MIN_FREE_DRIFT * (BILLION + before.offsetPpb)
}

/** Whether a site has a new slip or a new extreme. It is no news that a site stops repeating an event that has ended. */
function hasNews(from: SiteValue, to: JudgedValue, policy: Policy): boolean {
  if (from.slip !== to.slip) return true
  const [before, now] = [from.event, to.event]
  if (now === undefined) return before !== undefined && before.endMs === undefined
  if (before?.startMs !== now.startMs || LATER_TIMES.some((field) => before[field] !== now[field])) return true
  const change = (field: keyof SiteEvent): number => Math.abs((now[field] ?? 0) - (before[field] ?? 0))
  return (
    Math.max(change('lowestPpb'), change('highestPpb'), change('ratePpb')) >= MIN_DRIFT * measureBandPpb(to, policy)
  )
}

/** Whether two values of T are too far apart for one to stand for the other. */
export function isDistinct(from: ComplexQ30, to: ComplexQ30, policy: Pick<Policy, 'collapseThreshold'>): boolean {
  const isCollapsed = ([re, im]: ComplexQ30): boolean => re * re + im * im >= policy.collapseThreshold * ONE
  return Math.hypot(to[0] - from[0], to[1] - from[1]) >= MIN_MOVE || isCollapsed(from) !== isCollapsed(to)
}
