import { existsSync } from 'node:fs'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { Slice } from '../../../../base/host/idle.ts'
import { DamagedSegment, Segment, slotsOf, type Entry, type Item } from './segment.ts'

/** A segment is written when this many passages wait. It is small, because removing one item rewrites it. */
const SEGMENT_SLOTS = 256

/**
 * The segments in one directory. Only one task changes a shelf. A removed item is not found any more at once, and its text
 * leaves the disk with the next `flush`.
 */
export class Shelf {
  readonly directory: string
  readonly segments = new Set<Segment>()
  /** Items by group and path, including those that wait for a segment. */
  readonly groups = new Map<string, Map<string, Item>>()
  /** The passages of all items. */
  slots = 0
  /** Counts the times that items were lost, so that the source knows when to look at everything again. */
  losses = 0
  /** A search holds this lock, so that no file is removed under it. */
  readonly #lock: Semaphore
  readonly #homes = new Map<Item, Segment>()
  readonly #waiting = new Map<Item, Entry>()
  #waitingSlots = 0
  #next = 0
  #opened: Promise<void> | undefined

  constructor(directory: string, lock: Semaphore) {
    this.directory = directory
    this.#lock = lock
  }

  open(): Promise<void> {
    return (this.#opened ??= this.#load().catch((error: unknown) => {
      this.#opened = undefined
      throw error
    }))
  }

  get(group: string, path: string): Item | undefined {
    return this.groups.get(group)?.get(path)
  }

  /** Replaces the item at the same path. */
  async add(entry: Entry): Promise<void> {
    this.#enter(entry.item)
    this.#waiting.set(entry.item, entry)
    this.#waitingSlots += slotsOf(entry.item)
    if (this.#waitingSlots >= SEGMENT_SLOTS) await this.#replace([])
  }

  remove(item: Item): void {
    const paths = this.groups.get(item.group)
    if (paths?.get(item.path) !== item) return
    paths.delete(item.path)
    if (paths.size === 0) this.groups.delete(item.group)
    this.slots -= slotsOf(item)
    this.#waiting.delete(item)
    this.#homes.get(item)?.dead.add(item)
    this.#homes.delete(item)
  }

  removeGroup(group: string): void {
    for (const item of this.groups.get(group)?.values() ?? []) this.remove(item)
  }

  /** Writes the waiting items, erases the removed ones, and joins small segments. */
  async flush(slice: Slice): Promise<void> {
    const isSmall = ({ slots }: Segment): boolean => slots < SEGMENT_SLOTS / 2
    const fits = (segment: Segment, model: string): boolean => isSmall(segment) && segment.layout.model === model
    for (;;) {
      const stale = this.segments.values().find(({ dead }) => dead.size > 0)
      if (stale === undefined && this.#waiting.size === 0) return
      const small = this.segments.values().find((one) => one !== stale && fits(one, (stale ?? one).layout.model))
      await this.#replace([stale, small].filter((segment) => segment !== undefined))
      await slice()
    }
  }

  /** Rewrites a segment with the vectors that `fill` puts into its entries, unless it returns false. */
  async embed(segment: Segment, model: string, fill: (entries: Entry[]) => Promise<boolean>): Promise<void> {
    const entries = await this.#entriesOf(segment, model)
    if ((await fill(entries)) && this.segments.has(segment)) await this.#swap([segment], entries, model)
  }

  /** Drops a damaged segment, whose items the source then adds again. */
  lose(segment: Segment): void {
    // Somebody may have deleted the whole directory.
    for (const lost of [segment, ...this.segments.values().filter(({ file }) => !existsSync(file))]) {
      for (const item of lost.items) this.remove(item)
      this.segments.delete(lost)
    }
    this.losses += 1
    void rm(segment.file, { force: true }).catch(() => undefined)
  }

  async #load(): Promise<void> {
    const names = await readdir(this.directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return []
      throw error
    })
    // A kill can leave an item in two segments, and then the newer one counts.
    for (const name of names.sort((a, b) => parseInt(a) - parseInt(b))) {
      const file = join(this.directory, name)
      try {
        if (!/^\d+$/.test(name)) throw new DamagedSegment()
        this.#next = Math.max(this.#next, Number(name) + 1)
        const segment = await Segment.open(file)
        for (const item of segment.items) this.#enter(item)
        this.#house(segment)
      } catch (error) {
        if (!(error instanceof DamagedSegment)) throw error
        await rm(file, { force: true, recursive: true })
      }
    }
  }

  #enter(item: Item): void {
    const old = this.get(item.group, item.path)
    if (old !== undefined) this.remove(old)
    const paths = this.groups.get(item.group) ?? new Map<string, Item>()
    this.groups.set(item.group, paths.set(item.path, item))
    this.slots += slotsOf(item)
  }

  #house(segment: Segment): void {
    this.segments.add(segment)
    for (const item of segment.items) {
      if (this.get(item.group, item.path) === item) this.#homes.set(item, segment)
      else segment.dead.add(item)
    }
  }

  async #entriesOf(segment: Segment, model: string): Promise<Entry[]> {
    if (segment.dead.size === segment.items.length) return []
    return segment.entries(model).catch((error: unknown) => {
      if (!(error instanceof DamagedSegment)) throw error
      this.lose(segment)
      return []
    })
  }

  /** Replaces segments by one that holds their living items and the waiting ones. */
  async #replace(old: readonly Segment[]): Promise<void> {
    const model = old[0]?.layout.model ?? ''
    const kept = await Promise.all(old.map((segment) => this.#entriesOf(segment, model)))
    await this.#swap(old, [...kept.flat(), ...this.#waiting.values()], model)
    this.#waiting.clear()
    this.#waitingSlots = 0
  }

  async #swap(old: readonly Segment[], entries: readonly Entry[], model: string): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 })
    const file = join(this.directory, String(this.#next++))
    const written = entries.length === 0 ? undefined : await Segment.write(file, entries, model).catch(discarding(file))
    await this.#lock.run(async () => {
      for (const segment of old) this.segments.delete(segment)
      if (written !== undefined) this.#house(written)
    })
    for (const segment of old) await rm(segment.file, { force: true })
  }
}

/** A full disk must not get fuller with each attempt. */
const discarding = (file: string) => async (error: unknown) => {
  await rm(`${file}.new`, { force: true })
  throw error
}
