/** A series says "learning" for this many readings. */
export const LEARNING = 288
/** Exceedances within this many readings of each other are one episode. */
export const EPISODE_GAP = 32
const MAX_REMEMBERED = 512
/** A value is remembered if it is at least this share of the range from all others. */
const RESOLUTION = 1 / 256
const MEAN_READINGS = 64
const ROUGHNESS_READINGS = 16
/** The shares of their ranges by which the three features must move to score 1. */
const TOLERANCE = { level: 0.05, mean: 0.05, roughness: 0.1 }

export type Cause = keyof typeof TOLERANCE

/** A moving mean, and the range that it had until one window ago. */
interface Track {
  inputs: number[]
  means: number[]
  range: [number, number] | null
}

/** What a detector has learned. It is plain JSON, so that it can be stored. */
export interface Memory {
  count: number
  /** Sorted. The first and the last are the least and the greatest value so far. */
  seen: number[]
  last: number | null
  mean: Track
  roughness: Track
}

export interface Score {
  /** Above 1 the reading is a surprise. */
  score: number
  cause: Cause
}

export function createMemory(): Memory {
  const track = (): Track => ({ inputs: [], means: [], range: null })
  return { count: 0, seen: [], last: null, mean: track(), roughness: track() }
}

/** Scores a finite reading by what came before it, and then learns it. */
export function learn(memory: Memory, value: number): Score {
  const level = newLevel(memory.seen, value) / TOLERANCE.level
  const mean = leave(memory.mean, value, MEAN_READINGS) / TOLERANCE.mean
  const step = memory.last === null ? 0 : leave(memory.roughness, Math.abs(value - memory.last), ROUGHNESS_READINGS)
  const roughness = step / TOLERANCE.roughness
  memory.last = value
  const score = Math.max(level, mean, roughness)
  const cause = score === level ? 'level' : score === mean ? 'mean' : 'roughness'
  return { score: ++memory.count > LEARNING ? score : 0, cause }
}

/** Whether an exceedance at the reading `at` begins a new episode. */
export function isApart(lastExceededAt: number, at: number): boolean {
  return at - lastExceededAt > EPISODE_GAP
}

/** The distance to the nearest remembered value, as a share of the range. */
function newLevel(seen: number[], value: number): number {
  if (seen.length === 0) {
    seen.push(value)
    return 0
  }
  const [least, greatest] = [seen[0]!, seen.at(-1)!]
  const at = placeOf(seen, value)
  const distance = Math.min(value - (seen[at - 1] ?? -Infinity), (seen[at] ?? Infinity) - value)
  const share = shareOf(distance, least, greatest)
  if (share >= RESOLUTION || value < least || value > greatest) seen.splice(at, 0, value)
  if (seen.length > MAX_REMEMBERED) thin(seen)
  return share
}

/** How far the moving mean leaves its earlier range, as a share of that range. */
function leave(track: Track, input: number, length: number): number {
  const { inputs, means } = track
  if (inputs.push(input) > length) inputs.shift()
  if (inputs.length < length) return 0
  const mean = inputs.reduce((sum, one) => sum + one) / length
  if (means.push(mean) > length) {
    const old = means.shift()!
    track.range = [Math.min(track.range?.[0] ?? old, old), Math.max(track.range?.[1] ?? old, old)]
  }
  if (track.range === null) return 0
  const [least, greatest] = track.range
  return shareOf(Math.max(0, least - mean, mean - greatest), least, greatest)
}

/** Any change of a constant series counts as one whole range. Rounding errors are no change. */
function shareOf(distance: number, least: number, greatest: number): number {
  const rounding = 1e-12 * Math.max(Math.abs(least), Math.abs(greatest))
  if (distance <= rounding) return 0
  return greatest - least <= rounding ? 1 : Math.min(1e6, distance / (greatest - least))
}

function placeOf(sorted: readonly number[], value: number): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (sorted[middle]! < value) low = middle + 1
    else high = middle
  }
  return low
}

/** Drops the values that have come too close to each other since the range grew. At most 258 are left. */
function thin(seen: number[]): void {
  const gap = RESOLUTION * (seen.at(-1)! - seen[0]!)
  let kept = 1
  for (let at = 1; at < seen.length; at++)
    if (at === seen.length - 1 || seen[at]! - seen[kept - 1]! >= gap) seen[kept++] = seen[at]!
  seen.length = kept
}
