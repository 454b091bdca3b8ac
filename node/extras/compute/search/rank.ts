/**
 * Ranks items by BM25 and by the cosine of their best passage. A search counts the terms of the items that its caller may
 * see, and takes all statistics from these alone. Hidden content therefore changes neither a score nor an order.
 */
import type { Slice } from '../../../base/host/idle.ts'
import { RowMatches } from './store/postings.ts'
import { slotsOf, type Columns, type Item, type Segment } from './store/segment.ts'
import { hasVector, type Probe } from './store/vectors.ts'

/** The usual parameters of BM25. */
const [K1, B] = [1.2, 0.75]
/** A word in a name counts like two in a text of average length. */
const LABEL_WEIGHT = 2
/** An event mentions a name, so it ranks below the thing that has the name. */
const EVENT_WEIGHT = 0.5
/** Every passage has some cosine. One below this value is no match. */
const MIN_COSINE = 0.2
const MIN_COSINE_RANGE = 0.2
const CANDIDATES = 1000
/** Marks in the list of matches. All other bytes are the numbers of terms. */
const [END_OF_ROW, HIDDEN] = [255, 254]

/** How much of an item the caller may see. The name and the time of a pin need a right of their own. */
export type Visibility = 'none' | 'label' | 'text' | 'undated' | 'all'

export interface Part {
  segment: Segment
  columns: Columns
  sightOf(item: Item): Visibility
}

export interface Query {
  /** The weight of each term. Without terms, the newest items are listed. */
  terms: ReadonlyMap<number, number>
  meaning?: { model: string; probe: Probe } | undefined
  /** The number of items that are needed. */
  depth: number
}

export interface Ranked<P extends Part> {
  part: P
  item: Item
  /** The best passage, from 1, or 0 if the item has none to show. */
  row: number
  score: number
  matched: ('name' | 'text' | 'meaning')[]
}

/** Keeps the best of many candidates. */
class BestCandidates<T extends { score: number; item: Item }> {
  readonly #size: number
  #kept: T[] = []
  /** A candidate with a lower score is not worth creating. */
  least = -Infinity

  constructor(size: number) {
    this.#size = size
  }

