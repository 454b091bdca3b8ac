import { locale, t } from '../../words.ts'

/** Seconds in, held, out and at rest, as a glyph has them. */
export type Breath = readonly [inward: number, held: number, out: number, rest: number]

const WORDS = [t('Breathe in'), t('Hold'), t('Breathe out'), t('Rest')] as const

const ENGLISH = ['Breathe in', 'Hold', 'Breathe out', 'Rest']

/** Returns `de` for `de-AT`. */
export const languageOf = (tag: string): string => tag.toLowerCase().split(/[-_]/)[0]!

/** Returns the cues for a voice of this language: the page's words if it speaks them, and else the English ones. */
export const cueWords = (tag: string): readonly string[] => (languageOf(tag) === languageOf(locale) ? WORDS : ENGLISH)

/** Where a breath is at one moment. */
export interface Moment {
  word: (typeof WORDS)[number]
  /** How full the lungs are, 0 to 1. */
  fill: number
  /** Whole seconds until the next word, from 1. */
  left: number
  /** Part of the cycle that has passed, 0 to 1. */
  turn: number
  /** Breaths before this one. */
  count: number
}

export const cycleOf = (breath: Breath): number => breath.reduce((sum, seconds) => sum + seconds, 0)

/** @param seconds - since the first breath began, ≥ 0 */
export function momentOf(breath: Breath, seconds: number): Moment {
  const cycle = cycleOf(breath)
  const count = Math.floor(seconds / cycle)
  let at = seconds - count * cycle
  const turn = at / cycle
  let part = 0
  while (part < 3 && at >= breath[part]!) at -= breath[part++]!
  const length = breath[part]!
  // Rounding may put a moment after the last part that has a length.
  const done = length === 0 ? 1 : Math.min(1, at / length)
  const swell = (1 - Math.cos(Math.PI * done)) / 2
  const fill = [swell, 1, 1 - swell, 0][part]!
  return { word: WORDS[part]!, fill, left: Math.max(1, Math.ceil(length - at)), turn, count }
}
