/** The index has no dictionary, so a typing mistake is forgiven by trying every word that is one mistake away. */
import type { Slice } from '../../../../base/host/idle.ts'
import { fold, termOfFolded } from './terms.ts'

/** A shorter word has too many neighbours that mean something else. */
const [MIN_LETTERS, MAX_LETTERS] = [5, 24]
const MAX_WORDS = 3
/** As `fold` leaves them, without accents. */
const ALPHABETS = ['abcdefghijklmnopqrstuvwxyz', 'абвгдежзиклмнопрстуфхцчшщъыьэюяєіјљњћђџ', 'αβγδεζηθικλμνξοπρστυφχψω']

/** Yields the word with one letter dropped, added or replaced, or with two neighbours swapped. */
function* editsOf(word: string, alphabet: string): Generator<string> {
  for (let at = 0; at <= word.length; at++) {
    const [before, rest] = [word.slice(0, at), word.slice(at)]
    yield before + rest.slice(1)
    yield before + rest.charAt(1) + rest.charAt(0) + rest.slice(2)
    for (const letter of alphabet) yield* [before + letter + rest, before + letter + rest.slice(1)]
  }
}

export async function termsNear(query: string, slice: Slice): Promise<number[]> {
  const words = [...new Set(fold(query).match(/[\p{L}\p{N}]+/gu))]
    .filter(({ length }) => length >= MIN_LETTERS && length <= MAX_LETTERS)
    .map((word) => ({
      word,
      alphabet: ALPHABETS.find((one) => Array.from(word).every((letter) => one.includes(letter))),
    }))
    .filter(({ alphabet }) => alphabet !== undefined)
  const terms = new Set<number>()
  for (const { word, alphabet } of words.slice(0, MAX_WORDS))
    for (const edit of editsOf(word, alphabet!)) {
      terms.add(termOfFolded(edit))
      await slice()
    }
  return [...terms]
}
