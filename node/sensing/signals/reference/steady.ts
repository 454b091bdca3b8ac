// In a large mesh, one steady site stands for its cell. A mean of the sites would cancel across the phases of a supply.
import { MIN_EFFECTIVE_SAMPLES } from '../../coherence/index.ts'
import { isRhythm } from '../frequency.ts'
import { pairWindows, type Series } from '../pairs.ts'
import type { Feed } from '../sites.ts'
import { pack, unpack } from './packing.ts'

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
 * Finds the two sites that are most in step with the rest of their cell. The second stands in where the first would be
 * compared with itself. Their slots end where half of the sites' slots end, so that none is handed on unchecked.
 *
 * @param sites - the sites of one cell that have the same shape and have not stalled
 * @param outside - the steady sites of other cells
 */
export function steadiest(sites: readonly Feed[], outside: readonly Series[]): Steady[] {
  const sorted = sites.toSorted((a, b) => (a.peerId < b.peerId ? -1 : 1))
  const judges = spread(sorted, MAX_JUDGES).filter(
    ({ series }) => isRhythm(series) && pairWindows(series, series).nEff >= MIN_EFFECTIVE_SAMPLES,
  )
  const endOf = ({ series }: Feed): number => series.newest!.number
  const end = judges.map(endOf).toSorted((a, b) => a - b)[(judges.length - 1) >> 1]!
  const upToDate = judges.filter((judge) => endOf(judge) >= end && judge.series.slots.has(end))
  const sample = spread(outside, MAX_CANDIDATES)
  const scored = spread(upToDate, MAX_CANDIDATES).flatMap(({ peerId, series: whole }) => {
    const series = unpack(pack(whole, end))
    if (series.newest?.number !== end) return []
    const rest = judges.flatMap((judge) => (judge.peerId === peerId ? [] : judge.series))
    return { peerId, series, score: meanT(series, rest) + OUTSIDE_SAY * meanT(series, sample) }
  })
  return scored.toSorted((a, b) => b.score - a.score).slice(0, 2)
}
