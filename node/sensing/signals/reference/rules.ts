// The rules by which a site computes its T against the other sites (docs/features/signals.md, "The mesh as the reference").
import {
  latchParams,
  MIN_EFFECTIVE_SAMPLES,
  type Shape,
  NO_WINDOWS,
  pairWindows,
  slotsWorth,
  type PairWindows,
  type Series,
} from '../../phase/index.ts'
import type { MeshReading } from '../../coherence/index.ts'
import { isRhythm, meanFrequency, oncePerSlot, presentFrequency } from '../frequency.ts'

/** Two thirds are inclusive, so rounding must not decide. */
export const NEEDED_WEIGHT = 2 / 3 - 1e-9
/** Below this |T_ab|, two sites are not in step. */
export const LEAST_T = Math.sqrt(latchParams().release)
/** So many slots in a row give the Emissary's window enough effective samples. */
export const WARM_UP_SLOTS = 33
/** A site whose newest slot is further behind than this, and three slots, describes the past. */
const MAX_BEHIND_S = 60
const MAX_BEHIND_SLOTS = 3

/** Another site, or the steady site that stands for a cell. Stalled sites are left out, so they count as 0. */
export interface OtherSite {
  /** The share of the whole mesh's weight. */
  readonly weight: number
  /** Several members may speak for a cell. The best of them counts, so that none of them can block alone. */
  readonly offers: readonly Series[]
}

/** The mesh as one site sees it. */
export interface OtherSites {
  readonly ownWeight: number
  readonly others: readonly OtherSite[]
}

export type Compare = (own: Series, other: Series) => PairWindows

/**
 * Rule 2: takes the sites in the order of their values, the site itself first, until two thirds of the weight are reached
 * and another site is among them.
 *
 * @returns the last value that was taken, or undefined if the weight does not suffice
 */
function lastTaken(ownWeight: number, values: readonly { weight: number; value: number }[]): number | undefined {
  let taken = ownWeight
  const sorted = values.filter(({ weight }) => weight > 0).toSorted((a, b) => b.value - a.value)
  return sorted.find(({ weight }) => (taken += weight) >= NEEDED_WEIGHT)?.value
}

const measureFrequencies = oncePerSlot((own: Series & Shape) => ({
  frequency: meanFrequency(own),
  present: presentFrequency(own),
}))

export function readingOf(own: Series & Shape, others: OtherSites, compare: Compare = pairWindows): MeshReading {
  return { ...computeT(own, others, compare), ...measureFrequencies(own) }
}

export function computeT(
  own: Series & Shape,
  { ownWeight, others }: OtherSites,
  compare: Compare = pairWindows,
): Omit<MeshReading, 'frequency' | 'present'> {
  const slotS = own.slotUs / 1e6
  const oldest = (own.newest?.number ?? Infinity) - MAX_BEHIND_S / slotS - MAX_BEHIND_SLOTS
  const pairs = others.map(({ weight, offers }) => ({
    weight,
    windows: offers.map((offer) => ((offer.newest?.number ?? -Infinity) >= oldest ? compare(own, offer) : NO_WINDOWS)),
  }))
  const overMesh = (valueOf: (windows: PairWindows) => number): number | undefined =>
    lastTaken(
      ownWeight,
      pairs.map(({ weight, windows }) => ({ weight, value: Math.max(0, ...windows.map(valueOf)) })),
    )
  // Rule 4: without it, a liar who echoes each listener would lock pure noise.
  const hasRhythm = isRhythm(own)
  // Rule 3: a few slots are always in step, so each pair needs enough of them.
  const valueIn = (window: 'emissary' | 'master'): number => {
    const t = overMesh((pair) => (pair.nEff >= MIN_EFFECTIVE_SAMPLES ? pair[window] : 0)) ?? 0
    return hasRhythm && t >= LEAST_T ? t : 0
  }
  // A site that hears too little of the mesh has warmed up once its own slots would suffice.
  const alone = (): PairWindows => compare(own, own)
  const nEff = overMesh((pair) => pair.nEff) ?? alone().nEff
  // After a pause, the old slots have faded and are worth fewer than their number.
  const slots = Math.min(overMesh((pair) => pair.slots) ?? alone().slots, slotsWorth(nEff))
  const lacking = Math.max(1, WARM_UP_SLOTS - slots)
  return {
    emissary: valueIn('emissary'),
    master: valueIn('master'),
    nEff,
    warmUpS: nEff >= MIN_EFFECTIVE_SAMPLES ? 0 : lacking * slotS,
    inStep: overMesh((pair) => (hasRhythm && pair.nEff >= MIN_EFFECTIVE_SAMPLES ? pair.emissary : 0)),
  }
}

/** A new slot changes only the pairs that it belongs to, so the others need not be compared again. */
export function comparingOnce(): Compare {
  const known = new WeakMap<object, { own: Series['newest']; windows: PairWindows }>()
  return (own, other) => {
    if (other.newest === undefined) return NO_WINDOWS
    const last = known.get(other.newest)
    if (last !== undefined && last.own === own.newest) return last.windows
    const windows = pairWindows(own, other)
    known.set(other.newest, { own: own.newest, windows })
    return windows
  }
}
