import { execFileSync } from 'node:child_process'
import type { Voice } from './voice.ts'

const TIMEOUT_MS = 30_000
/** espeak-ng reads commands after a control character, and phonemes between double brackets. */
const SYNTAX = /[\p{Cc}[\]]/gu
/** espeak-ng marks a word of another language as `(en)word(de)`. */
const LANGUAGE_MARK = /\([a-z-]+\)/gi

/**
 * Returns the phonemes of a sentence. espeak-ng leaves out the punctuation, from which a voice takes its melody and its
 * pauses, so it is asked for one clause at a time.
 */
export function phonemesOf(sentence: string, voice: Voice, espeak: string): string[] {
  const text = sentence.replace(SYNTAX, ' ')
  const spoken = voice.phoneme_type === 'text' ? text.toLowerCase() : transcribed(text, voice, espeak)
  return Array.from(spoken.normalize('NFD')).filter((phoneme) => Object.hasOwn(voice.phoneme_id_map, phoneme))
}

function transcribed(text: string, { espeak: { voice } }: Voice, espeak: string): string {
  const clauses = text.split(/(?<=[,;:])\s+/).flatMap((input) => {
    const options = { input, encoding: 'utf8', stdio: 'pipe', timeout: TIMEOUT_MS } as const
    const lines = execFileSync(espeak, ['-q', '--ipa', '-b', '1', '-v', voice, '--stdin'], options)
    const words = lines.replace(LANGUAGE_MARK, '').trim().replace(/\s+/g, ' ')
    return words === '' ? [] : [words + (/([,;:.!?])["'”’)\s]*$/.exec(input)?.[1] ?? '.')]
  })
  return clauses.join(' ')
}

/** A voice was trained with a mark at the start and at the end, and with a pad after each phoneme. */
export function idsOf(phonemes: readonly string[], { phoneme_id_map: map }: Voice): number[] {
  return [...['^', ...phonemes].flatMap((phoneme) => [...map[phoneme]!, ...map._]), ...map.$]
}
