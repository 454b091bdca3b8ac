import { isSameShape, type Site } from '../compare.ts'
import { reachedBy } from '../oscillators/motion.ts'
import { isLockedAt, type Weigh } from '../oscillators/oscillator.ts'
import { compareLevels } from '../../phase/index.ts'
import { computeT } from '../reference/rules.ts'

/** The lock of sensors is judged among this many, or one of each operator, because each is compared with all others. */
const MAX_JUDGED = 16

export interface Sensor extends Site {
  readonly cell: string
}

/** Applies the rules of the mesh to any site, whether or not its signal feeds the chain. */
export function isSensorLocked(site: Sensor, all: readonly Sensor[], weigh: Weigh, wasLocked: boolean): boolean {
  if (site.isStalled) return false
  const alike = weigh(all.filter((other) => isSameShape(site, other)))
  // A lone site can only lock to the fixed oscillator, and says so itself.
  if (alike.length === 1) return site.standing?.state === 'collapsed'
  const isOther = ({ peerId, isStalled }: Sensor): boolean => peerId !== site.peerId && !isStalled
  if (site.omega === null) {
    const inStep = new Set(alike.filter((other) => isOther(other) && compareLevels(site, other)?.locked))
    const votes = alike.map((one) => ({
      value: Number(one.peerId === site.peerId || inStep.has(one)),
      weight: one.weight,
    }))
    return inStep.size > 0 && reachedBy(votes, 2 / 3) === 1
  }
  const total = alike.reduce((sum, { weight }) => sum + weight, 0)
  const ownWeight = alike.find(({ peerId }) => peerId === site.peerId)!.weight / total
  const others = alike.filter(isOther).map((other) => ({ weight: other.weight / total, offers: [other] }))
  return isLockedAt(computeT(site, { ownWeight, others }).emissary, wasLocked)
}

/** The choice depends on the slots alone, so that all nodes that hear the same sensors follow the same ones. */
export function lockedSensors(all: readonly Sensor[], weigh: Weigh): Sensor[] {
  const sorted = all.toSorted((a, b) => (a.peerId < b.peerId ? -1 : 1))
  // Every operator gets a place before any gets a second one.
  const byCell = Map.groupBy(sorted, ({ cell }) => cell)
  const ranked = [...byCell.values()].flatMap((sites) => [...sites.entries()])
  const judged = ranked
    .toSorted(([a], [b]) => a - b)
    .slice(0, Math.max(MAX_JUDGED, byCell.size))
    .map(([, site]) => site)
  // A sensor with a rhythm or slot of its own would be a lone site, which only has its own word for its lock.
  const weighted = weigh(judged)
  const weights = judged.map((site) =>
    weighted.reduce((sum, other) => sum + (isSameShape(site, other) ? other.weight : 0), 0),
  )
  const usual = judged[weights.indexOf(Math.max(...weights))]
  return judged.filter((site) => isSameShape(usual!, site) && isSensorLocked(site, judged, weigh, true))
}
