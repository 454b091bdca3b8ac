import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { decodeEntry, type Entry } from './entry.ts'
import type { Group, Replica } from './replica.ts'

const useRecord = defineCodec('use of an archive', 64, z.tuple([z.int().min(0), z.int().min(0)]))
const CLEARED_AT_ONCE = 4096

/**
 * The entries of a space's deleted keys, which are kept on disk only. A deletion is never forgotten, because a node may
 * return with the old value at any time. The ids stay in the replica's hash tree, so peers see no difference.
 */
export class Archive {
  readonly #store: Sublevel
  readonly #prefix: string
  #keyCount = 0
  #bytes = 0

  constructor(store: Sublevel, spaceId: string) {
    this.#store = store
    this.#prefix = `archive/${spaceId}/`
  }

  get keyCount(): number {
    return this.#keyCount
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Call this before the replica gets any entry. */
  async load({ tree }: Replica): Promise<void> {
    const use = await this.#store.get(`${this.#prefix}use`)
    if (use === undefined) return
    ;[this.#keyCount, this.#bytes] = useRecord.decode(use)
    const gt = this.#entryKey('')
    for await (const key of this.#store.keys({ gt, lt: `${gt}~` }))
      tree.add(Buffer.from(key).toString('latin1', gt.length))
  }

  read(id: string): Uint8Array | undefined {
    return this.#keyCount === 0 ? undefined : this.#store.getSync(this.#entryKey(id))
  }

  /** Unlike `Replica.hasKey`, this leaves the key on disk. */
  hasKey(key: string): boolean {
    return this.#keyCount > 0 && this.#store.getSync(this.#indexKey(key)) !== undefined
  }

  /** Moves groups out of memory once they can be read from disk. A group that changes meanwhile stays in memory. */
  async take(replica: Replica, groups: readonly Group[]): Promise<void> {
    await this.#move(groups, 'in')
    const changed = groups.filter((group) => !replica.evict(group))
    if (changed.length > 0) await this.#move(changed, 'out')
  }

  /** Gives up the entries of a key that is not in memory, with those of all keys that they share. */
  readonly recall = (wanted: string): Entry[] => {
    if (this.#keyCount === 0) return []
    const group: Group = new Map([[wanted, []]])
    const entries = new Map<string, Entry>()
    for (const [key, own] of group) {
      const ids = this.#store.getSync(this.#indexKey(key))
      for (const id of ids === undefined ? [] : Buffer.from(ids).toString().split(',')) {
        const entry = entries.getOrInsertComputed(id, () => decodeEntry(this.read(id)!))
        own.push(entry)
        for (const write of entry.writes) if (!group.has(write.key)) group.set(write.key, [])
      }
    }
    // The store writes in order, and stops the node if it fails. After a crash the group is recalled again.
    if (entries.size > 0) this.#move([group], 'out').catch(() => undefined)
    return [...entries.values()]
  }

  /** After this call the archive counts as empty. */
  close(): void {
    this.#keyCount = this.#bytes = 0
  }

  async clear(): Promise<void> {
    const writes: Write[] = []
    for await (const key of this.#store.keys({ gt: this.#prefix, lt: `${this.#prefix}~` }))
      if (writes.push({ type: 'del', key }) === CLEARED_AT_ONCE) await this.#store.batch(writes.splice(0))
    if (writes.length > 0) await this.#store.batch(writes)
  }

  #move(groups: readonly Group[], direction: 'in' | 'out'): Promise<void> {
    const isIn = direction === 'in'
    const sign = isIn ? 1 : -1
    const writes: Write[] = []
    const set = (isThere: boolean, key: string, value: Uint8Array): number =>
      writes.push(isThere ? { type: 'put', key, value } : { type: 'del', key })
    for (const group of groups) {
      this.#keyCount += sign * group.size
      for (const [key, entries] of group)
        set(isIn, this.#indexKey(key), Buffer.from(entries.map(({ id }) => id).join()))
      for (const { id, bytes } of new Set([...group.values()].flat())) {
        this.#bytes += sign * bytes.length
        set(isIn, this.#entryKey(id), bytes)
        set(!isIn, `entry/${id}`, bytes)
      }
    }
    set(this.#keyCount > 0, `${this.#prefix}use`, useRecord.encode([this.#keyCount, this.#bytes]))
    return this.#store.batch(writes, { sync: false })
  }

  #entryKey(id: string): string {
    return `${this.#prefix}entry/${id}`
  }

  #indexKey(key: string): string {
    return `${this.#prefix}key/${key}`
  }
}
