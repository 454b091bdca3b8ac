import type { SignalComparison, Signals } from '../../../sensing/signals/index.ts'
import { lookAt, slug } from './tracker.ts'
import { NO_QUORUM } from './node-facts.ts'
import type { Condition } from './types.ts'

/** A pair cannot lock on fewer effective slots (docs/internals/coherence.md §6), so until then it is not known to be apart. */
const MIN_EFFECTIVE = 18
/** The window of a comparison has already smoothed it, so a broken lock needs no further wait. */
const OUT_OF_STEP_FOR_MS = 0
/** The chance that noise alone puts any of the pairs in step must be below this for a notice. */
const EMERGENCE_CHANCE = 1e-4
/** At most this many sites are tried as the centre of the largest group. */
const MAX_CENTRES = 4
/** After a start, a site that has not been heard is waited for this long, and for three slots. */
export const UNHEARD_MS = 30_000

type Site = SignalComparison['sites'][number]

export interface SignalFactsInit {
  forMs: number
  maxLagMs: number | undefined
  startedMs: number
}

export interface Verdict {
  conditions: Condition[]
  unknown: string[]
}

/** Judges the sites of each signal. Sites are out of step only if they have been in step before. */
export class SignalFacts {
  /** The peer ids of the sites that have been in step, by signal. The caller stores it. */
  readonly together = new Map<string, string[]>()
  /** Since when each site that has never been in step is known to be apart, by signal. */
  readonly #apart = new Map<string, Map<string, number>>()
  readonly #init: SignalFactsInit

  constructor(init: SignalFactsInit) {
    this.#init = init
  }

  forget(name: string): void {
    this.together.delete(name)
    this.#apart.delete(name)
  }

  /**
   * @param absent - the names of the members that are not connected, by peer id
   * @param isAsleep - whether a peer is a member that sleeps and is away, so that its readings are not expected
   */
  judge(
    signals: Pick<Signals, 'compare'>,
    name: string,
    absent: ReadonlyMap<string, string>,
    nowMs: number,
    isAsleep = (_peerId: string) => false,
  ): Verdict {
    const comparison = signals.compare(name)
    const isEarly = nowMs - this.#init.startedMs < UNHEARD_MS + 3000 * (comparison?.slotS ?? 0)
    if (comparison === undefined) {
      if (!isEarly) this.forget(name)
      return { conditions: [], unknown: isEarly ? [`out-of-step/${name}`] : [] }
    }
    const step = this.#step(largestGroup(signals, comparison), isEarly, nowMs)
    // After a start, a site that has stalled looks like one that waits.
    const isUnsure = comparison.sites.some(({ state }) => state === 'waiting')
    return {
      conditions: [...stateFacts(comparison, absent, isAsleep), ...step.conditions, ...this.#lag(comparison)],
      unknown: [...step.unknown, ...(isUnsure ? [`stalled/${name}`] : [])],
    }
  }

  #step({ name, sites }: SignalComparison, isEarly: boolean, nowMs: number): Verdict {
    const [centre, ...others] = sites as [Site, ...Site[]]
    const locked = others.filter((site) => site.locked)
    const group = [centre, ...locked]
    const apart = others.filter(isApart)
    const before = (this.together.get(name) ?? []).filter((id) => isEarly || sites.some(({ peerId }) => peerId === id))
    const known = [...new Set([...before, ...(locked.length > 0 ? group : []).map(({ peerId }) => peerId)])]
    if (known.length > 1) this.together.set(name, known)
    else this.together.delete(name)
    const conditions = this.#emergence(name, sites, group, nowMs)
    const left = known.includes(centre.peerId) ? apart.filter(({ peerId }) => known.includes(peerId)) : []
    if (left.length > 0) {
      const text =
        locked.length === 0
          ? `${listOf([centre, ...left])} are no longer in step`
          : `${listOf(left)} left ${listOf(group)}`
      conditions.push({ ...about('out-of-step', name, text), forMs: OUT_OF_STEP_FOR_MS })
    }
    const isWhole = known.length < 2 || known.every((id) => group.some(({ peerId }) => peerId === id))
    return { conditions, unknown: isWhole ? [] : [`out-of-step/${name}`] }
  }

