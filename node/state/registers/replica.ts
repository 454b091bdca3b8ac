import type { Entry, Stamp } from './entry.ts'
import { HashTree } from './hash-tree.ts'

/** A writer that was never restored has one entry for each key. */
const MAX_PER_WRITER = 4

interface Merged {
  /** The keys whose values may have changed. */
  changed: string[]
  /** The entries that are no longer needed, which may include the new one. */
  dropped: Entry[]
}

const latestFirst = (a: Entry, b: Entry): number => b.time - a.time || b.counter - a.counter || (a.id < b.id ? 1 : -1)
const reaches = (stamp: Stamp | undefined, other: Stamp): boolean =>
  stamp !== undefined && stamp.counter >= other.counter && stamp.time >= other.time
const seenBy = (entry: Entry, key: string) => entry.writes.find((write) => write.key === key)!.seen

/** Returns the highest counter and time of each writer. */
function highest(stamps: readonly (Stamp & { writer: string })[]): Map<string, Stamp> {
  const result = new Map<string, Stamp>()
  for (const { writer, counter, time } of stamps) {
    const known = result.get(writer) ?? { counter, time }
    result.set(writer, { counter: Math.max(known.counter, counter), time: Math.max(known.time, time) })
  }
  return result
}

/**
 * The entries of one space on one node, merged by the rules of protocols/registers/spec.md. The result does not depend on
 * the order in which entries arrive. This class has no clock and does no I/O.
 */
export class Replica {
  readonly tree = new HashTree()
  readonly #entries = new Map<string, Entry>()
  /** By key, the latest first. */
  readonly #slots = new Map<string, Entry[]>()
  readonly #waiting = new Set<Entry>()
  readonly #writers = new Set<string>()
  /** The keys under which a writer has several entries in effect. */
  readonly #forkedKeys = new Set<string>()
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  get keyCount(): number {
    return this.#slots.size
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  get writers(): ReadonlySet<string> {
    return this.#writers
  }

  entry(id: string): Entry | undefined {
    return this.#entries.get(id)
  }

  hasKey(key: string): boolean {
    return this.#slots.has(key)
  }

  keys(prefix: string): string[] {
    return [...this.#slots.keys()].filter((key) => key.startsWith(prefix)).sort()
  }

  /** Returns the entries of a key that no other has seen, the latest first. */
  visible(key: string): Entry[] {
    const ready = this.#ready(key)
    if (ready.length < 2) return ready
    const seen = highest(ready.flatMap((entry) => seenBy(entry, key)))
    return ready.filter((entry) => !reaches(seen.get(entry.writer), entry))
  }

  /** Returns what a new write of this key has seen of each writer. */
  context(key: string): Map<string, Stamp> {
    const ready = this.#ready(key)
    return highest([...ready, ...ready.flatMap((entry) => seenBy(entry, key))])
  }

  /** Returns a stamp that is higher than all that this writer is known to have used under these keys. */
  nextStamp(writer: string, keys: readonly string[], now: number): Stamp {
    const own = keys.flatMap((key) => this.#slots.get(key) ?? []).filter((entry) => entry.writer === writer)
    const { counter, time } = highest(own).get(writer) ?? { counter: 0, time: 0 }
    return { counter: counter + 1, time: Math.max(Math.floor(now), time + 1) }
  }

  /** Returns the bytes that an entry of this writer would release by replacing its earlier ones. */
  replaceableBytes(writer: string, keys: readonly string[]): number {
    const own = new Set(keys.flatMap((key) => this.#ready(key)).filter((entry) => entry.writer === writer))
    return [...own].reduce((sum, entry) => sum + entry.bytes.length, 0)
  }

  /** Lists the writers that have contradicted themselves, while a value of theirs is unresolved. */
  *forks(): Iterable<{ key: string; writer: string }> {
    for (const key of this.#forkedKeys)
      for (const [writer, entries] of Map.groupBy(this.visible(key), (entry) => entry.writer))
        if (entries.length > 1) yield { key, writer }
  }

  add(entry: Entry): Merged {
    if (this.#entries.has(entry.id)) return { changed: [], dropped: [] }
    const keys = entry.writes.map(({ key }) => key)
    this.#entries.set(entry.id, entry)
    this.tree.add(entry.id)
    this.#bytes += entry.bytes.length
    this.#writers.add(entry.writer)
    this.#waiting.add(entry)
    for (const key of keys) this.#slots.set(key, [...(this.#slots.get(key) ?? []), entry].sort(latestFirst))
    const released = keys
      .flatMap((key) => this.#slots.get(key)!)
      .filter((one) => this.#waiting.has(one) && this.#hasCauses(one) && this.#waiting.delete(one))
    const changed = new Set(released.flatMap(({ writes }) => writes.map(({ key }) => key)))
    const removed = new Set([...new Set([...keys, ...changed])].flatMap((key) => this.#prune(key)))
    return { changed: [...changed], dropped: [...removed].filter((one) => this.#forgetIfUnused(one)) }
  }

  #ready(key: string): Entry[] {
    return (this.#slots.get(key) ?? []).filter((entry) => !this.#waiting.has(entry))
  }

  /** Entries that wait count as known. Otherwise two writers that have seen each other would wait forever on a new node. */
  #hasCauses({ writes }: Entry): boolean {
    return writes.every(({ key, seen }) => {
      const known = highest(this.#slots.get(key) ?? [])
      return seen.every((stamp) => reaches(known.get(stamp.writer), stamp))
    })
  }

  /** Removes the entries of a key that their own writer has replaced. @returns those entries */
  #prune(key: string): Entry[] {
    const slots = this.#slots.get(key)!
    const removed = new Set<Entry>()
    this.#forkedKeys.delete(key)
    for (const own of Map.groupBy(slots, (entry) => entry.writer).values()) {
      const isReplaced = (entry: Entry): boolean =>
        own.some((later) => !this.#waiting.has(later) && later.counter > entry.counter && later.time >= entry.time)
      const alive = own.filter((entry) => !isReplaced(entry))
      const ready = alive.filter((entry) => !this.#waiting.has(entry)).slice(0, MAX_PER_WRITER)
      const waiting = alive.filter((entry) => this.#waiting.has(entry)).slice(0, MAX_PER_WRITER)
      for (const entry of own) if (!ready.includes(entry) && !waiting.includes(entry)) removed.add(entry)
      if (ready.length > 1) this.#forkedKeys.add(key)
    }
    if (removed.size > 0)
      this.#slots.set(
        key,
        slots.filter((entry) => !removed.has(entry)),
      )
    return [...removed]
  }

  #forgetIfUnused(entry: Entry): boolean {
    if (entry.writes.some(({ key }) => this.#slots.get(key)!.includes(entry))) return false
    this.#entries.delete(entry.id)
    this.tree.delete(entry.id)
    this.#bytes -= entry.bytes.length
    this.#waiting.delete(entry)
    return true
  }
}
