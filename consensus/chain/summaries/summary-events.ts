import { EVENT_FIELDS, EVENT_ORDER } from '../events.ts'
import { listOf, tuple, whole, type Read } from '../fields.ts'
import { MAX_CELL_SITES, MAX_RHYTHMS } from '../limits.ts'
import type { SiteEvent, SiteValue, Slip } from '../types.ts'

// A block has no room for the event of each site, and a median of the cells' medians would let a quarter of the weight
// lie. A summary therefore keeps how each value is distributed over its sites (protocols/summary/spec.md).

const MAX_STEPS = 16
const SLIPS = [undefined, 'faster', 'slower', 'steady'] as const
export const SLIPS_PER_BYTE = 4

/** So many sites claim at least this value. */
type Step = readonly [value: number, sites: number]
/** The index of a group of `rhythms`, and the steps of each value in the order of `EVENT_FIELDS`. */
export type EventSteps = readonly [group: number, fields: readonly (readonly Step[])[]]

const steps = (min: number, max: number): Read<Step[]> =>
  listOf(tuple<Step>(whole(min, max), whole(1, MAX_CELL_SITES)), MAX_STEPS)
const [times, offsets] = [steps(0, 8e15), steps(-1e9, 1e9)]
export const readEventSteps = tuple<EventSteps>(
  whole(0, MAX_RHYTHMS - 1),
  tuple<Step[][]>(times, times, times, times, offsets, offsets, steps(0, 1e9)),
)

/** Takes the events of the policy's rhythm, or else of the group that has the most. */
export function packEvents(
  groups: readonly (readonly (SiteValue & { omega: number })[])[],
  rhythm: number | null | undefined,
): EventSteps | undefined {
  const all = groups.map((group) =>
    group.flatMap(({ event, omega }) => (event && omega === (rhythm ?? omega) ? event : [])),
  )
  const most = all.reduce((a, b) => (b.length > a.length ? b : a), [])
  if (most.length === 0) return undefined
  // An end before its start would cancel the event of another site.
  const possible = most.filter(({ startMs, endMs = Infinity }) => endMs >= startMs)
  const fields = EVENT_FIELDS.map((field) => {
    const values = possible.flatMap((event) => event[field] ?? []).sort((a, b) => EVENT_ORDER[field] * (a - b))
    const size = Math.max(1, Math.ceil(values.length / MAX_STEPS))
    return Array.from({ length: Math.ceil(values.length / size) }, (_, at): Step => {
      const some = values.slice(at * size, (at + 1) * size)
      return [some.at(-1)!, some.length]
    })
  })
  return [all.indexOf(most), fields]
}

/** Returns the values of one rank. They belong to no particular site, but all sites of a cell weigh the same. */
export function unpackEvent([, fields]: EventSteps, rank: number): SiteEvent | undefined {
  const entries = EVENT_FIELDS.flatMap((field, at) => {
    let taken = 0
    const step = fields[at]!.find(([, sites]) => (taken += sites) > rank)
    return step === undefined ? [] : [[field, step[0]] as const]
  })
  const { startMs, ...others } = Object.fromEntries(entries)
  return startMs === undefined ? undefined : { startMs, ...others }
}

export function packSlips(values: readonly SiteValue[]): Uint8Array | undefined {
  if (values.every(({ slip }) => slip === undefined)) return undefined
  const packed = new Uint8Array(Math.ceil(values.length / SLIPS_PER_BYTE))
  for (const [at, { slip }] of values.entries()) packed[at >> 2]! |= SLIPS.indexOf(slip) << (2 * (at & 3))
  return packed
}

export function unpackSlip(packed: Uint8Array, at: number): Slip | undefined {
  return SLIPS[((packed[at >> 2] ?? 0) >> (2 * (at & 3))) & 3]
}
