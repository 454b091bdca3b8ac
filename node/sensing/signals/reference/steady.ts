// In a large mesh, one steady site stands for its cell. A mean of the sites would cancel across the phases of a supply.
import { MIN_EFFECTIVE_SAMPLES, pairWindows, type Series } from '../../phase/index.ts'
import { isRhythm } from '../frequency.ts'
import type { Feed } from '../sites.ts'
import { pack, unpack } from './packing.ts'
import { LEAST_T } from './rules.ts'

/** The pause of a site in a large mesh while the mesh is the reference, because its slots have further to go. */
export const SITE_MS = 5000
/** Each site sends at its own point in the round, so the slots of a punctual one can be this far behind the others'. */
const MAX_LATE_MS = SITE_MS + 1000
/** These bound the work, however many sites a cell has. */
const MAX_JUDGES = 48
const MAX_CANDIDATES = 8
/** The other cells only break a tie, such as that between the two sites of a cell. */
const OUTSIDE_SAY = 0.1
/** A pair with fewer effective samples scores less, so that the chosen site also suffices for sites that lose some slots. */
const AMPLE_SAMPLES = 1.25 * MIN_EFFECTIVE_SAMPLES

export interface Steady {
  readonly peerId: string
  readonly series: Series
}

function spread<Item>(items: readonly Item[], most: number): readonly Item[] {
  if (items.length <= most) return items
  return Array.from({ length: most }, (_, at) => items[Math.floor((at * items.length) / most)]!)
}

/** A few slots are always in step, so a liar could otherwise win with slots that lock nobody. */
function meanT(series: Series, others: readonly Series[]): number {
  const scores = others
    .map((other) => pairWindows(series, other))
    .map(({ emissary, master, nEff }) => Math.min(emissary, master) * Math.min(1, nEff / AMPLE_SAMPLES))
  return scores.reduce((sum, score) => sum + score, 0) / Math.max(1, others.length)
}

/**
 * The newest of the recent slots that the most sites have sent. A later one would leave out the same site in every round,
 * and that site could not tell which of the others has become an island.
 *
 * @param sites - at least one
 */
function commonEnd(sites: readonly Feed[]): number {
  const median = sites.map(({ series }) => series.newest!.number).toSorted((a, b) => a - b)[(sites.length - 1) >> 1]!
  const length = 1 + Math.ceil((1000 * MAX_LATE_MS) / sites[0]!.series.slotUs)
  const senders = Array.from(
    { length },
    (_, back) => sites.filter(({ series }) => series.slots.has(median - back)).length,
  )
  return median - senders.indexOf(Math.max(...senders))
}

/**
 * Finds the two sites that are most in step with the rest of their cell. The second stands in where the first would be
 * compared with itself. Their slots end where those of the punctual sites end, so that none is handed on unchecked.
 *
 * @param sites - the sites of one cell that have the same shape and have not stalled
 * @param outside - the steady sites of other cells
 */
export function steadiest(sites: readonly Feed[], outside: readonly Series[]): Steady[] {
  const sorted = sites.toSorted((a, b) => (a.peerId < b.peerId ? -1 : 1))
  const judges = spread(sorted, MAX_JUDGES).filter(
    ({ series }) => isRhythm(series) && pairWindows(series, series).nEff >= MIN_EFFECTIVE_SAMPLES,
  )
  if (judges.length === 0) return []
  const end = commonEnd(judges)
  const upToDate = judges.filter(({ series }) => series.slots.has(end))
  const sample = spread(outside, MAX_CANDIDATES)
  const scored = spread(upToDate, MAX_CANDIDATES).flatMap(({ peerId, series: whole }) => {
    const series = unpack(pack(whole, end))
    if (series.newest?.number !== end) return []
    const rest = judges.flatMap((judge) => (judge.peerId === peerId ? [] : judge.series))
    return { peerId, series, score: meanT(series, rest) + OUTSIDE_SAY * meanT(series, sample) }
  })
  const [first, ...next] = scored.toSorted((a, b) => b.score - a.score)
  if (first === undefined) return []
  // In a cell of three with a late site, the only other candidate may be an island.
  const late = judges
    .filter(({ series }) => series.newest!.number < end)
    .map(({ peerId, series }) => ({ peerId, series: unpack(pack(series)) }))
  const second =
    [...next.slice(0, 1), ...late].find(({ series }) => meanT(first.series, [series]) >= LEAST_T) ?? next[0]
  return second === undefined ? [first] : [first, second]
}
