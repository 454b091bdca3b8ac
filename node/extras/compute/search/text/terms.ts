/** Turns text into terms. A term is the 32-bit hash of a word, so the index needs no dictionary. */
import { ENGLISH, OTHER_LANGUAGES, type Language } from './languages.ts'

const SCRIPTS = ['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar', 'Tibetan']
const OF_SCRIPTS = `${SCRIPTS.map((script) => `\\p{sc=${script}}`).join('')}\\u30fc\\uff70\\uff9e\\uff9f`
/** A character of a script that puts no spaces between its words, or that attaches particles to them. */
export const UNSPACED = new RegExp(`[${OF_SCRIPTS}]`, 'u')
const WORD = new RegExp(
  `((?:[[${OF_SCRIPTS}]--\\p{P}]\\p{M}*)+)|[[\\p{L}\\p{N}]--[${OF_SCRIPTS}]][[\\p{L}\\p{N}\\p{M}\\u00ad]--[${OF_SCRIPTS}]]*|[\\p{S}--[\\p{ASCII}\\ufffd]]`,
  'gv',
)
const ASCII_WORD = /[a-z0-9]+/gi
const CHARACTER = /.[\p{M}\uff9e\uff9f\u1160-\u11ff]*/gu
/** Accents, the optional vowel signs of Hebrew and Arabic, and the soft hyphen. */
const IGNORED = /[\u0300-\u036f]|[\u0591-\u05c7]|[\u064b-\u065f]|\u00ad/g
const LETTERS: Readonly<Record<string, string>> = { ß: 'ss', ς: 'σ', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ı: 'i' }

const MAX_CACHED = 20_000
/** A ranking numbers the terms of its query with one byte. */
export const MAX_QUERY_TERMS = 250
const MAX_STEMMED_CHARS = 40
const MIN_STEM_CHARS = 3
const [MIN_PREFIX, MAX_PREFIX] = [3, 12]
/** The beginning of a word in a name counts less than the word. */
const PREFIX_WEIGHT = 0.3
/** A name is also found by the middle of a word. Of a longer part, only the beginning is compared. */
const [MIN_PART, MAX_PART] = [4, 8]
const PART_WEIGHT = 0.2
/** A word that a query repeats counts more, with the usual saturation of BM25. */
const K3 = 8

function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash
}

export const fold = (word: string): string =>
  word
    .normalize('NFKD')
    .toLowerCase()
    .replace(IGNORED, '')
    .replace(/[ßςæœøłđı]/g, (letter) => LETTERS[letter]!)

/** Caches a function of words. */
function cached<T>(compute: (word: string) => T): (word: string) => T {
  const known = new Map<string, T>()
  return (word) => {
    let value = known.get(word)
    if (value !== undefined) return value
    if (known.size >= MAX_CACHED) known.clear()
    value = compute(word)
    // A slice would keep the whole text of its file in memory.
    known.set(Buffer.from(word).toString(), value)
    return value
  }
}

/** Every word has this term, in whatever language it stands. */
export const termOfFolded = (folded: string): number =>
  hashOf(folded.length <= MAX_STEMMED_CHARS && /^[a-z]+$/.test(folded) ? ENGLISH.stem(folded) : folded)

const termOf = cached((word) => termOfFolded(fold(word)))

/** A word of another language than English has a second term, unless it is a common or a short one. */
function secondTerm({ stem, common }: Language, word: string): number | null {
  const lower = word.toLowerCase().normalize().replaceAll('\u00ad', '')
  if (common.has(lower) || lower.length > MAX_STEMMED_CHARS || /\P{L}/u.test(lower)) return null
  const stemmed = fold(stem(lower))
  return stemmed.length < MIN_STEM_CHARS ? null : hashOf(`~${stemmed}`)
}

const SECOND_TERMS = new Map(OTHER_LANGUAGES.map((one) => [one, cached((word) => secondTerm(one, word))]))

/** English words that say nothing about a topic. They count only in a query that has no others. */
const STOP = new Set(
  (
    'a about also am an and any are as at be been but by can could did do does for from had has have he her his how i if in ' +
    'into is it its me my no not of on or our s she should so some such t than that the their them then there these they this ' +
    'those to was we were what when where which who whom why will with would you your'
  )
    .split(' ')
    .map((word) => hashOf(word)),
)

/** `part` marks a single character of a longer run in a script without spaces, and `stem` a word's second term. */
type Visit = (term: number, start: number, end: number, sort: 'word' | 'stop' | 'part' | 'stem') => void