  #emergence(name: string, sites: Site[], group: Site[], nowMs: number): Condition[] {
    const since = this.#apart.get(name) ?? new Map<string, number>()
    const known = this.together.get(name) ?? []
    const pairs = (sites.length * (sites.length - 1)) / 2
    const chance = pairs * Math.max(...group.slice(1).map(({ falseAlarm }) => falseAlarm))
    const come = group.filter(({ peerId }) => nowMs - (since.get(peerId) ?? Infinity) >= this.#init.forMs)
    const strangers = sites.filter((site) => !known.includes(site.peerId) && (since.has(site.peerId) || isApart(site)))
    if (strangers.length === 0) this.#apart.delete(name)
    else this.#apart.set(name, new Map(strangers.map(({ peerId }) => [peerId, since.get(peerId) ?? nowMs])))
    if (group.length < 2 || come.length === 0 || chance > EMERGENCE_CHANCE) return []
    const text = `${listOf(group)} have fallen into step (by chance: at most ${chance.toPrecision(2)})`
    return [{ ...about('in-step', name, text), severity: 'info', forMs: 0 }]
  }

  #lag({ name, sites }: SignalComparison): Condition[] {
    const { maxLagMs = Infinity } = this.#init
    const lags = sites.flatMap((site, at) => (at === 0 || site.locked ? [{ site, ms: site.lag?.ms ?? 0 }] : []))
    const sorted = lags.toSorted((a, b) => a.ms - b.ms)
    const [first, last] = [sorted[0]!, sorted.at(-1)!]
    if (!(last.ms - first.ms > maxLagMs)) return []
    const text = `${last.site.name} is ${(last.ms - first.ms).toPrecision(3)} ms behind ${first.site.name}`
    return [{ ...about('lag', name, text), causes: [`out-of-step/${name}`] }]
  }
}

function isApart({ state, locked, nEff }: Site): boolean {
  return state === 'running' && !locked && nEff >= MIN_EFFECTIVE
}

/** Compares again from other sites while the reference may be the one that has left. */
function largestGroup(signals: Pick<Signals, 'compare'>, first: SignalComparison): SignalComparison {
  const sizeOf = ({ sites }: SignalComparison): number => 1 + sites.filter(({ locked }) => locked).length
  const candidates = first.sites.slice(1).filter(({ state, locked }) => state === 'running' && !locked)
  let best = first
  for (const { peerId } of candidates.slice(0, MAX_CENTRES)) {
    if (best.sites[0]!.state === 'running' && sizeOf(best) >= candidates.length) break
    const other = signals.compare(first.name, peerId)!
    if (sizeOf(other) > sizeOf(best) || best.sites[0]!.state !== 'running') best = other
  }
  return best
}

function stateFacts(
  { name, sites }: SignalComparison,
  absent: ReadonlyMap<string, string>,
  isAsleep: (peerId: string) => boolean,
): Condition[] {
  const stalled = sites.filter(({ peerId, state }) => state === 'stalled' && !isAsleep(peerId))
  const different = sites.filter(({ state }) => state === 'different')
  const facts: Condition[] = []
  if (stalled.length > 0) {
    const isDown = stalled.every(({ peerId }) => absent.has(peerId))
    const down = isDown ? stalled.map(({ peerId }) => `member-down/${slug(absent.get(peerId)!)}`) : []
    const text = `no readings arrive from ${listOf(stalled)}`
    facts.push({ ...about('stalled', name, text), causes: [NO_QUORUM, ...down] })
  }
  if (different.length > 0)
    facts.push(about('different', name, `${listOf(different)} and ${sites[0]!.name} differ in rhythm or slot`))
  return facts
}

function about(kind: string, signal: string, text: string): Condition {
  const action = lookAt('signal', signal)
  return { id: `${kind}/${signal}`, text: `${signal}: ${text}`, action, severity: 'warning', scope: 'cell' }
}

function listOf(sites: readonly Site[]): string {
  const names = sites.map(({ name }) => name).toSorted()
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
