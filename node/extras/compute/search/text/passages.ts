import { languageOf } from './languages.ts'
import { UNSPACED, visitTerms } from './terms.ts'

/** A passage fits the context of a small embedding model. */
const MAX_WORDS = 128
const MAX_CHARS = 1000
const MAX_UNSPACED_CHARS = 300
const SNIPPET_CHARS = 200
const SNIPPET_LEAD_CHARS = 40
// oxlint-disable-next-line no-control-regex
const BLANKS = /[\s\u0000-\u001f\u007f-\u009f]+/g
/** The places to end a passage, the best first. */
const BREAKS = [/[.!?] |[。！？]/g, / /g, /[^\p{L}\p{N}\p{M}]/gu]

export const oneLine = (text: string): string => text.replace(BLANKS, ' ')

/** @param text - on one line */
export function* passagesOf(text: string): Generator<string> {
  for (let at = 0; at < text.length;) {
    const most = UNSPACED.test(text.slice(at, at + MAX_CHARS)) ? MAX_UNSPACED_CHARS : MAX_CHARS
    const window = firstWords(text.slice(at, at + most))
    const end = at + window.length < text.length ? breakIn(window) : undefined
    const passage = window.slice(0, end).trim().toWellFormed()
    if (passage !== '') yield passage
    // Where a passage must end within a run of letters, the next one repeats the last of them.
    at += end ?? (at + window.length < text.length ? window.length - 16 : window.length)
  }
}

function firstWords(text: string): string {
  let end = 0
  for (let words = 0; words < MAX_WORDS; words++) if ((end = text.indexOf(' ', end) + 1) === 0) return text
  return text.slice(0, end)
}

function breakIn(window: string): number | undefined {
  const from = Math.floor(window.length * 0.7)
  for (const pattern of BREAKS) {
    const last = [...window.slice(from).matchAll(pattern)].at(-1)
    if (last !== undefined && last[0].isWellFormed()) return from + last.index + last[0].length
  }
  return undefined
}

type Mark = [start: number, end: number]

/** Cuts out the part of a passage that has the most of the query's terms. */
export function snippetOf(passage: string, terms: ReadonlyMap<number, number>): { snippet: string; marks: Mark[] } {
  const found: { term: number; start: number; end: number }[] = []
  visitTerms(
    passage,
    languageOf(passage),
    (term, start, end) => void (terms.has(term) && found.push({ term, start, end })),
  )
  const within = (from: number, to: number) => found.filter(({ start, end }) => start >= from && end <= to)
  const worthOf = (from: number): number =>
    new Set(within(from, from + SNIPPET_CHARS - SNIPPET_LEAD_CHARS).map(({ term }) => term)).size
  const worths = found.map(({ start }) => worthOf(start))
  const first = found[worths.indexOf(Math.max(...worths))]?.start ?? 0
  let from = Math.max(0, Math.min(first - SNIPPET_LEAD_CHARS, passage.length - SNIPPET_CHARS))
  if (from > 0) from += passage.slice(from, first).indexOf(' ') + 1
  let to = Math.min(passage.length, from + SNIPPET_CHARS)
  const lastSpace = passage.lastIndexOf(' ', to)
  if (to < passage.length && lastSpace > Math.max(first, to - SNIPPET_LEAD_CHARS / 2)) to = lastSpace
  const lead = from > 0 ? '…' : ''
  const marks: Mark[] = []
  for (const { start, end } of within(from, to)) {
    const mark: Mark = [start - from + lead.length, end - from + lead.length]
    const last = marks.at(-1)
    if (last !== undefined && mark[0] <= last[1]) last[1] = Math.max(last[1], mark[1])
    else marks.push(mark)
  }
  return { snippet: `${lead}${passage.slice(from, to).toWellFormed()}${to < passage.length ? '…' : ''}`, marks }
}
