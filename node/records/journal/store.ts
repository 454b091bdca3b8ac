import {
  bundleOf,
  entriesOf,
  hashesOf,
  leafHash,
  TILE_WIDTH,
  TileTree,
  TreeTail,
  type FullTile,
} from '../../../consensus/tlog/index.ts'
import { ASK_RECOVER, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import { entryCodec, type Entry } from './entries.ts'
import { keyOf, numberOf } from './rows.ts'
import { joined, summaryOf, withoutValue, type Summary } from './summary.ts'
import { Sums } from './sums.ts'

const [ENTRY, BUNDLE, TILE, PARTIAL] = ['e', 'b', 't', 'p'] as const
/** Levels of tiles that a tree of 2⁴⁸ entries has. */
const LEVELS = 6
/** Marks a bundle whose entries were pruned. */
const DROPPED = new Uint8Array()
const DROPPED_AT_ONCE = 4096
/** A peer may sign any time, but a date can show none after this. */
export const LAST_DATE_MS = 8.64e15

/** An entry that is ready for the store. The expensive work is done before the entry is written in a batch. */
export interface Ready {
  /** Undefined if the entry's node has pruned it. */
  readonly bytes: Uint8Array | undefined
  readonly leaf: Uint8Array
  readonly summary: Summary
}

export function ready(entry: Entry): Ready {
  const bytes = entryCodec.encode(entry)
  return { bytes, leaf: leafHash(bytes), summary: summaryOf(entry) }
}

/**
 * Prepares another node's entry without re-encoding it, because the tree hashes these exact bytes.
 *
 * @param before - the previous entry's time, used if this entry is from a later release and cannot be read
 */
export function readyAsIs(bytes: Uint8Array, before: number): Ready {
  return { bytes, leaf: leafHash(bytes), summary: summaryOfBytes(bytes, before) }
}

/** Prepares an entry of a pruned bundle from its hash. @param before - the previous entry's time */
export function readyPruned(leaf: Uint8Array, before: number): Ready {
  return { bytes: undefined, leaf, summary: withoutValue(before) }
}

/**
 * @param entries - the entries of one bundle, in time order
 * @returns how many of them are before `time`
 */
export function countBefore(entries: readonly Uint8Array[], time: number): number {
  let [from, to] = [0, entries.length]
  while (from < to) {
    const middle = Math.floor((from + to) / 2)
    if (summaryOfBytes(entries[middle]!, 0).from < time) from = middle + 1
    else to = middle
  }
  return from
}

/**
 * The entries of a journal and its tree, on the disk. Full bundles and tiles are stored in the format of tlog-tiles and
 * never change; the entries after the last full bundle are stored one by one. One synced batch holds all that an append
 * changes.
 */
export class JournalStore {
  readonly #rows: Sublevel
  readonly #sums: Sums
  #tail = new TreeTail()
  /** The entries after the last full bundle. */
  #recent: readonly Ready[] = []
  #lastTime = 0
  /** The first bundle whose entries are kept. */
  #kept = 0
  /** Whether the disk may lack bundles that `first` still counts. */
  isPruning = false
  readonly tree = new TileTree((level, index) => this.#hashes(level, index))

  private constructor(rows: Sublevel, sums: Sums) {
    this.#rows = rows
    this.#sums = sums
  }

  /** @throws {CodedError} E_JOURNAL_DAMAGED */
  static async open(rows: Sublevel): Promise<JournalStore> {
    const store = new JournalStore(rows, await Sums.open(rows))
    await store.#open()
    return store
  }

  get size(): number {
    return this.#tail.size
  }

  /** The time of the last entry in Unix ms, or 0 if the journal is empty. */
  get lastTime(): number {
    return this.#lastTime
  }

  /** The index of the first retained entry. */
  get first(): number {
    return this.#kept * TILE_WIDTH
  }

  /** Returns the time of the first retained entry in Unix ms, or 0 if there is none. */
  async firstTime(): Promise<number> {
    const summary = this.#kept < this.#fullBundles ? await this.#summary(this.#kept) : this.#recent[0]?.summary
    return summary?.from ?? 0
  }

  /** Returns times that enclose these entries, without reading a bundle. */
  async timesAround(from: number, to: number): Promise<[number, number]> {
    const find = async (index: number): Promise<Summary> =>
      this.#recent[index - this.#fullBundles * TILE_WIDTH]?.summary ?? this.#summary(Math.floor(index / TILE_WIDTH))
    return [Math.min((await find(from)).from, LAST_DATE_MS), Math.min((await find(to - 1)).to, LAST_DATE_MS)]
  }

  root(): Uint8Array {
    return this.#tail.root()
  }

  /** A copy, to see what the tree would be with more entries. */
  tail(): TreeTail {
    return this.#tail.copy()
  }

  /** The entries are durable when this resolves. Calls must not overlap, and a failure stops the node. */
  async append(added: readonly Ready[]): Promise<void> {
    const tail = this.#tail.copy()
    const full = tail.append(added.map(({ leaf }) => leaf))
    const { writes, recent } = this.#bundles(added)
    writes.push(...full.map(tileWrite))
    if (full.length > 0) {
      for (let level = 1; level <= LEVELS; level++)
        writes.push({ type: 'put', key: keyOf(PARTIAL, level), value: Buffer.concat(tail.partial(level)) })
    }
    await this.#rows.batch(writes)
    this.#tail = tail
    this.#recent = recent
    this.#lastTime = added.at(-1)?.summary.to ?? this.#lastTime
  }

  /**
   * Drops the entries before a time, in whole bundles. Their hashes and summaries stay, so proofs of other entries
   * remain valid.
   */
  async prune(before: number): Promise<void> {
    await this.pruneTo(await this.indexAt(before))
  }

  /** Like `prune`, for the entries before an index. */
  async pruneTo(index: number): Promise<void> {
    // The last entry stays in any case.
    const end = Math.floor(Math.min(index, this.size - 1) / TILE_WIDTH)
    while (this.#kept < end) {
      const [from, length] = [this.#kept, Math.min(end - this.#kept, DROPPED_AT_ONCE)]
      this.isPruning = true
      try {
        await this.#rows.batch(
          Array.from({ length }, (_, at): Write => ({ type: 'put', key: keyOf(BUNDLE, from + at), value: DROPPED })),
        )
        this.#kept = Math.max(this.#kept, from + length)
      } finally {
        this.isPruning = false
      }
    }
  }

  /**
   * Drops the hashes of the pruned entries too. Later entries can still be checked and proved, but no other node can
   * begin to follow this journal from here.
   */
  async dropHashes(): Promise<void> {
    const writes: Write[] = []
    for await (const key of this.#rows.keys({ gte: keyOf(TILE, 0), lt: keyOf(TILE, this.#kept) }))
      if (writes.push({ type: 'del', key }) === DROPPED_AT_ONCE) await this.#rows.batch(writes.splice(0))
    if (writes.length > 0) await this.#rows.batch(writes)
  }

  /** Returns up to 256 encoded entries from an index on, or none if they were pruned. */
  async read(from: number): Promise<readonly Uint8Array[]> {
    const index = Math.floor(from / TILE_WIDTH)
    const entries = await this.bundle(index)
    return entries.slice(from - index * TILE_WIDTH)
  }

  /** The encoded entries of a bundle: 256, or those that the last one has; none where they were dropped. */
  async bundle(index: number): Promise<readonly Uint8Array[]> {
    if (index >= this.#fullBundles) return index === this.#fullBundles ? this.#recent.map(({ bytes }) => bytes!) : []
    const bytes = await this.#rows.get(keyOf(BUNDLE, index))
    return (bytes && entriesOf(bytes)) ?? raise(`the entries from ${index * TILE_WIDTH} on are not there`)
  }

  /** Like `bundle`, but always from the disk. A bundle that cannot be read has no entries. */
  async readBack(index: number): Promise<readonly Uint8Array[]> {
    const single: Uint8Array[] = []
    if (index === this.#fullBundles)
      for await (const [, bytes] of this.#rows.entries({ gte: keyOf(ENTRY, 0), lt: keyOf(ENTRY, TILE_WIDTH) }))
        single.push(bytes)
    // An append may have completed the bundle meanwhile.
    const whole = await this.#rows.get(keyOf(BUNDLE, index))
    return whole === undefined ? single : (entriesOf(whole) ?? [])
  }

  /** Returns at least those hashes of a tile that the tree contains. */
  async tile(level: number, index: number): Promise<readonly Uint8Array[]> {
    return this.#hashes(level, index)
  }

  /** @returns the index of the first entry that is not before `time`; the size if there is none */
  async indexAt(time: number): Promise<number> {
    let [low, high] = [0, this.#fullBundles]
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      if ((await this.#summary(middle)).to < time) low = middle + 1
      else high = middle
    }
    return low * TILE_WIDTH + countBefore(await this.bundle(low), time)
  }

  /**
   * Yields summaries of the bundles that have entries in the range, oldest first. The last bundle may be partial.
   *
   * @param least - the minimum number of summaries, if there are that many bundles
   */
  async *summaries(from: number, to: number, least: number): AsyncGenerator<Summary> {
    const [first, end] = [await this.indexAt(from), await this.indexAt(to + 1)]
    const last = Math.min(Math.ceil(end / TILE_WIDTH), this.#fullBundles)
    yield* this.#sums.between(Math.floor(first / TILE_WIDTH), last, least)
    const recent = this.#recent.map(({ summary }) => summary).filter((one) => one.from >= from && one.to <= to)
    if (recent.length > 0) yield joined(recent)
  }

  get #fullBundles(): number {
    return Math.floor(this.size / TILE_WIDTH)
  }

  /** Computes the writes that add these entries to the last bundle and to new bundles. */
  #bundles(added: readonly Ready[]): { writes: Write[]; recent: readonly Ready[] } {
    const writes: Write[] = []
    let index = this.#fullBundles
    let recent = [...this.#recent, ...added]
    for (; recent.length >= TILE_WIDTH; index++) {
      const entries = recent.slice(0, TILE_WIDTH)
      recent = recent.slice(TILE_WIDTH)
      const kept = entries.flatMap(({ bytes }) => bytes ?? [])
      const value = kept.length === entries.length ? bundleOf(kept) : DROPPED
      writes.push({ type: 'put', key: keyOf(BUNDLE, index), value })
      writes.push(...this.#sums.add(joined(entries.map(({ summary }) => summary))))
    }
    const isFull = index > this.#fullBundles
    if (isFull) for (const at of this.#recent.keys()) writes.push({ type: 'del', key: keyOf(ENTRY, at) })
    const alone = isFull ? recent : added
    const first = recent.length - alone.length
    // The key is the position in the bundle, so keys are reused and few rows are ever deleted.
    for (const [at, { bytes }] of alone.entries())
      writes.push({ type: 'put', key: keyOf(ENTRY, first + at), value: bytes! })
    return { writes, recent }
  }

  async #open(): Promise<void> {
    const recent: Ready[] = []
    for await (const [key, bytes] of this.#rows.entries({ gte: keyOf(ENTRY, 0), lt: keyOf(ENTRY, TILE_WIDTH) })) {
      if (numberOf(key) !== recent.length) throw damaged('an entry is missing')
      recent.push(readyAsIs(bytes, recent.at(-1)?.summary.to ?? 0))
    }
    this.#recent = recent
    const last = this.#sums.count
    const size = last * TILE_WIDTH + recent.length
    const partial = [recent.map(({ leaf }) => leaf)]
    for (let level = 1; level <= LEVELS; level++) {
      const bytes = await this.#rows.get(keyOf(PARTIAL, level))
      partial.push(hashesOf(bytes ?? new Uint8Array()) ?? raise(`the tree is not whole at level ${level}`))
    }
    const isWhole = partial.every(
      (hashes, level) => hashes.length === Math.floor(size / TILE_WIDTH ** level) % TILE_WIDTH,
    )
    if (!isWhole) throw damaged(`the tree is not that of ${size} entries`)
    this.#tail = new TreeTail(size, partial)
    this.#kept = await this.#firstKept()
    this.#lastTime = recent.at(-1)?.summary.to ?? (last === 0 ? 0 : (await this.#summary(last - 1)).to)
  }

  async #firstKept(): Promise<number> {
    for await (const [key, value] of this.#rows.entries({ gte: keyOf(BUNDLE, 0), lt: keyOf(BUNDLE, 2 ** 47) }))
      if (value.byteLength > 0) return numberOf(key)
    return this.#fullBundles
  }

  async #summary(index: number): Promise<Summary> {
    return (await this.#sums.at(index)) ?? raise(`there is no summary of bundle ${index}`)
  }

  async #hashes(level: number, index: number): Promise<readonly Uint8Array[]> {
    if (index === Math.floor(this.size / TILE_WIDTH ** (level + 1))) return this.#tail.partial(level)
    const bytes = await this.#rows.get(keyOf(TILE, index, level))
    if (bytes === undefined && level === 0 && index < this.#kept)
      throw new CodedError('E_JOURNAL_EMPTY', `the hashes of the entries before ${this.first} are not kept any more`, {
        hint: 'ask the node that wrote the journal; journal.max_bytes limits what this node keeps',
      })
    return (bytes && hashesOf(bytes)) ?? raise(`tile ${index} of level ${level} is not there`)
  }
}

/** Entries, or the hashes of those that are not kept any more. */
export async function readOrHashes(store: JournalStore, from: number, count: number) {
  const entries = (await store.read(from)).slice(0, count)
  if (entries.length > 0 || from >= store.size) return { entries: [...entries] }
  const index = Math.floor(from / TILE_WIDTH)
  const hashes = (await store.tile(0, index)).slice(from - index * TILE_WIDTH).slice(0, count)
  return { entries: [], hashes: [...hashes] }
}

function tileWrite({ level, index, hashes }: FullTile): Write {
  return { type: 'put', key: keyOf(TILE, index, level), value: Buffer.concat(hashes) }
}

/** @param before - the previous entry's time, used if this entry is from a later release and cannot be read */
export function summaryOfBytes(entry: Uint8Array, before: number): Summary {
  try {
    return summaryOf(entryCodec.decode(entry))
  } catch {
    return withoutValue(before)
  }
}

function raise(what: string): never {
  throw damaged(what)
}

function damaged(what: string): CodedError {
  return new CodedError('E_JOURNAL_DAMAGED', `the journal on this disk is damaged: ${what}`, {
    hint: suggest`nothing was changed; run ${ASK_RECOVER}`,
  })
}
