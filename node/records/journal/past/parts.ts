// A part is a stretch that has not been read yet. It may lie in a journal, in the archive, at a peer or in a pin.
import { isDeepStrictEqual } from 'node:util'
import { parseCheckpoint } from '../../../../consensus/tlog/index.ts'
import { STRETCH_ENTRIES, type StretchLabel } from '../../../../protocols/journal/stretches.ts'
import { decodeSummary, type Summary } from '../summary.ts'
import type { Source } from '../tiles.ts'
import { refuseStretch, Stretch } from './stretch.ts'

export type Times = readonly [fromMs: number, toMs: number]

/** Entries that are stored somewhere. After a restore, two ranges of one origin can differ, which their roots show. */
export interface Holding {
  origin: string
  from: number
  to: number
  rootAt(size: number): Promise<Uint8Array>
  isPrunedAt?(index: number): Promise<boolean>
}

export interface Part extends Holding, Omit<StretchLabel, 'root'> {
  sum?: Summary | undefined
  isLive?: boolean | undefined
  load(from?: number, to?: number): Promise<Stretch>
}

/** A whole journal in a database. */
export interface StoredJournal extends Source {
  origin: string
  name: string
  cell?: string | undefined
  /** Its node is connected and still writes to it. */
  isLive?: boolean
}

export const findWriter = ({ origin }: { origin: string }): string => origin.split('/')[2] ?? ''
export const overlaps = ([from, to]: Times, other: Times): boolean => from <= other[1] && to >= other[0]

/** The part refuses a stretch that is not the one on the label. */
export function createPart(label: StretchLabel & { sum?: Uint8Array }, read: () => Promise<Stretch>): Part {
  const identify = ({ origin, from, to, root }: StretchLabel) => [origin, from, to, root.join()]
  async function load(from = label.from, to = label.to): Promise<Stretch> {
    const stretch = await read()
    if (!isDeepStrictEqual(identify(stretch.label), identify(label)))
      throw refuseStretch('is not the one that was listed')
    return to - from === label.to - label.from ? stretch : Stretch.cut(stretch, { ...stretch.data, from, to })
  }
  const rootAt = async (size: number) => (size === label.to ? label.root : (await load()).tree.range(0, size))
  return { ...label, sum: label.sum && decodeSummary(label.sum), load, rootAt }
}

export function asHolding({ origin, store }: StoredJournal): Holding {
  const isPrunedAt = async (index: number): Promise<boolean> => (await store.read(index)).length === 0
  return { origin, from: store.first, to: store.size, rootAt: (size) => store.tree.root(size), isPrunedAt }
}

/** @param times - only the parts of these times are wanted, and the entry after them */
export async function cutJournal(
  journal: StoredJournal,
  { times, withUnsigned = false }: { times?: Times | undefined; withUnsigned?: boolean } = {},
): Promise<Part[]> {
  const [{ origin, name, store, isLive }, text] = [journal, await journal.checkpoint()]
  const signed = parseCheckpoint(text)?.size ?? 0
  const size = withUnsigned ? store.size : signed
  const [first, last] = times ? [await store.indexAt(times[0]), await store.indexAt(times[1] + 1)] : [0, size]
  const parts: Part[] = []
  for (let at = Math.max(store.first, first - (first % STRETCH_ENTRIES)); at < size && at <= last;) {
    const [begin, checkpoint] = [at, at < signed ? text : '']
    const end = (at = Math.min(at - (at % STRETCH_ENTRIES) + STRETCH_ENTRIES, at < signed ? signed : size))
    const load = (from = begin, to = end) => Stretch.cut(store, { origin, name, from, to, checkpoint })
    const range = { from: begin, to: end, times: await store.timesAround(begin, end) }
    parts.push({ ...asHolding(journal), ...range, name, isLive, load })
  }
  return parts
}

/** Finds the entries that a set of holdings lacks. */
export class Coverage {
  readonly #byOrigin: Map<string, Holding[]>

  constructor(holdings: readonly Holding[]) {
    this.#byOrigin = Map.groupBy(holdings, ({ origin }) => origin)
  }

  add(holding: Holding): void {
    this.#byOrigin.set(holding.origin, [...(this.#byOrigin.get(holding.origin) ?? []), holding])
  }

  /** @returns the first index of the part that is not held, or its end. What cannot be read counts as not held. */
  async findLacking(part: Part): Promise<number> {
    const near = this.#byOrigin.get(part.origin)?.filter(({ from, to }) => from < part.to && to > part.from) ?? []
    let at = part.from
    for (const held of near.sort((a, b) => a.from - b.from)) {
      const end = Math.min(held.to, part.to)
      if (held.from > at || end <= at) continue
      if ((await held.isPrunedAt?.(at)) || (await held.isPrunedAt?.(end - 1))) continue
      const roots = await Promise.all([held.rootAt(end), part.rootAt(end)]).catch(() => undefined)
      if (roots !== undefined && Buffer.compare(...roots) === 0) at = end
    }
    return at
  }
}
