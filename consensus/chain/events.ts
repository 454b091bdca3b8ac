import { weightOf } from '../../protocols/shared/weight.ts'
import { compareBytes } from '../light/bytes.ts'
import { MAX_HEADER_DISSENTERS, MAX_OMEGA, MAX_SPLIT_GROUPS } from './limits.ts'
import {
  BILLION,
  hertzOf,
  nominalHzOf,
  usedReference,
  weightedMedian,
  type VerdictInit,
  type WeighedSite,
} from './reference.ts'
import { EVENTS_VERSION } from './sites.ts'
import type { AgreedEvent, EpochHeader, MeshState, SiteEvent, SplitGroup } from './types.ts'

// What an epoch says with the policy key `events` (adr/0007-signed-events.md). All nodes must compute the same bits, so
// this file uses only the operations + − · / of IEEE 754, in a fixed order.

/** The direction in which each value of an event is sorted, so that the boldest claim comes first. */
export const EVENT_ORDER = {
  startMs: 1,
  endMs: 1,
  voltageLostMs: 1,
  untrackedMs: 1,
  lowestPpb: 1,
  highestPpb: -1,
  ratePpb: -1,
} as const
export const EVENT_FIELDS = Object.keys(EVENT_ORDER) as readonly (keyof SiteEvent)[]
/** Sites that slip the same way form two groups if they are this far apart, which is 50 mHz on mains of 50 Hz. */
const GROUP_GAP_PPB = 1_000_000
/** The clocks of two sites, and the arrival of one event at both, may differ by this much. */
const SAME_TIME_MS = 2000

/** Whether the chain has seen a motion for the policy key `events`. */
export function knowsEvents({ version = 1 }: Pick<MeshState, 'version'>): boolean {
  return version >= EVENTS_VERSION
}

/** Computes the fields of the header that only a chain with the policy key `events` has. */
export function judgeEvents(
  state: Pick<MeshState, 'policy' | 'reference'>,
  { counted, totalWeight, collapsed }: VerdictInit,
): Pick<EpochHeader, 'event' | 'split'> {
  const nominalHz = nominalHzOf(counted[0]?.omega ?? 0)
  // A report may name any ω, and a header that cannot be encoded would halt the chain.
  if (!state.policy.events || usedReference(state) !== 'mesh' || !(nominalHz > 0 && nominalHz <= MAX_OMEGA / 8))
    return {}
  const event = agreeOnEvent(counted, totalWeight, nominalHz)
  const split = collapsed ? [] : findGroups(counted, totalWeight, nominalHz)
  return { ...(event && { event }), ...(split.length > 1 && { split }) }
}

/**
 * Each value needs witnesses with over half of the weight, and is their weighted median. Over a third of the weight must
 * claim at least that value, so an honest site does. An end waits until liars are a minority of its witnesses.
 */
function agreeOnEvent(
  counted: readonly WeighedSite[],
  totalWeight: number,
  nominalHz: number,
): AgreedEvent | undefined {
  const all = counted.filter(({ event }) => event !== undefined)
  if (2 * weighSimultaneous(all) <= totalWeight) return undefined
  const agreed: { -readonly [Field in keyof SiteEvent]?: number } = {}
  for (const field of EVENT_FIELDS) {
    const witnesses = all.flatMap(({ event, weight }) =>
      event![field] === undefined ? [] : { value: event![field], weight },
    )
    const witnessed = weightOf(witnesses)
    const isEarly = field === 'endMs' && witnesses.length < all.length && 3 * witnessed < 2 * totalWeight
    if (2 * witnessed <= totalWeight || isEarly) continue
    let taken = 0
    agreed[field] = witnesses
      .sort((a, b) => EVENT_ORDER[field] * (a.value - b.value))
      .find(({ weight }) => 2 * (taken += weight) > witnessed && 3 * taken > totalWeight)!.value
  }
  const { startMs } = agreed
  return startMs === undefined ? undefined : convertToHertz({ ...agreed, startMs }, nominalHz)
}

/** Returns the most weight whose events share an instant. One site's past event must not confirm another's new one. */
function weighSimultaneous(witnesses: readonly WeighedSite[]): number {
  const edges = witnesses.flatMap(({ event, weight }) => {
    const { startMs, endMs } = event!
    const start = { timeMs: startMs, weight }
    return endMs === undefined ? start : [start, { timeMs: Math.max(startMs, endMs) + SAME_TIME_MS, weight: -weight }]
  })
  let [present, most] = [0, 0]
  for (const { weight } of edges.sort((a, b) => a.timeMs - b.timeMs || a.weight - b.weight))
    most = Math.max(most, (present += weight))
  return most
}

export function convertToHertz(
  { lowestPpb, highestPpb, ratePpb, ...times }: SiteEvent,
  nominalHz: number,
): AgreedEvent {
  return {
    ...times,
    nominalHz,
    ...(lowestPpb !== undefined && { lowestHz: hertzOf(lowestPpb, nominalHz) }),
    ...(highestPpb !== undefined && { highestHz: hertzOf(highestPpb, nominalHz) }),
    ...(ratePpb !== undefined && { greatestRateHzPerS: (nominalHz * ratePpb) / BILLION }),
  }
}

/** Groups the sites by their slip and their frequency, once over half of all weight, and two thirds of the measuring one, take a side. */
function findGroups(counted: readonly WeighedSite[], totalWeight: number, nominalHz: number): SplitGroup[] {
  const measured = counted.filter(({ frequency }) => frequency !== undefined)
  const offset = ({ frequency }: WeighedSite): number => frequency!.offsetPpb
  const sided = measured.filter(({ slip }) => slip !== undefined).sort((a, b) => offset(a) - offset(b))
  if (3 * weightOf(sided) <= 2 * weightOf(measured) || 2 * weightOf(sided) <= totalWeight) return []
  const groups: WeighedSite[][] = []
  for (const side of Map.groupBy(sided, ({ slip }) => slip).values())
    for (const [at, site] of side.entries()) {
      if (at === 0 || offset(site) - offset(side[at - 1]!) > GROUP_GAP_PPB) groups.push([])
      groups.at(-1)!.push(site)
    }
  const heaviest = groups
    .map((sites) => ({ sites, weight: weightOf(sites) }))
    .sort((a, b) => b.weight - a.weight)
    .slice(0, MAX_SPLIT_GROUPS)
  const described = heaviest.map(({ sites }) => ({
    hz: hertzOf(offset(weightedMedian(sites, offset)), nominalHz),
    sites: sites.length,
    named: sites
      .filter(({ author }) => author !== undefined)
      .sort((a, b) => b.weight - a.weight || compareBytes(a.author!, b.author!))
      .slice(0, MAX_HEADER_DISSENTERS / heaviest.length)
      .map(({ author, cell }) => ({ key: author!, cell })),
  }))
  return described.sort((a, b) => b.hz - a.hz)
}
