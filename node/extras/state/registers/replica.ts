import { MAX_HELD_WRITERS } from '../../../../protocols/registers/index.ts'
import type { Entry, Stamp } from './entry.ts'
import { HashTree } from './hash-tree.ts'
import { MAX_WRITERS } from './limits.ts'

/** A writer that was never restored has one entry for each key. */
const MAX_PER_WRITER = 4

interface Merged {
  /** The keys whose values may have changed. */
  changed: string[]
  /** The entries that are no longer needed, which may include the new one. */
  dropped: Entry[]
}

/** Keys that share entries with each other and with no other key. Each has all entries that name it. */
export type Group = Map<string, Entry[]>

const latestFirst = (a: Entry, b: Entry): number => b.time - a.time || b.counter - a.counter || (a.id < b.id ? 1 : -1)
const reaches = (stamp: Stamp | undefined, other: Stamp): boolean =>
  stamp !== undefined && stamp.counter >= other.counter && stamp.time >= other.time
const writeOf = (entry: Entry, key: string) => entry.writes.find((write) => write.key === key)!
const seenBy = (entry: Entry, key: string) => writeOf(entry, key).seen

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
 * the order in which entries arrive. This class has no clock and does no I/O of its own.
 */
export class Replica {
  readonly tree = new HashTree()
  readonly #entries = new Map<string, Entry>()
  /** By key, the latest first. */
  readonly #slots = new Map<string, Entry[]>()
  readonly #waiting = new Set<Entry>()
  /** The number of entries of each writer. */
  readonly #writers = new Map<string, number>()
  /** By key, the entries that were replaced under that key and are still held for another. */
  readonly #leftovers = new Map<string, Set<Entry>>()
  readonly #deleted = new Set<string>()
  /** The deleted keys that `deletedGroups` has not looked at since their last change. */
  readonly #unexamined = new Set<string>()
  readonly #recall: (key: string) => Entry[]
  readonly #hasOnlyDeletions: boolean
  /** The keys under which a writer has several entries in effect. */
  readonly #forkedKeys = new Set<string>()
  #bytes = 0

  /**
   * @param recall - returns the entries of the evicted group that has this key, if there is one
   * @param hasOnlyDeletions - whether every write counts as a deletion, whatever its value
   */
  constructor(recall: (key: string) => Entry[] = () => [], hasOnlyDeletions = false) {
    this.#recall = recall
    this.#hasOnlyDeletions = hasOnlyDeletions
  }

  /** This and the other counts leave out evicted entries. */
  get deletedCount(): number {
    return this.#deleted.size
  }

  get unexaminedCount(): number {
    return this.#unexamined.size
  }

  get bytes(): number {
    return this.#bytes
  }

