import type { Shape, TrackedSlot } from '../../phase/index.ts'
import { weighBy, type Weigh } from '../oscillators/oscillator.ts'
import { SlotSeries } from '../sites.ts'
import { isSensorLocked, type Sensor } from './sensors.ts'

const STALLED_SLOTS = 3
/** A live node forgets a site that has been silent for this long. */
const FORGET_US = 86_400e6

/** Applies the rules of a sensor's lock to past slots. */
export class LockReplay {
  readonly #sites: { peerId: string; cell: string; series: SlotSeries; wasLocked: boolean }[]
  readonly #weigh: Weigh
  #sensors: (Sensor | undefined)[] = []

  constructor(
    shape: Shape,
    sites: readonly { peerId: string; cell: string }[],
    operators: Parameters<typeof weighBy>[0],
  ) {
    this.#sites = sites.map((site) => ({ ...site, series: new SlotSeries(shape), wasLocked: false }))
    this.#weigh = weighBy(operators)
  }

  /** @param slots - the slot with this number at each site that has it */
  add(number: number, slots: readonly (TrackedSlot | undefined)[]): void {
    this.#sensors = this.#sites.map(({ peerId, cell, series }, at) => {
      if (slots[at] !== undefined) series.add({ ...slots[at], boundMs: 0 })
      const silent = number - (series.newest?.number ?? -Infinity)
      const isStalled = silent > STALLED_SLOTS
      return isStalled && silent * series.slotUs > FORGET_US
        ? undefined
        : { ...series, peerId, name: peerId, cell, isOwn: false, isStalled }
    })
  }

  /** Must be called after each slot, because a lock ends at a lower value than it begins. */
  isLocked(at: number): boolean {
    const [site, sensor, all] = [this.#sites[at]!, this.#sensors[at], this.#sensors.filter((one) => one !== undefined)]
    return (site.wasLocked = sensor !== undefined && isSensorLocked(sensor, all, this.#weigh, site.wasLocked))
  }
}
