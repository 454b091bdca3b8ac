import { z } from 'zod'
import { definitionCodec, MAX_SPACES, type SpaceDefinition } from '../../../../protocols/registers/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { Archive } from './archive.ts'
import { decodeEntry, type Entry } from './entry.ts'
import { USED_KEY } from './feature.ts'
import {
  archivedBytes,
  HELD_LIMITS,
  limitFor,
  MAX_ARCHIVED_BYTES,
  MAX_SPACES_FROM_CELL,
  storedBytes,
  type Limits,
} from './limits.ts'
import { REMOVALS_ID, spaceIdOf } from './removals.ts'
import { Replica, type Group } from './replica.ts'

const SHORT_ID_CHARS = 12
/** Deleted keys are archived once there are this many, or when a limit is reached. */
const ARCHIVE_BATCH = 1024
const ARCHIVE_BATCH_BYTES = 1_048_576
/** The count of a space's generations is remembered from this size on, which also bounds the number of such counts. */
const MANY_GENERATIONS = 64
const USED = { type: 'put', key: USED_KEY, value: Uint8Array.of(1) } as const

const spaceRecord = defineCodec(
  'stored space',
  8192,
  z.strictObject({ definition: bytes(1, 4096), from: z.string(), generation: z.int().min(1).exactOptional() }),
)
const recordKey = (number: number): string => `space/${String(number).padStart(4, '0')}`

interface Origin extends SpaceDefinition {
  /** The cell from which this node learned the space. */
  from: string
  /** How often a space with this definition was removed before. */
  generation: number
  /** The order of arrival, which decides who gets a name. */
  number: number
}

export interface Space extends Origin {
  id: string
  /** The name under which this node offers the space. It is `NAME~ID` if an earlier space has the same name. */
  label: string
  replica: Replica
  archive: Archive
  /** Aborts with E_SPACE_UNKNOWN when the space is removed. */
  removed: AbortController
}

export const fullName = ({ name, id }: Pick<Space, 'name' | 'id'>): string => `${name}~${id.slice(0, SHORT_ID_CHARS)}`

/** The spaces of this node, in memory and on disk. Nothing is visible or sent before it is on disk. */
export class Spaces {
  readonly #store: Sublevel
  readonly #onChange: (space: Space, keys: readonly string[]) => void
  readonly #byId = new Map<string, Space>()
  /** Where `current` resumes, by the id of the first generation. Each step may read the disk, and a peer can add steps. */
  readonly #generations = new Map<string, number>()
  /** Spaces are defined, archived and deleted one at a time. */
  readonly #lock = new Semaphore(1)
  /** The built-in space whose keys are the ids of the removed spaces. */
  readonly removals: Space

  constructor(store: Sublevel, onChange: (space: Space, keys: readonly string[]) => void) {
    this.#store = store
    this.#onChange = onChange
    this.removals = this.#open(REMOVALS_ID, { name: 'removals', writers: [], from: '', generation: 0, number: -1 })
  }

  async load(): Promise<void> {
    const origins: Origin[] = []
    for await (const [key, value] of this.#store.entries({ gt: 'space/', lt: 'space0' })) {
      const { definition, from, generation = 0 } = spaceRecord.decode(value)
      const number = Number(Buffer.from(key).toString().slice('space/'.length))
      origins.push({ ...definitionCodec.decode(definition), from, generation, number })
    }
    for (const origin of origins.sort((a, b) => a.number - b.number)) {
      const { archive, replica } = this.#register(origin)
      await archive.load(replica)
    }
    await this.removals.archive.load(this.removals.replica)
    const dropped: Entry[] = []
    for await (const [, value] of this.#store.entries({ gt: 'entry/', lt: 'entry0' })) {
      const entry = decodeEntry(value)
      const space = entry.space === REMOVALS_ID ? this.removals : this.#byId.get(entry.space)
      dropped.push(...(space?.replica.add(entry).dropped ?? []))
    }
    await this.#delete(dropped)
    await this.#dropRemoved()
  }

  all(): Space[] {
    return [...this.#byId.values()]
  }

  byId(id: string): Space | undefined {
    return id === REMOVALS_ID ? this.removals : this.#byId.get(id)
  }

  get hasRemovals(): boolean {
    return this.removals.replica.tree.count('') > 0
  }

  #isRemoved(id: string): boolean {
    return this.removals.archive.hasKey(id) || this.removals.replica.hasKey(id)
  }