  add(candidate: T): void {
    if (this.#kept.push(candidate) < 2 * this.#size) return
    this.#dropWorst()
    // Only equal scores can have kept so many.
    if (this.#kept.length > 1.5 * this.#size) this.best()
  }

  best(): T[] {
    this.#dropWorst()
    this.#kept.sort(byRank).splice(this.#size)
    return this.#kept
  }

  /** Sorting the scores alone is several times as fast as sorting the candidates. */
  #dropWorst(): void {
    if (this.#kept.length <= this.#size) return
    const least = (this.least = new Float64Array(this.#kept.map(({ score }) => score)).sort().at(-this.#size)!)
    this.#kept = this.#kept.filter(({ score }) => score >= least)
  }
}

const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b))

/** The order of equal scores must not depend on the order of the segments, which hidden content influences. */
function byRank({ score, item }: { score: number; item: Item }, other: { score: number; item: Item }): number {
  if (score !== other.score) return other.score - score
  const newer = item.kind === 'event' && other.item.kind === 'event' ? other.item.time - item.time : 0
  return newer || compare(item.path, other.item.path) || compare(item.group, other.item.group)
}

/** One search. It scans each part, and then scores the matches that it has noted. */
export class Ranking<P extends Part> {
  /** The items that the caller may see, and those of them whose text is not indexed. */
  readonly counts = { searched: 0, skipped: 0 }
  /** The parts in which a visible item lacks a vector. */
  readonly unembedded = new Set<P>()
  readonly #query: Query
  readonly #terms: Int32Array
  /** The matches in the segment that is being scanned. */
  readonly #rows = new RowMatches()
  /** For each term, how many items have it, and the last of these. */
  readonly #frequencies: Int32Array
  readonly #lastItems: Int32Array
  readonly #near: BestCandidates<Ranked<P> & { at: number }>
  readonly #newest: BestCandidates<Ranked<P>>
  readonly #scanned: { part: P; matches: Uint8Array }[] = []
  /** For the item that is being scored: the count of each term, its last row, and the terms that the item has. */
  readonly #tally: { counts: Float64Array; lastRows: Int32Array; found: Uint8Array }
  #scratch = new Uint8Array(0)
  #estimates = new Int32Array(0)
  #texts = 0
  #textTerms = 0

  constructor(query: Query) {
    this.#query = query
    this.#terms = Int32Array.from(query.terms.keys())
    this.#frequencies = new Int32Array(query.terms.size)
    this.#lastItems = new Int32Array(query.terms.size)
    const { size } = query.terms
    this.#tally = { counts: new Float64Array(size), lastRows: new Int32Array(size), found: new Uint8Array(size) }
    this.#near = new BestCandidates(Math.max(CANDIDATES, query.depth))
    this.#newest = new BestCandidates(query.depth)
  }

  /** The terms that some visible item of the scanned parts has. */
  get found(): number[] {
    return [...this.#terms].filter((_, number) => this.#frequencies[number]! > 0)
  }

  scan(part: P): void {
    const { segment, columns } = part
    const { rows } = segment.layout
    columns.postings.match(this.#terms, this.#rows)
    const most = this.#rows.bounds[rows]! + rows
    if (this.#scratch.length < most) this.#scratch = new Uint8Array(2 * most)
    const hasEstimates = this.#estimate(part)
    let [row, slot, length] = [0, 0, 0]
    for (const item of segment.items) {
      const sight = segment.dead.size > 0 && segment.dead.has(item) ? 'none' : part.sightOf(item)
      if (sight === 'none') this.#scratch[length++] = HIDDEN
      else {
        this.counts.searched += 1
        if (item.skipped !== null && sight !== 'label') this.counts.skipped += 1
        if (this.#terms.length === 0) this.#list(part, item, sight)
        else length = this.#scanTerms(columns, row, item.passages, sight, length)
        const isCompared = this.#query.meaning !== undefined && sight !== (item.passages > 0 ? 'label' : 'text')
        if (isCompared && !(hasEstimates && this.#scanVectors(part, item, slot))) this.unembedded.add(part)
      }
      row += 1 + item.passages
      slot += slotsOf(item)
    }
    this.#scanned.push({ part, matches: this.#scratch.slice(0, length) })
  }

  async result(slice: Slice): Promise<Ranked<P>[]> {
    if (this.#terms.length === 0) return this.#newest.best().map((ranked) => ({ ...ranked, score: 0 }))
    const { searched } = this.counts
    const weights = Float64Array.from(this.#query.terms.values(), (weight, number) => {
      const frequency = this.#frequencies[number]!
      return weight * Math.log(1 + (searched - frequency + 0.5) / (frequency + 0.5))
    })
    const top = new BestCandidates<Ranked<P>>(Math.max(CANDIDATES, this.#query.depth))
    for (const { part, matches } of this.#scanned) {
      this.#score(part, matches, weights, top)
      await slice()
    }
    return this.#fused(top.best())
  }

  #list(part: P, item: Item, sight: Visibility): void {
    const score = sight === 'all' || sight === 'label' ? item.time : 0
    if (score >= this.#newest.least)
      this.#newest.add({ part, item, row: Math.min(1, item.passages), score, matched: [] })
  }

  #scanTerms({ termBounds }: Columns, first: number, passages: number, sight: Visibility, from: number): number {
    const { bounds, numbers } = this.#rows
    const matches = this.#scratch
    const serial = this.counts.searched
    let length = from
    for (let row = first; row <= first + passages; row++) {
      const end = sight === (row === first ? 'text' : 'label') ? 0 : bounds[row + 1]!
      for (let at = bounds[row]!; at < end; at++) {
        const number = numbers[at]!
        matches[length++] = number
        if (this.#lastItems[number] !== serial) this.#frequencies[number]! += 1
        this.#lastItems[number] = serial
      }
      matches[length++] = END_OF_ROW
    }
    if (passages === 0 || sight === 'label') return length
    this.#texts += 1
    this.#textTerms += termBounds[first + passages + 1]! - termBounds[first + 1]!
    return length
  }

  /** @returns false if the part has no vectors that can be compared with the query's */
  #estimate({ segment: { layout, slots }, columns }: P): boolean {
    const { meaning } = this.#query
    if (layout.model !== meaning?.model || layout.stride !== meaning.probe.stride) return false
    if (this.#estimates.length < slots) this.#estimates = new Int32Array(2 * slots)
    meaning.probe.estimate(columns.vectors, this.#estimates)
    return true
  }

  /** @returns false if the item lacks a vector */
  #scanVectors(part: P, item: Item, first: number): boolean {
    const { stride } = part.segment.layout
    for (let slot = 0; slot < slotsOf(item); slot++) {
      const at = stride * (first + slot)
      if (!hasVector(part.columns.vectors, at)) return false
      const score = this.#estimates[first + slot]!
      if (score >= this.#near.least)
        this.#near.add({ part, item, row: Math.min(slot + 1, item.passages), score, matched: ['meaning'], at })
    }
    return true
  }

  #score(part: P, matches: Uint8Array, weights: Float64Array, top: BestCandidates<Ranked<P>>): void {
    const { termBounds } = part.columns
    const averageTerms = this.#textTerms / this.#texts || 1
    const { counts, lastRows, found } = this.#tally
    lastRows.fill(-1)
    let at = 0
    let next = 0
    for (const item of part.segment.items) {
      const first = next
      next += 1 + item.passages
      if (matches[at] === HIDDEN && ++at > 0) continue
      const textWeight = 1 / (1 - B + (B * (termBounds[next]! - termBounds[first + 1]!)) / averageTerms)
      const isNamed = matches[at] !== END_OF_ROW
      let distinct = 0
      let bestRow = Math.min(1, item.passages)
      let bestWorth = 0
      for (let row = first; row < next; row++, at++) {
        let worth = 0
        for (; matches[at] !== END_OF_ROW; at++) {
          const number = matches[at]!
          if (counts[number] === 0) found[distinct++] = number
          counts[number]! += row === first ? LABEL_WEIGHT : textWeight
          if (lastRows[number] !== row) worth += weights[number]!
          lastRows[number] = row
        }
        if (row === first || worth <= bestWorth) continue
        bestRow = row - first
        bestWorth = worth
      }
      let score = 0
      for (let i = 0; i < distinct; i++) {
        const count = counts[found[i]!]!
        score += (weights[found[i]!]! * count * (K1 + 1)) / (count + K1)
        counts[found[i]!] = 0
      }
      if (item.kind === 'event') score *= EVENT_WEIGHT
      if (distinct === 0 || score < top.least) continue
      const matched: Ranked<P>['matched'] = bestWorth === 0 ? ['name'] : isNamed ? ['name', 'text'] : ['text']
      top.add({ part, item, row: bestRow, score, matched })
    }
  }

  /** Words and meaning count half each, relative to their best match. An item without vectors has only its words. */
  #fused(byWords: Ranked<P>[]): Ranked<P>[] {
    const bestWords = byWords[0]?.score ?? 1
    const fused = new Map(byWords.map((ranked) => [ranked.item, { ...ranked, score: ranked.score / bestWords }]))
    const { meaning } = this.#query
    if (meaning === undefined) return [...fused.values()]
    const near = this.#near.best()
    for (const ranked of near) ranked.score = meaning.probe.cosine(ranked.part.columns.vectors, ranked.at)
    near.sort(byRank)
    const floor = Math.max(MIN_COSINE, near.length < CANDIDATES ? 0 : near.at(-1)!.score)
    const range = Math.max(MIN_COSINE_RANGE, (near[0]?.score ?? 0) - floor)
    const closest = new Map(near.toReversed().map((ranked) => [ranked.item, ranked]))
    for (const ranked of fused.values())
      if (closest.has(ranked.item) || ranked.item.kind === 'event' || !this.#lacksVectors(ranked)) ranked.score /= 2
    for (const { part, item, row, score: cosine } of closest.values()) {
      if (cosine <= floor) continue
      const ranked = fused.get(item) ?? { part, item, row, score: 0, matched: [] }
      if (!ranked.matched.includes('text')) ranked.row = row
      ranked.score += (cosine - floor) / range / 2
      ranked.matched.push('meaning')
      fused.set(item, ranked)
    }
    return [...fused.values()].sort(byRank)
  }

  #lacksVectors({ part, item }: Ranked<P>): boolean {
    if (!this.unembedded.has(part)) return false
    const { items, layout } = part.segment
    let slot = slotsOf(item) - 1
    for (let at = 0; items[at] !== item; at++) slot += slotsOf(items[at]!)
    return layout.model !== this.#query.meaning?.model || !hasVector(part.columns.vectors, layout.stride * slot)
  }
}
