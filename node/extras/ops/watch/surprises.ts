import { numberText } from '../prediction/index.ts'
import { createMemory, isApart, learn, LEARNING, type Cause, type Memory } from './detector.ts'

const DAY_MS = 86_400_000
const FORGET_DAYS = 90
const MAX_EPISODES = 512

export interface Episode {
  /** The numbers of the readings that first and last exceeded the threshold. */
  firstAt: number
  lastAt: number
  peak: number
  /** Whether it is within the budget. It may come within it as it grows. */
  isSent: boolean
  text: string
}

/** All that the watching of one series keeps. It is plain JSON. */
export interface Watch {
  count: number
  memory: Memory
  /** It starts half-way through the life of `memory` and then replaces it, so that old extremes are forgotten. */
  successor: Memory | null
  /** The reading and the peak of earlier episodes, highest peak first. */
  earlier: [at: number, peak: number][]
  episode: Episode | null
}

export interface Rules {
  stepMs: number
  /** Episodes a day. */
  budget: number
}

export function createWatch(): Watch {
  return { count: 0, memory: createMemory(), successor: null, earlier: [], episode: null }
}

export function isLearning({ count }: Watch): boolean {
  return count <= LEARNING
}

/** Takes the next finite reading. @returns the episode, if this reading exceeds the threshold */
export function observe(watch: Watch, value: number, { stepMs, budget }: Rules): Episode | undefined {
  const life = Math.max(4 * LEARNING, (FORGET_DAYS * DAY_MS) / stepMs)
  if (watch.memory.count >= life) [watch.memory, watch.successor] = [watch.successor ?? createMemory(), null]
  if (watch.memory.count >= life / 2) learn((watch.successor ??= createMemory()), value)
  const [least = value, greatest = value] = [watch.memory.seen[0], watch.memory.seen.at(-1)]
  const { score, cause } = learn(watch.memory, value)
  const at = ++watch.count
  if (watch.episode !== null && isApart(watch.episode.lastAt, at)) {
    const kept = [...watch.earlier, [watch.episode.firstAt, watch.episode.peak] as [number, number]]
    watch.earlier = kept
      .filter(([then]) => at - then < life)
      .sort((a, b) => b[1] - a[1])
      .slice(0, MAX_EPISODES)
    watch.episode = null
  }
  if (score <= 1) return undefined
  const episode = (watch.episode ??= { firstAt: at, lastAt: at, peak: 0, isSent: false, text: '' })
  const rank = Math.ceil((budget * Math.min(at, life) * stepMs) / DAY_MS)
  if (!episode.isSent) episode.text = describe(cause, value, least, greatest)
  episode.lastAt = at
  episode.peak = Math.max(episode.peak, score)
  episode.isSent ||= score > (watch.earlier[rank - 1]?.[1] ?? 0)
  return episode
}

function describe(cause: Cause, value: number, least: number, greatest: number): string {
  const text = (number: number): string => numberText(number, greatest - least)
  const range =
    least === greatest ? `so far always ${text(least)}` : `so far between ${text(least)} and ${text(greatest)}`
  if (value < least || value > greatest) return `${text(value)}, ${range}`
  const what = {
    level: 'a level that it has not had before',
    mean: 'its mean has shifted',
    roughness: 'it moves more or less than it ever has',
  }
  return `${text(value)}: ${what[cause]}; ${range}`
}
