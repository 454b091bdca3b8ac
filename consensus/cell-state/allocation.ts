import { EVERYWHERE } from './pin-fields.ts'

/** A member that can hold copies, according to the state. */
export interface Place {
  readonly seat: number
  /** Two members in one failure domain can be lost together. */
  readonly domain: string
  readonly region: string
  /**
   * The bit length of the free bytes, or 0 if unknown. It is coarse so that small differences between reports do not
   * count.
   */
  readonly space: number
  /** The number of pins that the member holds. */
  readonly pins: number
  /** Set for a member that may be off at any time. */
  readonly sleeps?: boolean
}

export interface Replication {
  readonly min: number
  readonly max: number
}

const DEFAULT_MIN = 2
const DEFAULT_MAX = 3

/**
 * The default replication is 2 to 3 copies. A small cell lowers min to its number of failure domains and max to its
 * number of places, but never below 1. Members that sleep do not raise min.
 */
export function defaultReplication(places: readonly Place[]): Replication {
  return {
    min: Math.max(1, Math.min(DEFAULT_MIN, domainsOf(places.filter(({ sleeps }) => !sleeps)))),
    max: Math.max(1, Math.min(DEFAULT_MAX, places.length)),
  }
}

/** @returns what is in force for a pin; EVERYWHERE where that was asked for */
export function replicationOf(
  asked: { min?: number | undefined; max?: number | undefined },
  usual: Replication,
): Replication {
  const { max } = asked
  const min = asked.min ?? (max === undefined || max === EVERYWHERE ? usual.min : Math.min(usual.min, max))
  return { min, max: max ?? (min === EVERYWHERE ? EVERYWHERE : Math.max(usual.max, min)) }
}

export function domainsOf(places: readonly Place[]): number {
  return new Set(places.map(({ domain }) => domain)).size
}

export interface Wanted extends Replication {
  readonly cid: string
  /** Seats in order of preference. */
  readonly preferred: readonly number[]
  /** The seats that hold the pin now. */
  readonly kept: readonly number[]
}

/**
 * Chooses the holders of a pin. Preferred members come first, then current holders. The rest are ranked by a separate
 * failure domain, another region, more free space and fewer pins, and ties rotate by the CID. There are never more than
 * max holders, and reaching min failure domains takes precedence over everything else.
 *
 * @param places - ascending by seat
 * @returns seats, ascending; `undefined` where there are fewer failure domains than min
 */
export function allocate(places: readonly Place[], wanted: Wanted): number[] | undefined {
  const min = wanted.min === EVERYWHERE ? 1 : wanted.min
  const max = wanted.max === EVERYWHERE ? places.length : wanted.max
  if (domainsOf(places) < min) return undefined
  if (places.some(({ sleeps }) => sleeps)) return allocateWithSleepers(places, { ...wanted, min, max })
  if (places.length <= max) return places.map(({ seat }) => seat)
  const turn = hashOf(wanted.cid) % places.length
  const left = places.map((place, at) => ({ place, rank: rankOf(place, wanted), turn: (at + turn) % places.length }))
  const chosen: Place[] = []
  while (chosen.length < max) chosen.push(take(left, chosen, max - chosen.length <= min - domainsOf(chosen)))
  return chosen.map(({ seat }) => seat).sort((a, b) => a - b)
}

/**
 * The members that are always on get at least one copy, and the whole minimum if they can hold it. A member that sleeps
 * displaces one of the further copies only if it is preferred, holds the pin already, or is needed for the minimum.
 */
function allocateWithSleepers(places: readonly Place[], wanted: Wanted): number[] | undefined {
  const { min, max, preferred, kept } = wanted
  const awake = places.filter(({ sleeps }) => !sleeps)
  if (awake.length === 0) return undefined
  const least = Math.min(min, domainsOf(awake))
  const left = places.filter(({ sleeps }) => sleeps).map((place) => ({ place, rank: rankOf(place, wanted), turn: 0 }))
  const named = left.filter(({ place }) => preferred.includes(place.seat) || kept.includes(place.seat)).length
  const seats = allocate(awake, { ...wanted, min: least, max: Math.max(least, max - Math.max(named, min - least)) })!
  const chosen = awake.filter(({ seat }) => seats.includes(seat))
  while (chosen.length < max && left.length > 0) chosen.push(take(left, chosen, domainsOf(chosen) < min))
  return chosen.map(({ seat }) => seat).sort((a, b) => a - b)
}

interface Runner {
  readonly place: Place
  readonly rank: number
  readonly turn: number
}

/** @param isSpread - whether only failure domains that have no copy will do */
function take(left: Runner[], chosen: readonly Place[], isSpread: boolean): Place {
  const open = isSpread ? left.filter(({ place }) => !chosen.some(({ domain }) => domain === place.domain)) : left
  const best = open.reduce((best, runner) => (isBefore(runner, best, chosen) ? runner : best))
  left.splice(left.indexOf(best), 1)
  return best.place
}

function rankOf({ seat }: Place, { preferred, kept }: Wanted): number {
  const at = preferred.indexOf(seat)
  if (at >= 0) return at
  return kept.includes(seat) ? preferred.length : preferred.length + 1
}

function isBefore(one: Runner, other: Runner, chosen: readonly Place[]): boolean {
  const inDomain = ({ domain }: Place) => chosen.filter((place) => place.domain === domain).length
  const inRegion = ({ region }: Place) => chosen.filter((place) => place.region === region).length
  const difference =
    one.rank - other.rank ||
    inDomain(one.place) - inDomain(other.place) ||
    inRegion(one.place) - inRegion(other.place) ||
    other.place.space - one.place.space ||
    one.place.pins - other.place.pins ||
    one.turn - other.turn
  return difference < 0
}

/** FNV-1a, 32 bits */
function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash >>> 0
}
