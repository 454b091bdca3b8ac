import type { Glyph } from './schema.ts'

type Breath = NonNullable<Glyph['breath']>

/** The rhythm for a glyph that names none: six breaths a minute. */
const USUAL_BREATH: Breath = [5, 0, 5, 0]
/** Glyphs are untrusted. Nobody breathes faster than this, and the page must not flicker. */
const LEAST_CYCLE_S = 3

const NUMBER = String.raw`\d+(?:\.\d+)?`
/** Dashes are accepted because editors turn hyphens into them. */
const RHYTHM = new RegExp(`^${NUMBER}(?: *[-–—:/] *${NUMBER}){1,3}$`)

/** @returns for example `5-5`, `4-7-8`, `4-4-4-4` */
export function breathText([inward, held, out, rest]: Breath): string {
  if (rest > 0) return [inward, held, out, rest].join('-')
  return (held > 0 ? [inward, held, out] : [inward, out]).join('-')
}

/** @returns undefined where the text is no rhythm of two to four numbers */
export function parseBreath(text: string): number[] | undefined {
  if (!RHYTHM.test(text)) return undefined
  const [inward = 0, ...others] = text.split(/[-–—:/]/).map(Number)
  const [held = 0, out = 0, rest = 0] = others.length === 1 ? [0, ...others] : others
  return [inward, held, out, rest]
}

/** Returns the rhythm by which a glyph is practised. */
export function pacedBreath(breath: Breath = USUAL_BREATH): Breath {
  return breath.reduce((sum, seconds) => sum + seconds) >= LEAST_CYCLE_S ? breath : USUAL_BREATH
}