  get keyCount(): number {
    return this.#slots.size
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  get writers(): ReadonlyMap<string, number> {
    return this.#writers
  }

  entry(id: string): Entry | undefined {
    return this.#entries.get(id)
  }

  entries(): Entry[] {
    return [...this.#entries.values()]
  }

  hasKey(key: string): boolean {
    return this.#slot(key).length > 0
  }

  isDeleted(key: string): boolean {
    return this.hasKey(key) && this.#deleted.has(key)
  }

  /** Whether a key stays within a number of writers if this one writes it. */
  hasRoomFor(writer: string, key: string, maxWriters: number): boolean {
    const slot = this.#slot(key)
    if (slot.length < maxWriters) return true
    const writers = new Set(slot.map((entry) => entry.writer))
    return writers.has(writer) || writers.size < maxWriters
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

  /** Returns what a new write of this key says that it has seen of the other writers. */
  context(key: string, writer: string): [writer: string, Stamp][] {
    const ready = this.#ready(key)
    const all = highest([...ready, ...ready.flatMap((entry) => seenBy(entry, key))])
    all.delete(writer)
    return all.size <= MAX_WRITERS ? [...all] : this.#writersToName(key, writer).map((one) => [one, all.get(one)!])
  }

  /** Chooses among more writers than an entry can name (protocols/registers/spec.md, "Many writers"). */
  #writersToName(key: string, self: string): string[] {
    const ready = this.#ready(key)
    const sightings = Map.groupBy(
      ready.flatMap((by) => seenBy(by, key).map((stamp) => ({ by, stamp }))),
      ({ stamp }) => stamp.writer,
    )
    const lastSeer = (entry: Entry) =>
      sightings.get(entry.writer)?.find(({ stamp }) => reaches(stamp, entry))?.by.writer
    const visible = this.visible(key)
    const hidden = ready.filter((entry) => lastSeer(entry) === self)
    const named = new Set([...hidden, ...visible].map(({ writer }) => writer))
    if (ready.every(({ writer }) => writer !== self))
      for (const { writer } of visible.flatMap((entry) => seenBy(entry, key)))
        if (named.size < MAX_WRITERS) named.add(writer)
    named.delete(self)
    return [...named].slice(0, MAX_HELD_WRITERS)
  }

  /** Returns a stamp that is higher than all that this writer is known to have used under these keys. */
  nextStamp(writer: string, keys: readonly string[], now: number): Stamp {
    const own = keys.flatMap((key) => this.#slot(key)).filter((entry) => entry.writer === writer)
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

  /** Yields the groups in which all keys are deleted, each once until it changes. */
  *deletedGroups(): Iterable<Group> {
    for (const first of this.#unexamined) {
      const group: Group = new Map([[first, this.#naming(first)]])
      for (const [key, entries] of group) {
        this.#unexamined.delete(key)
        for (const write of entries.flatMap(({ writes }) => writes))
          if (!group.has(write.key)) group.set(write.key, this.#naming(write.key))
      }
      if (group.keys().every((key) => this.#deleted.has(key))) yield group
    }
  }

  /** Drops a group from memory, but not from the hash tree. @returns false if the group has changed, and so stays */
  evict(group: Group): boolean {
    const isSame = ([key, entries]: [string, Entry[]]): boolean => {
      const now = this.#naming(key)
      return now.length === entries.length && now.every((entry, at) => entry === entries[at])
    }
    if (!group.entries().every(isSame)) return false
    for (const entry of new Set([...group.values()].flat())) this.#release(entry)
    for (const key of group.keys())
      for (const byKey of [this.#slots, this.#deleted, this.#unexamined, this.#forkedKeys]) byKey.delete(key)
    return true
  }

  add(entry: Entry): Merged {
    for (const { key } of entry.writes) this.#slot(key)
    return this.#add(entry)
  }

  #add(entry: Entry): Merged {
    if (this.#entries.has(entry.id)) return { changed: [], dropped: [] }
    const keys = entry.writes.map(({ key }) => key)
    this.#entries.set(entry.id, entry)
    this.tree.add(entry.id)
    this.#bytes += entry.bytes.length
    this.#writers.set(entry.writer, (this.#writers.get(entry.writer) ?? 0) + 1)
    this.#waiting.add(entry)
    for (const key of keys) this.#slots.set(key, [...(this.#slots.get(key) ?? []), entry].sort(latestFirst))
    const released = keys
      .flatMap((key) => this.#waitingUnder(key))
      .filter((one) => this.#waiting.has(one) && this.#hasCauses(one) && this.#waiting.delete(one))
    const changed = new Set(released.flatMap(({ writes }) => writes.map(({ key }) => key)))
    const touched = [...new Set([...keys, ...changed])]
    const removed = new Set(touched.flatMap((key) => this.#prune(key)))
    for (const key of touched) this.#noteDeletion(key)
    return { changed: [...changed], dropped: [...removed].filter((one) => this.#forgetIfUnused(one)) }
  }

  /** Returns the entries of a key, and first recalls them if they were evicted. */
  #slot(key: string): Entry[] {
    for (const entry of this.#slots.has(key) ? [] : this.#recall(key)) {
      this.tree.delete(entry.id)
      this.#add(entry)
    }
    return this.#slots.get(key) ?? []
  }

  #naming(key: string): Entry[] {
    return [...this.#slots.get(key)!, ...(this.#leftovers.get(key) ?? [])]
  }

  /** A key can have very many leftovers, so this avoids a pass over those that do not wait. */
  #waitingUnder(key: string): Entry[] {
    const leftovers = this.#leftovers.get(key)?.intersection(this.#waiting) ?? []
    return [...this.#slots.get(key)!.filter((entry) => this.#waiting.has(entry)), ...leftovers]
  }

  #noteDeletion(key: string): void {
    const slot = this.#slots.get(key)!
    const deletes = (entry: Entry): boolean => this.#hasOnlyDeletions || writeOf(entry, key).isDeletion
    const isDeleted =
      slot.some(deletes) && !slot.some((entry) => this.#waiting.has(entry)) && this.visible(key).every(deletes)
    for (const keys of [this.#deleted, this.#unexamined]) {
      if (isDeleted) keys.add(key)
      else keys.delete(key)
    }
  }

  #ready(key: string): Entry[] {
    return this.#slot(key).filter((entry) => !this.#waiting.has(entry))
  }

  /** Entries that wait count as known. Otherwise two writers that have seen each other would wait forever on a new node. */
  #hasCauses({ writes }: Entry): boolean {
    return writes.every(({ key, seen }) => {
      if (seen.length === 0) return true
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
    for (const entry of removed)
      if (entry.writes.length > 1) this.#leftovers.set(key, (this.#leftovers.get(key) ?? new Set<Entry>()).add(entry))
    return [...removed]
  }

  #forgetIfUnused(entry: Entry): boolean {
    if (entry.writes.some(({ key }) => this.#slots.get(key)!.includes(entry))) return false
    this.tree.delete(entry.id)
    this.#release(entry)
    return true
  }

  #release(entry: Entry): void {
    this.#entries.delete(entry.id)
    this.#bytes -= entry.bytes.length
    this.#waiting.delete(entry)
    const left = this.#writers.get(entry.writer)! - 1
    if (left === 0) this.#writers.delete(entry.writer)
    else this.#writers.set(entry.writer, left)
    for (const { key } of entry.writes) {
      const leftovers = this.#leftovers.get(key)
      if (leftovers?.delete(entry) === true && leftovers.size === 0) this.#leftovers.delete(key)
      if (this.#deleted.has(key)) this.#unexamined.add(key)
    }
  }
}