/** Scripts without spaces give each character and each pair of characters, which needs no dictionary of the language. */
function visitRun(run: string, offset: number, visit: Visit): void {
  const characters = [...run.matchAll(CHARACTER)]
  for (const [at, { 0: character, index }] of characters.entries()) {
    const start = offset + index
    visit(termOf(character), start, start + character.length, characters.length > 1 ? 'part' : 'word')
    const pair = character + (characters[at + 1]?.[0] ?? '')
    if (pair !== character) visit(hashOf(pair.normalize('NFKD')), start, start + pair.length, 'word')
  }
}

export function visitTerms(text: string, language: Language, visit: Visit): void {
  const secondOf = SECOND_TERMS.get(language)
  for (const { 0: word, 1: run, index } of text.matchAll(/[^ -~]/.test(text) ? WORD : ASCII_WORD)) {
    if (run !== undefined) visitRun(run, index, visit)
    else {
      const isStop = word.length <= 6 && STOP.has(hashOf(word.toLowerCase()))
      visit(termOf(word), index, index + word.length, isStop ? 'stop' : 'word')
      const second = secondOf?.(word) ?? null
      if (second !== null) visit(second, index, index + word.length, 'stem')
    }
  }
}

/** A stop word is kept only once, which saves a third of the index. */
export function termsOfText(text: string, language = ENGLISH): Int32Array {
  const terms: number[] = []
  const stops = new Set<number>()
  visitTerms(text, language, (term, _start, _end, sort) => void (sort === 'stop' ? stops.add(term) : terms.push(term)))
  return Int32Array.from([...terms, ...stops])
}

const wholeTerm = (name: string): number => hashOf(`=${fold(name)}`)
const prefixTerm = (folded: string): number => hashOf(`^${folded}`)
const partTerm = (folded: string): number => hashOf(`*${folded.slice(0, MAX_PART)}`)

/** Adds the whole name, the words within `taxReturn2024`, and the beginnings and other parts of the name's words. */
export function termsOfLabel(label: string, name: string, language = ENGLISH): Int32Array {
  const parted = name.replace(/(?<=\p{Ll})(?=\p{Lu})|(?<=\p{L})(?=\d)|(?<=\d)(?=\p{L})/gu, ' ')
  const isReadable = !/[a-z\d]{32}/i.test(name)
  const terms = new Set([...termsOfText(isReadable ? `${label} ${parted}` : label, language), wholeTerm(name)])
  for (const [word] of fold(name).matchAll(/[\p{L}\p{N}]+/gu)) {
    for (let length = MIN_PREFIX; length < word.length && length <= MAX_PREFIX; length++)
      terms.add(prefixTerm(word.slice(0, length)))
    if (!isReadable || UNSPACED.test(word)) continue
    for (let start = 1; start < word.length; start++)
      for (let length = MIN_PART; length <= MAX_PART && start + length <= word.length; length++)
        terms.add(partTerm(word.slice(start, start + length)))
  }
  return Int32Array.from(terms)
}

/** @returns the weight of each term; no character of a query has a special meaning */
export function termsOfQuery(query: string): Map<number, number> {
  const counts = new Map<number, number>()
  const stops = new Map<number, number>()
  const prefixes = new Map<number, number>()
  const stems = new Map<number, number>()
  visitTerms(query, ENGLISH, (term, start, end, sort) => {
    if (sort === 'stop') stops.set(term, 1)
    if (sort !== 'word') return
    counts.set(term, (counts.get(term) ?? 0) + 1)
    const word = query.slice(start, end)
    prefixes.set(prefixTerm(fold(word)), PREFIX_WEIGHT)
    if (word.length >= MIN_PART) prefixes.set(partTerm(fold(word)), PART_WEIGHT)
    // A query is too short to tell its language, so each word gets its stem in all of them.
    const seconds = OTHER_LANGUAGES.map((language) => secondTerm(language, word))
    for (const second of seconds) if (second !== null) stems.set(second, 1)
  })
  const words = [...counts].map(([term, count]) => [term, (count * (K3 + 1)) / (count + K3)] as const)
  const names = [query.trim(), ...query.split(/[\s/]+/).filter((part) => /.\.\w/.test(part))]
  const all = [
    ...names.map((name) => [wholeTerm(name), 1] as const),
    ...(words.length > 0 ? words : stops),
    ...stems,
    ...prefixes,
  ]
  return new Map(all.slice(0, MAX_QUERY_TERMS))
}