  /** Returns the first generation of a definition that is not known to be removed. */
  current(definition: SpaceDefinition): { id: string; generation: number } {
    const first = spaceIdOf(definition)
    let generation = this.#generations.get(first) ?? 0
    while (this.#isRemoved(spaceIdOf(definition, generation))) generation++
    if (generation >= MANY_GENERATIONS) this.#generations.set(first, generation)
    return { id: spaceIdOf(definition, generation), generation }
  }

  /** @param label - `NAME` or `NAME~ID` */
  find(label: string): Space | undefined {
    return this.all().find((space) => space.label === label || fullName(space) === label)
  }

  /**
   * Adds a space unless it is known.
   *
   * @param expectedId - the id under which a peer holds it
   * @throws {CodedError} E_SPACE_FULL; E_SPACE_UNKNOWN if the expected space was removed
   */
  define(definition: SpaceDefinition, from: string, expectedId?: string): Promise<Space> {
    return this.#lock.run(async () => {
      const { id, generation } = this.current(definition)
      if (id !== (expectedId ?? id)) throw removedError(definition.name)
      const known = this.#byId.get(id)
      if (known !== undefined) return known
      const { size } = this.#byId
      if (size >= MAX_SPACES || this.all().filter((space) => space.from === from).length >= MAX_SPACES_FROM_CELL)
        throw new CodedError(
          'E_SPACE_FULL',
          `this node holds ${size} spaces and accepts no more from the cell ${from}`,
          {
            hint: `remove a space with ${kairos('space rm')}, or use keys with a common prefix in an existing space`,
          },
        )
      // The removal of a held space is never refused, so a peer that creates and removes spaces has to be stopped here.
      if (expectedId !== undefined && storedBytes(this.removals) >= MAX_ARCHIVED_BYTES)
        throw new CodedError('E_SPACE_FULL', 'the room for the records of removed spaces is used up')
      const value = spaceRecord.encode({
        definition: definitionCodec.encode(definition),
        from,
        ...(generation > 0 && { generation }),
      })
      const number = (this.all().at(-1)?.number ?? -1) + 1
      await this.#store.batch([{ type: 'put', key: recordKey(number), value }, USED])
      return this.#register({ ...definition, from, generation, number })
    })
  }

  /** @returns the limit that an entry would exceed, or undefined */
  limitFor(space: Space, entry: Entry, limits: Limits): string | undefined {
    if (space !== this.removals) return limitFor(space, entry, limits, this.all())
    // No limit may keep a node from dropping a space that it holds.
    return entry.writes.every(({ key }) => this.#byId.has(key)) ? undefined : limitFor(space, entry, limits, [])
  }

  /** Archives the deleted keys of each space that has at least so many, and the removals. They then no longer count. */
  async archive(least = ARCHIVE_BATCH): Promise<void> {
    await this.#lock.run(async () => {
      for (const { id, replica, archive } of [...this.all(), this.removals]) {
        // Removals have room of their own, because removing a space is what frees the room for deleted keys.
        const usedBytes = (): number => archivedBytes(id === REMOVALS_ID ? [this.removals] : this.all())
        // Keys that are deleted meanwhile must not keep this loop going.
        let left = replica.unexaminedCount < least ? 0 : replica.unexaminedCount
        while (left > 0 && replica.unexaminedCount > 0 && usedBytes() < MAX_ARCHIVED_BYTES) {
          const groups = batchOf(replica.deletedGroups())
          left -= groups.length
          if (groups.length > 0) await archive.take(replica, groups)
        }
      }
    })
  }

  /** Stores entries and then merges them. @returns those that were kept */
  async merge(space: Space, entries: readonly Entry[]): Promise<Entry[]> {
    const { replica } = space
    if (entries.length === 0) return []
    const { signal } = space.removed
    signal.throwIfAborted()
    const puts = entries.map(({ id, bytes: value }) => ({ type: 'put' as const, key: `entry/${id}`, value }))
    await this.#store.batch(space === this.removals ? [...puts, USED] : puts)
    if (signal.aborted) await this.#delete(entries)
    signal.throwIfAborted()
    const changed = new Set<string>()
    const dropped: Entry[] = []
    for (const entry of entries) {
      if (replica.entry(entry.id) !== undefined) continue
      // Several batches can pass the check of the limits at the same time, so this one is checked again.
      const isOver = entry.writes.some(({ key }) => !replica.hasRoomFor(entry.writer, key, HELD_LIMITS.writers))
      const merged = isOver ? { changed: [], dropped: [entry] } : replica.add(entry)
      for (const key of merged.changed) changed.add(key)
      dropped.push(...merged.dropped)
    }
    const kept = entries.filter((entry) => replica.entry(entry.id) === entry)
    this.#onChange(space, [...changed])
    await this.#delete(dropped.filter(({ id }) => replica.entry(id) === undefined))
    if (space === this.removals) await this.#dropRemoved()
    if (replica.unexaminedCount >= ARCHIVE_BATCH) await this.archive()
    return kept
  }

  /** If a crash loses a deletion, the next start drops the entry again. */
  async #delete(entries: readonly Entry[]): Promise<void> {
    const deletions = entries.map(({ id }) => ({ type: 'del' as const, key: `entry/${id}` }))
    if (deletions.length > 0) await this.#store.batch(deletions, { sync: false })
  }

  /** The record of a space is deleted last, so the next start finishes what a crash has interrupted. */
  #dropRemoved(): Promise<void> {
    return this.#lock.run(async () => {
      for (const space of this.all().filter(({ id }) => this.#isRemoved(id))) {
        this.#byId.delete(space.id)
        const heir = this.all().find(({ name }) => name === space.name)
        if (heir !== undefined) heir.label = heir.name
        space.removed.abort(removedError(space.label))
        // The archive is cleared while no entry is left that could recall a part of it at the next start.
        space.archive.close()
        await this.#delete(space.replica.entries())
        await space.archive.clear()
        await this.#store.del(recordKey(space.number))
      }
    })
  }

  #register(origin: Origin): Space {
    const space = this.#open(spaceIdOf(origin, origin.generation), origin)
    this.#byId.set(space.id, space)
    return space
  }

  #open(id: string, origin: Origin): Space {
    const { name } = origin
    const label = this.find(name) === undefined ? name : fullName({ name, id })
    const archive = new Archive(this.#store, id)
    const replica = new Replica(archive.recall, id === REMOVALS_ID)
    return { ...origin, id, label, archive, replica, removed: new AbortController() }
  }
}

function batchOf(groups: Iterable<Group>): Group[] {
  const batch: Group[] = []
  let size = 0
  for (const group of groups) {
    for (const entry of [...group.values()].flat()) size += entry.bytes.length
    if (batch.push(group) === ARCHIVE_BATCH || size >= ARCHIVE_BATCH_BYTES) break
  }
  return batch
}

function removedError(label: string): CodedError {
  return new CodedError('E_SPACE_UNKNOWN', `the space ${label} was removed`, { hint: `see ${kairos('space ls')}` })
}
