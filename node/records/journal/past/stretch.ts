import { nodeHash, splitOf } from '../../../../consensus/tlog/hashes.ts'
import { formatProof, leafHash, parseCheckpoint, TILE_WIDTH, wordOf } from '../../../../consensus/tlog/index.ts'
import type { StretchData, StretchLabel } from '../../../../protocols/journal/stretches.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOfOrigin } from '../origin.ts'
import type { ReadableJournal } from '../remote.ts'
import { LAST_DATE_MS, summaryOfBytes } from '../store.ts'
import { joined, type Summary } from '../summary.ts'

type Shape = Omit<StretchData, 'hashes'>
interface Cuttable extends Pick<ReadableJournal, 'read'> {
  tree: { range(from: number, to: number): Promise<Uint8Array> | Uint8Array }
}

/** Lists, from left to right, the largest subtrees beside a stretch, and the leaves of its pruned entries. */
function* listGaps(shape: Shape, from: number, to: number): Generator<[number, number]> {
  if (to <= shape.from || from >= shape.to) yield [from, to]
  else if (to - from > 1) {
    yield* listGaps(shape, from, from + splitOf(to - from))
    yield* listGaps(shape, from + splitOf(to - from), to)
  } else if (shape.entries[from - shape.from]!.length === 0) yield [from, to]
}

export const refuseStretch = (why: string): CodedError =>
  new CodedError('E_JOURNAL_TAMPERED', `a stretch of a journal ${why}`, { hint: 'do not rely on this copy' })

/**
 * Consecutive entries of a journal, with the hashes that lead from them to a signed checkpoint. A pruned entry is empty.
 * The checkpoint is empty if the node's key was lost before it had signed these entries.
 */
export class Stretch implements ReadableJournal {
  readonly data: StretchData
  readonly tree = { range: (from: number, to: number): Uint8Array => this.#hash(from, to) }
  readonly #hashes = new Map<string, Uint8Array>()
  readonly #values: Summary[] = []

  /** @throws {CodedError} E_JOURNAL_TAMPERED unless the entries are those that the checkpoint signs */
  constructor(data: StretchData) {
    const { origin, from, to, entries, hashes, checkpoint } = (this.data = data)
    const [head, key] = [parseCheckpoint(checkpoint), keyOfOrigin(origin, 'plain')]
    const size = head?.size ?? to
    if (key === undefined || to <= from || to > size || entries.length !== to - from)
      throw refuseStretch('is malformed')
    const gaps = [...listGaps(data, 0, size)]
    if (gaps.length !== hashes.length) throw refuseStretch('is malformed')
    for (const [at, gap] of gaps.entries()) this.#hashes.set(gap.join(), hashes[at]!)
    const isSigned =
      head?.origin === origin && wordOf(head.note, key) && !Buffer.compare(this.#hash(0, size), head.root)
    if (checkpoint !== '' && !isSigned) throw refuseStretch('does not match the signature of its node')
    const start = summaryOfBytes(entries.find(({ length }) => length > 0) ?? entries[0]!, 0).from
    for (const entry of entries) this.#values.push(summaryOfBytes(entry, this.#values.at(-1)?.to ?? start))
  }

  static async cut(source: Cuttable, { origin, name, from, to, checkpoint }: Omit<Shape, 'entries'>): Promise<Stretch> {
    const shape: Shape = { origin, name, from, to, checkpoint, entries: [] }
    for (let at = from; at < to; at = from + shape.entries.length) {
      const [read, length] = [await source.read(at), Math.min(to - at, TILE_WIDTH - (at % TILE_WIDTH))]
      shape.entries.push(...Array.from({ length }, (_, next) => read[next] ?? new Uint8Array()))
    }
    const hashes: Uint8Array[] = []
    for (const gap of listGaps(shape, 0, parseCheckpoint(checkpoint)?.size ?? to))
      hashes.push(await source.tree.range(...gap))
    return new Stretch({ ...shape, hashes })
  }

  get first(): number {
    return this.data.from
  }

  get size(): number {
    return this.data.to
  }

  get sum(): Summary {
    return joined(this.#values)
  }

  get label(): StretchLabel {
    const [{ origin, name, from, to }, { sum }] = [this.data, this]
    const times = [sum.from, sum.to].map((time) => Math.min(time, LAST_DATE_MS)) as [number, number]
    return { origin, name, from, to, times, root: this.#hash(0, to) }
  }

  async firstTime(): Promise<number> {
    return this.#values[0]!.from
  }

  async indexAt(time: number): Promise<number> {
    return this.first + this.#values.filter(({ from }) => from < time).length
  }

  async read(from: number): Promise<readonly Uint8Array[]> {
    const entries = this.data.entries.slice(from - this.first).slice(0, TILE_WIDTH - (from % TILE_WIDTH))
    return entries[0]?.length === 0 ? [] : entries
  }

  /** The places before the stretch are empty. */
  async bundle(index: number): Promise<readonly Uint8Array[]> {
    const length = Math.max(0, this.first - index * TILE_WIDTH)
    return [...Array.from({ length }, () => new Uint8Array()), ...(await this.read(index * TILE_WIDTH + length))]
  }

  async *summaries(from: number, to: number): AsyncGenerator<Summary> {
    yield* this.#values.filter((value) => value.from >= from && value.to <= to)
  }

  /** @returns the text of an inclusion proof, or undefined if the stretch is not signed */
  prove(index: number): string | undefined {
    const checkpoint = parseCheckpoint(this.data.checkpoint)
    if (checkpoint === undefined) return undefined
    const proof: Uint8Array[] = []
    for (let [from, to] = [0, checkpoint.size]; to - from > 1;) {
      const middle = from + splitOf(to - from)
      proof.unshift(index < middle ? this.#hash(middle, to) : this.#hash(from, middle))
      ;[from, to] = index < middle ? [from, middle] : [middle, to]
    }
    return formatProof({ extra: this.data.entries[index - this.first], index, proof, checkpoint })
  }

  #hash(from: number, to: number): Uint8Array {
    const [key, middle] = [`${from},${to}`, from + splitOf(to - from)]
    const hash =
      this.#hashes.get(key) ??
      (to - from === 1
        ? leafHash(this.data.entries[from - this.first]!)
        : nodeHash(this.#hash(from, middle), this.#hash(middle, to)))
    if (to - from >= TILE_WIDTH) this.#hashes.set(key, hash)
    return hash
  }
}
