import { z } from 'zod'
import {
  definitionCodec,
  MAX_HELD_WRITERS,
  MAX_SPACES,
  type SpaceDefinition,
} from '../../../protocols/registers/index.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import { decodeEntry, idOf, type Entry } from './entry.ts'
import { USED_KEY } from './feature.ts'
import { Replica } from './replica.ts'

const MIB = 1_048_576
export const OWN_LIMITS = { writers: 64, keys: 100_000, bytes: 128 * MIB, nodeBytes: 384 * MIB }
/** The sides of a partition can each fill a space, so a replica accepts more from others than it writes itself. */
export const HELD_LIMITS = { writers: MAX_HELD_WRITERS, keys: 200_000, bytes: 256 * MIB, nodeBytes: 512 * MIB }
/** A node learns at most this many spaces from one cell, so that no cell can use up the room for the others. */
const MAX_SPACES_FROM_CELL = 128
const SHORT_ID_CHARS = 12

const spaceRecord = defineCodec('stored space', 8192, z.strictObject({ definition: bytes(1, 4096), from: z.string() }))

export interface Space extends SpaceDefinition {
  id: string
  /** The name under which this node offers the space. It is `NAME~ID` if an earlier space has the same name. */
  label: string
  /** The cell from which this node learned the space. */
  from: string
  replica: Replica
}

export const spaceIdOf = (definition: SpaceDefinition): string => idOf(definitionCodec.encode(definition))
export const fullName = ({ name, id }: Pick<Space, 'name' | 'id'>): string => `${name}~${id.slice(0, SHORT_ID_CHARS)}`

/** The spaces of this node, in memory and on disk. Nothing is visible or sent before it is on disk. */
export class Spaces {
  readonly #store: Sublevel
  readonly #onChange: (space: Space, keys: readonly string[]) => void
  readonly #byId = new Map<string, Space>()
  readonly #defining = new Semaphore(1)

  constructor(store: Sublevel, onChange: (space: Space, keys: readonly string[]) => void) {
    this.#store = store
    this.#onChange = onChange
  }

  async load(): Promise<void> {
    for await (const [, value] of this.#store.entries({ gt: 'space/', lt: 'space0' })) {
      const { definition, from } = spaceRecord.decode(value)
      this.#register(definitionCodec.decode(definition), from)
    }
    const dropped: Entry[] = []
    for await (const [, value] of this.#store.entries({ gt: 'entry/', lt: 'entry0' })) {
      const entry = decodeEntry(value)
      dropped.push(...(this.#byId.get(entry.space)?.replica.add(entry).dropped ?? []))
    }
    await this.#delete(dropped)
  }

  all(): Space[] {
    return [...this.#byId.values()]
  }

  byId(id: string): Space | undefined {
    return this.#byId.get(id)
  }

  /** @param label - `NAME` or `NAME~ID` */
  find(label: string): Space | undefined {
    return this.all().find((space) => space.label === label || fullName(space) === label)
  }

  /** Adds a space unless it is known. @throws {CodedError} E_SPACE_FULL */
  define(definition: SpaceDefinition, from: string): Promise<Space> {
    return this.#defining.run(async () => {
      const known = this.#byId.get(spaceIdOf(definition))
      if (known !== undefined) return known
      const { size } = this.#byId
      if (size >= MAX_SPACES || this.all().filter((space) => space.from === from).length >= MAX_SPACES_FROM_CELL)
        throw new CodedError('E_SPACE_FULL', `this node holds ${size} spaces and takes no more from the cell ${from}`, {
          hint: 'use keys with a common prefix in an existing space',
        })
      const value = spaceRecord.encode({ definition: definitionCodec.encode(definition), from })
      // The keys keep the order of arrival, which decides who gets a name.
      await this.#store.batch([
        { type: 'put', key: `space/${String(size).padStart(4, '0')}`, value },
        { type: 'put', key: USED_KEY, value: Uint8Array.of(1) },
      ])
      return this.#register(definition, from)
    })
  }

  /** @returns the limit that an entry would exceed, or undefined */
  limitFor({ replica }: Space, { writer, writes, bytes }: Entry, limits: typeof OWN_LIMITS): string | undefined {
    const keys = writes.map(({ key }) => key)
    if (!replica.writers.has(writer) && replica.writers.size >= limits.writers) return `${limits.writers} writing nodes`
    const newKeys = keys.filter((key) => !replica.hasKey(key)).length
    if (newKeys > 0 && replica.keyCount + newKeys > limits.keys) return `${limits.keys} keys`
    const growth = bytes.length - replica.replaceableBytes(writer, keys)
    if (growth <= 0) return undefined
    if (replica.bytes + growth > limits.bytes) return `${limits.bytes / MIB} MiB`
    const total = this.all().reduce((sum, space) => sum + space.replica.bytes, growth)
    return total > limits.nodeBytes ? `${limits.nodeBytes / MIB} MiB for all spaces of a node` : undefined
  }

  /** Stores entries and then merges them. @returns those that were kept */
  async merge(space: Space, entries: readonly Entry[]): Promise<Entry[]> {
    const { replica } = space
    if (entries.length === 0) return []
    await this.#store.batch(entries.map(({ id, bytes: value }) => ({ type: 'put', key: `entry/${id}`, value })))
    const changed = new Set<string>()
    const dropped: Entry[] = []
    for (const entry of entries) {
      if (replica.entry(entry.id) !== undefined) continue
      // Several batches can pass the check of the limits at the same time, so this one is checked again.
      const isOver = !replica.writers.has(entry.writer) && replica.writers.size >= MAX_HELD_WRITERS
      const merged = isOver ? { changed: [], dropped: [entry] } : replica.add(entry)
      for (const key of merged.changed) changed.add(key)
      dropped.push(...merged.dropped)
    }
    const kept = entries.filter((entry) => replica.entry(entry.id) === entry)
    this.#onChange(space, [...changed])
    await this.#delete(dropped.filter(({ id }) => replica.entry(id) === undefined))
    return kept
  }

  /** If a crash loses a deletion, the next start drops the entry again. */
  async #delete(entries: readonly Entry[]): Promise<void> {
    const deletions = entries.map(({ id }) => ({ type: 'del' as const, key: `entry/${id}` }))
    if (deletions.length > 0) await this.#store.batch(deletions, { sync: false })
  }

  #register(definition: SpaceDefinition, from: string): Space {
    const { name } = definition
    const id = spaceIdOf(definition)
    const label = this.find(name) === undefined ? name : fullName({ name, id })
    const space = { ...definition, id, label, from, replica: new Replica() }
    this.#byId.set(id, space)
    return space
  }
}
