import { isMains } from '../../protocols/shared/mains.ts'
import { weightOf } from '../../protocols/shared/weight.ts'
import { compareBytes } from '../light/bytes.ts'
import { MAX_HEADER_DISSENTERS, MAX_OMEGA } from './limits.ts'
import { REFERENCE_VERSION, rhythmOf } from './sites.ts'
import type { AgreedFrequency, Dissent, EpochHeader, MeshState, Policy, Reference, SiteValue } from './types.ts'

// The reference of the chain, and what an epoch says under the reference `mesh` (adr/0006-the-mesh-as-the-reference.md).
// All nodes must compute the same bits, so this file uses only the operations + − · / of IEEE 754, in a fixed order.

const ONE = 2 ** 30
export const BILLION = 1e9
/** 0.1 %, which is 50 mHz on mains of 50 Hz. */
const DEFAULT_BAND_PPM = 1000
/** Without the policy key `events`, a dissenter is an island if it is this far from the agreed frequency: 2 mHz at 50 Hz. */
const ISLAND_PPB = 40_000

/** A report with its weight in parts. The author is undefined if a large summary does not name it. */
export interface WeighedSite extends SiteValue {
  readonly weight: number
  readonly omega?: number | undefined
  readonly cell: string
  readonly author: Uint8Array | undefined
}

/** Whether the chain has the policy key `reference` or has seen a motion for it. */
export function knowsReferences({ version = 1 }: Pick<MeshState, 'version'>): boolean {
  return version >= REFERENCE_VERSION
}

/** The reference of the reports that the block after this state counts. */
export function usedReference({ reference }: Pick<MeshState, 'reference'>): Reference {
  return reference?.used ?? 'oscillator'
}

/** The reference that a site uses for the report that it signs after this state. */
export function nextReference({ reference }: Pick<MeshState, 'reference'>): Reference {
  return reference?.next ?? 'oscillator'
}

/** Copies the fields that a report has of its site's value. */
export function siteValueOf({ t, reference, isWarming, frequency, slip, event }: SiteValue): SiteValue {
  return {
    t,
    ...(reference && { reference }),
    ...(isWarming && { isWarming }),
    ...(frequency && { frequency }),
    ...(slip && { slip }),
    ...(event && { event }),
  }
}

/** Only the mains have a normal band by default. No frequency is abnormal for another rhythm, unless the policy says so. */
export function bandPpm({ frequencyBandPpm }: Pick<Policy, 'frequencyBandPpm'>, nominalHz: number): number {
  return frequencyBandPpm ?? (isMains(nominalHz) ? DEFAULT_BAND_PPM : Infinity)
}

export function isLocked({ t: [re, im] }: SiteValue, { collapseThreshold }: Pick<Policy, 'collapseThreshold'>) {
  return re * re + im * im >= collapseThreshold * ONE
}

/** Keeps the reports that have the reference and the rhythm of the chain, so that T of different meanings are never added. */
export function countedAmong<Site extends Pick<WeighedSite, 'weight' | 'omega' | 'reference'>>(
  sites: readonly Site[],
  policy: Pick<Policy, 'rhythm'>,
  used: Reference,
): { counted: Site[]; rhythm: number | undefined } {
  const referenced = sites.filter(({ reference = 'oscillator' }) => reference === used)
  const rhythm = rhythmOf(policy, referenced)
  return { counted: referenced.filter(({ omega }) => omega === rhythm), rhythm }
}

export interface VerdictInit {
  /** The reports of all sites, also those that do not count. */
  readonly all: readonly WeighedSite[]
  readonly counted: readonly WeighedSite[]
  readonly totalWeight: number
  readonly collapsed: boolean
  /** Whether the mesh is known to have only one site. */
  readonly isLone: boolean
}

/** The fields of the header that only a chain with the policy key `reference` has. */
export function verdictOf(
  state: Pick<MeshState, 'policy' | 'reference'>,
  init: VerdictInit,
): Pick<EpochHeader, 'reference' | 'frequency' | 'dissent'> {
  const { policy } = state
  if (policy.reference === undefined) return {}
  const used = usedReference(state)
  const reference = { used, next: policy.reference === 'auto' ? chosen(state, init) : policy.reference }
  if (used !== 'mesh' || !init.collapsed) return { reference }
  const locked = init.counted.filter((site) => isLocked(site, policy))
  const frequency = agreedFrequency(locked, init.totalWeight)
  const dissent = dissentOf(dissentersAmong(init.counted, policy, frequency))
  return { reference, ...(frequency && { frequency }), ...(dissent.sites > 0 && { dissent }) }
}

/**
 * The policy `auto` takes the mesh when all sites that report can compare one rhythm. It returns to the oscillator only
 * for a third of the weight, because otherwise one lying site could end the verdict of all the others.
 */
