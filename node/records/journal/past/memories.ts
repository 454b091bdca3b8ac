// Selects the memories of some nodes by time and by words, and joins them with their texts.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { folded, wordsOf } from '../../../base/text/words.ts'
import { withClocks } from '../epoch-clocks.ts'
import { documentOf, recordIn, type Remark } from '../memory.ts'
import { memoryKeyOf } from '../remarks/format.ts'
import type { Found } from '../remarks/remarks.ts'
import type { MemoryDocument } from '../schemas.ts'
import { LAST_DATE_MS } from '../store.ts'
import { findWriter, type Times } from './parts.ts'
import type { Snapshot } from './snapshots.ts'

/** A question for a few memories reads this much of the journals first, and then ever more. */
const FIRST_SPAN_MS = 600_000
const JOINED_AT_ONCE = 256

export interface Selection {
  from: number
  to?: number | undefined
  text?: string | undefined
  limit?: number | undefined
  newestFirst?: boolean | undefined
  /** The cursor of the last memory of the previous page. */
  after?: string | undefined
}

export interface Writer {
  peerId: string
  name: string
  find(times: Times): Promise<Snapshot[]>
}

type Placed = Snapshot & { key: string; cursor: string; name: string }

export async function* selectMemories(
  node: NodeContext,
  findTexts: (memories: [key: string, remark: Remark][]) => Promise<Found[]>,
  writers: readonly Writer[],
  { text = '', limit = Infinity, newestFirst = false, after, ...range }: Selection,
): AsyncGenerator<MemoryDocument> {
  const [words, sign, afterMs] = [
    wordsOf(text),
    newestFirst ? -1 : 1,
    after === undefined ? undefined : Number.parseInt(after),
  ]
  const from = Math.max(range.from, newestFirst ? 0 : (afterMs ?? 0))
  const to = Math.min(range.to ?? LAST_DATE_MS, newestFirst ? (afterMs ?? Infinity) : Infinity)
  const order = (a: string, b: string): number => sign * (a < b ? -1 : Number(a > b))
  let left = limit
  for (const times of limit === Infinity ? [[from, to] as const] : spansOf([from, to], newestFirst, node.clock.now())) {
    // A node that has taken the name of an earlier one also answers for that one.
    const byKey = new Map<string, Placed>()
    for (const writer of writers)
      for (const snapshot of await writer.find(times)) {
        const one = placed(snapshot, writer)
        if (after === undefined || order(one.cursor, after) > 0) byKey.getOrInsert(one.key, one)
      }
    const all = [...byKey.values()].sort((a, b) => order(a.cursor, b.cursor))
    for (let at = 0; at < all.length; at += JOINED_AT_ONCE) {
      if (at > 0) await nextTurn()
      const some = all.slice(at, at + JOINED_AT_ONCE)
      const texts = await findTexts(some.map(({ key, remark }) => [key, remark]))
      for (const [place, { index, phase, remark, origin, cid, cursor, name }] of some.entries()) {
        const found = texts[place]
        // A memory whose text is missing may have the words.
        const isMissing = found === undefined && remark.hash !== undefined
        if (found === 'forgotten' || !(isMissing || hasWords(found ?? remark, words))) continue
        const document = {
          ...documentOf(index, phase, found ?? remark),
          ...(origin && { origin }),
          ...(cid && { cid }),
        }
        yield withClocks(node, { ...document, node: name, cursor })
        if (--left === 0) return
      }
    }
  }
}

function placed(snapshot: Snapshot, { peerId, name }: Writer): Placed {
  const { origin, phase, index } = snapshot
  const writer = origin === undefined ? peerId : findWriter({ origin })
  const cursor = `${String(phase.t).padStart(16, '0')}-${String(index).padStart(12, '0')}-${writer.slice(-8)}`
  return { ...snapshot, name, cursor, key: memoryKeyOf(writer, phase.t, index) }
}

/** Divides a range into spans that grow from the end at which the answer begins. */
function* spansOf([from, to]: Times, isBackwards: boolean, nowMs: number): Generator<Times> {
  for (let spanMs = FIRST_SPAN_MS; from <= to; spanMs *= 16) {
    const edge = isBackwards ? Math.max(from, Math.min(to, nowMs) - spanMs) : Math.min(to, from + spanMs)
    yield isBackwards ? [edge, to] : [from, edge]
    ;[from, to] = isBackwards ? [from, edge - 1] : [edge + 1, to]
  }
}

function hasWords(remark: Remark, words: readonly string[]): boolean {
  if (words.length === 0) return true
  const all = folded([remark.note, ...textsIn(recordIn(remark))].join('\n'))
  return words.every((word) => all.includes(word))
}

/** The names of a record's fields are no words of it, because every record of a program has them. */
function textsIn(value: unknown): string[] {
  if (value === null || value === undefined) return []
  return typeof value === 'object' ? Object.values(value).flatMap(textsIn) : [String(value)]
}
