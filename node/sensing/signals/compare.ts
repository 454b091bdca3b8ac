import { CodedError } from '../../../protocols/shared/errors.ts'
import { DEFAULT_SIGNAL, isMeasured } from '../../../protocols/signals/index.ts'
import {
  areClocksTooCoarse,
  hasSteadyAngle,
  compareLevels,
  compareRhythms,
  type Pair,
  type Series,
} from '../phase/index.ts'
import type { LockStatus } from '../coherence/index.ts'
import { findUnknownReason, meanFrequency, presentFrequency } from './frequency.ts'
import type { SignalComparison, SignalSite } from './routes.ts'
import { showCommand } from './text.ts'
import type { Shape } from './types.ts'

/** With more sites than this, each is compared only with the reference. */
const MAX_ALL_PAIRS = 16
const DEGREES = 180 / Math.PI

/** One node that measures a signal. */
export interface Site extends Shape, Omit<Series, 'omega'> {
  readonly peerId: string
  readonly name: string
  readonly isOwn: boolean
  readonly hasOnlyPhases?: boolean
  readonly isStalled: boolean
  /** Its readings arrive, but are kept as series and make no slots. */
  readonly hasSeries?: boolean
  /** Undefined unless the signal feeds the chain at this site. */
  readonly standing?: LockStatus | undefined
  /** Present at another site if this is its rhythm of `signal add --chain`, also while it has stalled. */
  readonly feed?: object | undefined
}

export function isSameShape(a: Shape, b: Shape): boolean {
  if (a.slotUs !== b.slotUs) return false
  return a.omega === null || b.omega === null ? a.omega === b.omega : Math.abs(a.omega - b.omega) <= 1e-6 * a.omega
}

/** @param sites - at least one */
export function compareSites(name: string, sites: readonly Site[], wanted?: string): Omit<SignalComparison, 'input'> {
  const sorted = sites.toSorted((a, b) => a.name.localeCompare(b.name))
  const reference = referenceOf(name, sorted, wanted)
  const { omega } = reference
  const slotS = reference.slotUs / 1e6
  const compare = omega === null ? compareLevels : compareRhythms
  const running = sorted.filter((site) => !site.isStalled && isSameShape(site, reference))
  const others = reference.isStalled ? [] : running.filter((site) => site !== reference)
  const toReference = new Map(others.map((site) => [site, compare(reference, site)]))
  const candidates =
    running.length > MAX_ALL_PAIRS
      ? others.map((site) => ({ ends: [reference, site], pair: toReference.get(site) }))
      : running.flatMap((a, at) => running.slice(at + 1).map((b) => ({ ends: [a, b], pair: compare(a, b) })))
  const found = candidates.filter(({ pair }) => pair !== undefined)
  const pairs = found.map(({ pair }) => pair!).toSorted((a, b) => a.inStep - b.inStep)
  const [lower, upper] = [pairs[(pairs.length - 1) >> 1], pairs[pairs.length >> 1]]
  // A site without tracks leaves its whole turns open, so it is taken to be near a site that has counted them.
  const tracked = running.find(({ newest }) => isMeasured(newest?.track))
  const nearHz = tracked && presentFrequency(tracked)?.hz
  const frequencyHz = reference.isStalled
    ? null
    : (presentFrequency(reference, nearHz ?? reference.standing?.frequencyHz)?.hz ?? null)
  return {
    name,
    kind: omega === null ? 'level' : 'rhythm',
    rhythmHz: hertzOf(reference),
    frequencyHz,
    slotS,
    together: lower === undefined ? null : (lower.inStep + upper!.inStep) / 2,
    falseAlarm: lower?.falseAlarm ?? null,
    compared: new Set(found.flatMap(({ ends }) => ends)).size,
    reference: reference.name,
    sites: [reference, ...sorted.filter((site) => site !== reference)].map((site) => ({
      ...rowOf(site, reference, toReference.get(site), frequencyHz),
      ...describeFrequency(site, nearHz),
      // The slots of `default` are made of phases alone.
      ...(name === DEFAULT_SIGNAL && { value: null }),
    })),
  }
}

/** This node if it has readings. Otherwise it is the first of the largest group of sites that can be compared. */
function referenceOf(signal: string, sites: readonly Site[], wanted: string | undefined): Site {
  if (wanted !== undefined) {
    const named = sites.find(({ name, peerId }) => name === wanted || peerId === wanted)
    if (named !== undefined) return named
    throw new CodedError('E_INVALID_INPUT', `${wanted} is not a site of the signal ${signal}`, {
      hint: `\`${showCommand(signal)}\` lists its sites`,
    })
  }
  const live = sites.filter(({ isStalled, newest }) => !isStalled && newest !== undefined)
  const choice = live.length > 0 ? live : sites
  const groups = [...Map.groupBy(choice, ({ omega, slotUs }) => `${omega?.toPrecision(6)} ${slotUs}`).values()]
  return choice.find(({ isOwn }) => isOwn) ?? groups.reduce((a, b) => (b.length > a.length ? b : a))[0]!
}

function hertzOf({ omega }: Shape): number | null {
  return omega === null ? null : Number((omega / (2 * Math.PI)).toPrecision(12))
}

function describeFrequency(site: Site, nearHz?: number): Pick<SignalSite, 'frequency' | 'frequencyUnknown'> {
  if (site.isStalled || site.omega === null) return { frequency: null }
  const frequency = meanFrequency(site, site.standing?.frequencyHz ?? nearHz)
  return { frequency, ...(frequency === null && { frequencyUnknown: findUnknownReason(site) }) }
}

function rowOf(site: Site, reference: Site, pair: Pair | undefined, frequencyHz: number | null): SignalSite {
  const isWaiting = site.newest === undefined && site.hasSeries !== true
  const omega = reference.omega ?? 0
  const error = (omega * (pair?.boundMs ?? 0)) / 1000
  const clocksTooCoarse = areClocksTooCoarse(omega, pair?.boundMs ?? 0)
  const hasLag = pair !== undefined && reference.omega !== null && hasSteadyAngle(pair) && !clocksTooCoarse
  const speed = frequencyHz === null ? omega : 2 * Math.PI * frequencyHz
  return {
    peerId: site.peerId,
    name: site.name,
    state: site.isStalled ? 'stalled' : !isSameShape(site, reference) ? 'different' : isWaiting ? 'waiting' : 'running',
    rhythmHz: hertzOf(site),
    slotS: site.slotUs / 1e6,
    value: site.hasOnlyPhases ? null : (site.newest?.value ?? null),
    inStep: pair?.inStep ?? null,
    locked: pair?.locked ?? false,
    nEff: pair?.nEff ?? 0,
    falseAlarm: pair?.falseAlarm ?? 1,
    lag: hasLag
      ? {
          degrees: pair.behind * DEGREES,
          ms: omega > 0 && speed > 0 ? (1000 * pair.behind) / speed : 0,
          errorDegrees: (error + pair.angleError) * DEGREES,
        }
      : null,
    clocksTooCoarse,
    ...(site.standing !== undefined && !site.isStalled && { chain: site.standing }),
  }
}