function chosen(state: Pick<MeshState, 'policy' | 'reference'>, { all, totalWeight, isLone }: VerdictInit): Reference {
  const able = all.filter(({ reference }) => reference !== undefined)
  const rhythm = rhythmOf(state.policy, able)
  const others = all.filter(({ reference, omega }) => reference === undefined || omega !== rhythm)
  const isMesh =
    nextReference(state) === 'mesh'
      ? !isLone && 3 * weightOf(others) < totalWeight
      : all.length >= 2 && others.length === 0 && 3 * weightOf(all) >= 2 * totalWeight
  return isMesh ? 'mesh' : 'oscillator'
}

/**
 * The weighted median of the locked sites' frequencies. It needs two thirds of the weight, so that liars hold less than
 * half of what is weighed. The median site names the slots, unless they are far from those that most sites name.
 */
function agreedFrequency(locked: readonly WeighedSite[], totalWeight: number): AgreedFrequency | undefined {
  const measured = locked.flatMap(({ frequency, weight }) => (frequency ? { ...frequency, weight } : []))
  if (measured.length === 0 || 3 * weightOf(measured) < 2 * totalWeight) return undefined
  const middle = weightedMedian(measured, ({ offsetPpb }) => offsetPpb)
  const usualEnd = weightedMedian(measured, ({ toMs }) => toMs).toMs
  const usualSpan = weightedMedian(measured, ({ spanMs }) => spanMs).spanMs
  const isUsual = 10 * (Math.abs(middle.toMs - usualEnd) + Math.abs(middle.spanMs - usualSpan)) <= usualSpan
  const [toMs, spanMs] = isUsual ? [middle.toMs, middle.spanMs] : [usualEnd, usualSpan]
  const nominalHz = nominalHzOf(locked[0]!.omega ?? 0)
  const hz = hertzOf(middle.offsetPpb, nominalHz)
  // A report may name any ω, and a header that cannot be encoded would halt the chain.
  return hz > 0 && hz <= MAX_OMEGA ? { hz, nominalHz, fromMs: Math.max(0, toMs - spanMs), toMs } : undefined
}

/** A report's ω has twelve digits, so ten are left of the frequency that was configured. */
export function nominalHzOf(omega: number): number {
  return Number((omega / (2 * Math.PI)).toPrecision(10))
}

export function hertzOf(offsetPpb: number, nominalHz: number): number {
  return (nominalHz * (BILLION + offsetPpb)) / BILLION
}

/** Of two middle values, it takes the lower one. @param all - at least one */
export function weightedMedian<One extends { weight: number }>(
  all: readonly One[],
  valueOf: (one: One) => number,
): One {
  const total = weightOf(all)
  let below = 0
  return all.toSorted((a, b) => valueOf(a) - valueOf(b)).find(({ weight }) => 2 * (below += weight) >= total)!
}

/** The sites that stand outside a lock of the mesh, the islands first. A site that is warming up has no verdict yet. */
export function dissentersAmong<Site extends WeighedSite>(
  counted: readonly Site[],
  policy: Pick<Policy, 'collapseThreshold' | 'events'>,
  agreed: AgreedFrequency | undefined,
): (Site & { isIsland: boolean })[] {
  return counted
    .filter((site) => !isLocked(site, policy) && !site.isWarming)
    .map((site) => ({
      ...site,
      isIsland: policy.events ? site.slip === 'faster' || site.slip === 'slower' : isApart(site, agreed),
    }))
    .sort((a, b) => Number(b.isIsland) - Number(a.isIsland))
}

/**
 * A site that joins a quiet epoch late measures later slots than the others, and their common frequency has drifted since.
 * The limit therefore grows with the distance between the slots, beyond a tenth of their span.
 */
function isApart({ frequency }: SiteValue, agreed: AgreedFrequency | undefined): boolean {
  if (frequency === undefined || agreed === undefined) return false
  const { hz, nominalHz, fromMs, toMs } = agreed
  const limitPpb = ISLAND_PPB * Math.max(1, (10 * Math.abs(frequency.toMs - toMs)) / Math.max(1, toMs - fromMs))
  return BILLION * Math.abs(hertzOf(frequency.offsetPpb, nominalHz) - hz) > limitPpb * nominalHz
}

/** The heaviest sites are named first, so that a cell with many light sites cannot crowd out the others. */
function dissentOf(dissenters: readonly (WeighedSite & { isIsland: boolean })[]): Dissent {
  const named = dissenters
    .flatMap(({ author, cell, isIsland, weight }) => (author ? { key: author, cell, isIsland, weight } : []))
    .sort((a, b) => Number(b.isIsland) - Number(a.isIsland) || b.weight - a.weight || compareBytes(a.key, b.key))
    .slice(0, MAX_HEADER_DISSENTERS)
    .map(({ key, cell, isIsland }) => ({ key, cell, isIsland }))
  return { sites: dissenters.length, islands: dissenters.filter(({ isIsland }) => isIsland).length, named }
}
