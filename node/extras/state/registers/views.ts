import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { ReaderQueue } from '../../../base/host/reader-queue.ts'
import type { Membership } from '../../../mesh/membership/index.ts'
import { idOf, peerOfWriter } from './entry.ts'
import { groupOf } from './plans.ts'
import type { RegisterDocument, SpaceDocument, WatchRow } from './routes.ts'
import { candidatesOf } from './rules.ts'
import type { Space } from './spaces.ts'

/** What a queued value takes in memory besides its text. */
const OVERHEAD_BYTES = 256

/** A part of a space, as one caller may see it. */
export interface Selection {
  space: Space
  prefix: string
  /** @param key - within the space */
  mayRead(key: string): boolean
}

export const hasValue = ({ values }: RegisterDocument): boolean => values.some(({ value }) => value !== null)

export function versionOf({ replica }: Space, key: string): string {
  const ids = replica.visible(key).map(({ id }) => id)
  return ids.length === 0 ? 'none' : idOf(ids.join()).slice(0, 16)
}

/** Turns spaces and registers into the documents of the API, and tells watchers of changes. */
export class Views {
  readonly #membership: Pick<Membership, 'member' | 'self'>
  readonly #watchers = new Set<(space: Space, keys: readonly string[]) => void>()

  constructor(membership: Pick<Membership, 'member' | 'self'>) {
    this.#membership = membership
  }

  nameOf(writer: string): string {
    const peerId = peerOfWriter(writer)
    return this.#membership.member(peerId)?.name ?? peerId
  }

  space({ label, id, writers, replica, archive }: Space): SpaceDocument {
    const isWritable = writers.includes(this.#membership.self.cell)
    const [keys, deletedKeys] = [replica.keyCount + archive.keyCount, replica.deletedCount + archive.keyCount]
    const bytes = replica.bytes + archive.bytes
    return { name: label, id, writers, isWritable, keys, deletedKeys, bytes, digest: replica.tree.digest('') }
  }

  register(space: Space, key: string): RegisterDocument {
    const values = candidatesOf(space.replica, key).map(({ entry, value, weight, rule }) => ({
      id: entry.id,
      value,
      writer: this.nameOf(entry.writer),
      peerId: peerOfWriter(entry.writer),
      counter: entry.counter,
      time: new Date(entry.time).toISOString(),
      weight,
      rule,
    }))
    const entangled = groupOf(space.replica, [key]).filter((other) => other !== key)
    const path = (one: string): string => `${space.label}/${one}`
    return { key: path(key), version: versionOf(space, key), values, entangled: entangled.map(path) }
  }

  /** Lists the registers that have a value. @param after - a key within the space */
  *list({ space, prefix, mayRead }: Selection, after = ''): Iterable<RegisterDocument> {
    for (const key of space.replica.keys(prefix)) {
      const document = key > after && mayRead(key) ? this.register(space, key) : undefined
      if (document !== undefined && hasValue(document)) yield document
    }
  }

  changed(space: Space, keys: readonly string[]): void {
    for (const watcher of this.#watchers) watcher(space, keys)
  }

  /** The watcher is registered before the first register is read, so that no change falls between the two. */
  async *watch(selection: Selection, signal: AbortSignal): AsyncIterable<WatchRow> {
    const tooSlow = () =>
      new CodedError('E_REG_SLOW', 'the watcher fell 4 MiB behind', {
        hint: 'watch again, which begins with the present values',
      })
    const removed = selection.space.removed.signal
    const left = new AbortController()
    const queue = new ReaderQueue<WatchRow>(anySignal([signal, left.signal, removed]), tooSlow, () =>
      this.#watchers.delete(watcher),
    )
    const watcher = (space: Space, keys: readonly string[]): void => {
      for (const key of space === selection.space ? keys : []) {
        if (!key.startsWith(selection.prefix) || !selection.mayRead(key)) continue
        const document = this.register(space, key)
        const bytes = document.values.reduce(
          (sum, { value }) => sum + (value?.length ?? 0) + OVERHEAD_BYTES,
          key.length,
        )
        queue.push({ type: 'change', ...document }, bytes)
      }
    }
    this.#watchers.add(watcher)
    try {
      for (const document of this.list(selection)) yield { type: 'present', ...document }
      yield { type: 'ready' }
      for await (const rows of queue) yield* rows
      removed.throwIfAborted()
    } finally {
      left.abort()
    }
  }
}
