import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readEntry, type Entry } from './entries.ts'
import { originOfSource, type HeldJournals } from './held.ts'
import { parseOrigin } from './origin.ts'
import { entriesBefore } from './reader.ts'
import type { FixedDocument, OrderDocument } from './schemas.ts'
import type { JournalStore } from './store.ts'
import type { Source } from './tiles.ts'

/** The most entries that one query reads. */
const MAX_READ = 2_097_152
/** The entries read from one journal before the search turns to the next. The proof is usually close by. */
const READ_AT_ONCE = 4_096
/** A mesh's clocks differ by less than this, so no entry can have been seen this long before it was written. */
const MAX_SKEW_MS = 3_600_000

/** `NODE#INDEX`, or an index in the journal of this node. */
export const PLACE = /^(?:(.{1,128})#)?(0|[1-9]\d{0,15})$/

interface Place {
  readonly peerId: string
  readonly origin: string
  readonly store: JournalStore
  readonly index: number
  /** The entry's time, in Unix ms. */
  readonly time: number
}

/** One journal recorded the head of another, so all entries under that head existed earlier. */
type Step = Omit<OrderDocument['steps'][number], 'name' | 'seenName'>

/** A range of a journal's entries that these steps prove to precede the later of the two compared entries. */
interface ProvenRange {
  readonly peerId: string
  readonly store: JournalStore
  readonly begin: number
  readonly end: number
  readonly steps: readonly Step[]
}

/** Finds the first epoch, up to the height `until`, that fixes a journal entry. */
export type EpochOf = (journal: Pick<Place, 'store' | 'origin'>, index: number, until: number) => Promise<FixedDocument>

/**
 * Decides which of two entries came first. It uses the heads that journals recorded of each other, and otherwise the
 * epochs that fix the entries.
 *
 * @throws {CodedError} E_JOURNAL_EMPTY, E_JOURNAL_NO_COPY, E_JOURNAL_LONG if the read limit is reached without a
 * decision
 */
export async function orderOf(
  { held, epochOf }: { held: HeldJournals; epochOf: EpochOf },
  [a, b]: readonly [string, string],
  signal: AbortSignal,
): Promise<OrderDocument> {
  const [one, other] = [await placeOf(held, a), await placeOf(held, b)]
  const names = await held.names()
  const nameOf = (peerId: string): string => names.get(peerId) ?? peerId
  const [first, second] = [`${nameOf(one.peerId)}#${one.index}`, `${nameOf(other.peerId)}#${other.index}`]
  const answer = { first, second, steps: [], epoch: null }
  if (one.origin === other.origin) {
    const order = one.index === other.index ? 'same' : one.index < other.index ? 'before' : 'after'
    return { ...answer, order }
  }
  const search = new Search(held, signal)
  const pairs = [['before', one, other] as const, ['after', other, one] as const]
  for (const [order, earlier, later] of pairs) {
    const steps = await search.steps(earlier, later)
    const named = steps?.map((step) => ({ ...step, name: nameOf(step.peerId), seenName: nameOf(step.seenPeerId) }))
    if (named !== undefined) return { ...answer, order, steps: named }
  }
  for (const [order, earlier, later] of pairs) {
    const epoch = await epochBetween(epochOf, earlier, later)
    if (epoch !== undefined) return { ...answer, order, epoch }
  }
  search.requireWhole()
  return { ...answer, order: 'concurrent' }
}

/** @returns an epoch that fixes `earlier` and that the node of `later` already had when it wrote `later` */
async function epochBetween(
  epochOf: EpochOf,
  earlier: Place,
  later: Place,
): Promise<NonNullable<OrderDocument['epoch']> | undefined> {
  for await (const [index, entry] of entriesBefore(later.store, later.index + 1, { kind: 'phase' })) {
    if (entry.kind !== 'phase' || entry.height === 0) return undefined
    const { height, size } = await epochOf(earlier, earlier.index, entry.height)
    if (height === null || size === null) return undefined
    return { height, size, index, time: new Date(entry.t).toISOString() }
  }
  return undefined
}

async function placeOf(held: HeldJournals, text: string): Promise<Place> {
  const [, peer, digits] = PLACE.exec(text)!
  const index = Number(digits)
  const peerId = await held.peerIdOf(peer)
  const source = await held.of(peerId)
  const { store } = source
  const [bytes] = index < store.size ? await store.read(index) : []
  if (bytes === undefined)
    throw new CodedError(
      'E_JOURNAL_EMPTY',
      `there is no entry ${index}: this node has ${store.size} entries of that journal`,
      {
        hint: `${kairos('journal ls --peer NODE')} lists them; a copy gets new entries after a few seconds`,
      },
    )
  return { peerId, origin: await originOfSource(source), store, index, time: readEntry(bytes).t }
}

class Search {
  readonly #held: HeldJournals
  readonly #signal: AbortSignal
  readonly #sources = new Map<string, Promise<Source | undefined>>()
  #left = MAX_READ

  constructor(held: HeldJournals, signal: AbortSignal) {
    this.#held = held
    this.#signal = signal
  }

  /** @returns the heads that prove that `first` preceded `last`, oldest first; undefined if there is no proof */
  async steps(first: Place, last: Place): Promise<Step[] | undefined> {
    const since = first.time - MAX_SKEW_MS
    /** For each journal, the number of entries that are known to be older than `last`. */
    const reached = new Map([[last.origin, last.index + 1]])
    const { peerId, store } = last
    const queue: ProvenRange[] = [{ peerId, store, begin: await store.indexAt(since), end: last.index + 1, steps: [] }]
    for (let known = queue.shift(); known !== undefined && this.#left > 0; known = queue.shift()) {
      const begin = Math.max(known.begin, known.end - READ_AT_ONCE)
      for await (const [index, { origin, size, root, t }] of this.#seenIn({ ...known, begin })) {
        const before = reached.get(origin) ?? 0
        const isFirst = origin === first.origin
        if (size <= (isFirst ? first.index : before)) continue
        const source = await this.#called(origin)
        if (source === undefined || !(await isHead(source.store, size, root))) continue
        const seenPeerId = parseOrigin(origin)!.peerId
        const step = { peerId: known.peerId, index, time: new Date(t).toISOString(), seenPeerId, size }
        const steps = [step, ...known.steps]
        if (isFirst) return steps
        reached.set(origin, size)
        const from = Math.max(before, await source.store.indexAt(since))
        queue.push({ peerId: seenPeerId, store: source.store, begin: from, end: size, steps })
      }
      if (begin > known.begin) queue.push({ ...known, end: begin })
    }
    return undefined
  }

  /** @throws {CodedError} E_JOURNAL_LONG if the search stopped at its read limit */
  requireWhole(): void {
    if (this.#left > 0) return
    throw new CodedError('E_JOURNAL_LONG', `the order is still unknown after reading ${MAX_READ} entries`, {
      hint: 'compare entries that are closer in time',
    })
  }

  #called(origin: string): Promise<Source | undefined> {
    const source = this.#sources.get(origin) ?? this.#held.called(origin)
    this.#sources.set(origin, source)
    return source
  }

  /** Yields the newest entry first. */
  async *#seenIn({ store, begin, end }: ProvenRange): AsyncGenerator<[number, SeenEntry]> {
    this.#left -= Math.max(0, end - begin)
    for await (const [index, entry] of entriesBefore(store, end, { begin, kind: 'seen', signal: this.#signal }))
      if (entry.kind === 'seen') yield [index, entry]
  }
}

type SeenEntry = Extract<Entry, { kind: 'seen' }>

/** Whether the local copy contains the head that was seen. Only then does that head cover the entry in question. */
async function isHead(store: JournalStore, size: number, root: Uint8Array): Promise<boolean> {
  return size <= store.size && Buffer.compare(root, await store.tree.root(size)) === 0
}
