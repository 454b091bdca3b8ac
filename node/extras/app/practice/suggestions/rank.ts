import type { GlyphRow } from '../../../../records/glyphs/index.ts'
import type { Hit } from '../../../compute/search/index.ts'
import type { Suggestion } from './routes.ts'

/**
 * Everyday words for the harmonies of the included glyphs. Their guidance says how to breathe and not what for, so neither
 * its words nor its meaning tell "I cannot fall asleep" from "I need to concentrate".
 */
const HARMONIES = new Map([
  ['sleep', /\b(a?sleep\w*|bed(time)?|insomnia|(to)?night|doze|nap|(lie|lying) awake)\b/],
  ['focus', /\b((un|re)?focus\w*|concentrat\w*|attention|distract\w*|study\w*|scattered|clear head)\b/],
  ['calm', /\b(calm\w*|stress\w*|nervous|anxi\w*|worr\w*|restless|panic\w*|angry|upset|quiet|peace\w*)\b/],
  ['ease', /\b(ease|relax\w*|tense|tension|unwind|wind down|let go|overwhelm\w*)\b/],
  ['vitality', /\b(vitality|energ\w*|tired|exhausted|sluggish|drowsy|refresh\w*|wake up|stay awake)\b/],
  ['balance', /\b(balanc\w*|steady|cent(re|er)e?d?|grounded|unsettled)\b/],
])
/** A score of the search is at most 1, so a harmony outweighs it. Kept sessions decide only between glyphs that fit about equally. */
const [HARMONY_WEIGHT, SESSIONS_WEIGHT] = [1.25, 0.2]
const MAX_WORDS = 5

export interface Session {
  /** The name of the glyph, which stays the same across its versions. */
  glyph: string
  coherence: number | undefined
}

interface Reason {
  weight: number
  text: string
}

interface Evidence {
  text: string
  glyphs: readonly GlyphRow[]
  hits: readonly Pick<Hit, 'cid' | 'score' | 'matched' | 'snippet' | 'marks'>[]
  sessions: readonly Session[]
}

/** Orders the glyphs that have a reason, the best first. Sessions alone count only if no glyph fits the text. */
export function rankGlyphs({ text, glyphs, hits, sessions }: Evidence): Suggestion[] {
  const hitOf = new Map(hits.map((hit) => [hit.cid, hit]))
  const sessionsOf = Map.groupBy(sessions, ({ glyph }) => glyph)
  const all = glyphs.map((glyph) => ({
    glyph,
    fits: [...byHarmony(glyph.harmony, text.toLowerCase()), ...bySearch(hitOf.get(glyph.cid))],
  }))
  const fitting = all.filter(({ fits }) => fits.length > 0)
  const weightOf = (reasons: Reason[]): number => reasons.reduce((sum, { weight }) => sum + weight, 0)
  return (fitting.length > 0 ? fitting : all)
    .map(({ glyph, fits }) => ({ glyph, reasons: [...fits, ...bySessions(sessionsOf.get(glyph.name) ?? [])] }))
    .filter(({ reasons }) => reasons.length > 0)
    .sort((a, b) => weightOf(b.reasons) - weightOf(a.reasons) || a.glyph.name.localeCompare(b.glyph.name))
    .map(({ glyph: { cid, name, symbol, breath }, reasons }) => {
      return { cid, name, symbol, breath, reasons: reasons.map((reason) => reason.text) }
    })
}

function byHarmony(harmony: string, text: string): Reason[] {
  const word = HARMONIES.get(harmony)?.exec(text)?.[0]
  if (word === undefined) return []
  return [{ weight: HARMONY_WEIGHT, text: `Its author filed it under "${harmony}", and you wrote "${word}".` }]
}

function bySearch(hit: Evidence['hits'][number] | undefined): Reason[] {
  if (hit === undefined) return []
  const { score, matched, snippet, marks } = hit
  const words = [...new Set(marks.map(([from, to]) => `"${snippet.slice(from, to).toLowerCase()}"`))]
  const texts = {
    name: 'Its name or its description has one of your words.',
    text: `Its text has ${words.slice(0, MAX_WORDS).join(', ') || 'one of your words'}.`,
    meaning: 'An embedding model finds its text close to what you wrote.',
  }
  return matched.map((how) => ({ weight: score / matched.length, text: texts[how] }))
}

function bySessions(sessions: readonly Session[]): Reason[] {
  const { length } = sessions
  if (length === 0) return []
  const values = sessions.flatMap(({ coherence }) => coherence ?? [])
  const mean = values.length === 0 ? undefined : values.reduce((sum, value) => sum + value) / values.length
  const measured = mean === undefined ? '' : `, with a mean coherence of ${mean.toFixed(2)}`
  const weight = (SESSIONS_WEIGHT * (length / (length + 1)) * (1 + (mean ?? 0.5))) / 2
  return [{ weight, text: `This node keeps ${length === 1 ? 'one session' : `${length} sessions`} of it${measured}.` }]
}
