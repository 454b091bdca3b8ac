/** What the phone keeps in IndexedDB, besides the key of its light node. */
import { clear, createStore, del, get, promisifyRequest, set } from 'idb-keyval'
import type { FolderPath } from './messages.ts'

const database = createStore('kairos-phone', 'values')

/** The records of one kind, in the order of their keys. */
export class Records<Value> {
  readonly #prefix: string

  constructor(kind: string) {
    this.#prefix = `${kind} `
  }

  get(key: string): Promise<Value | undefined> {
    return get(this.#prefix + key, database)
  }

  set(key: string, value: Value): Promise<void> {
    return set(this.#prefix + key, value, database)
  }

  delete(key: string): Promise<void> {
    return del(this.#prefix + key, database)
  }

  all(): Promise<Value[]> {
    const range = IDBKeyRange.bound(this.#prefix, `${this.#prefix}\uffff`)
    return database('readonly', (store) => promisifyRequest<Value[]>(store.getAll(range)))
  }
}

export const forgetRecords = (): Promise<void> => clear(database)

/** A file that waits for its commit. The browser stores a copy of its content with the record. */
export interface Queued {
  id: string
  file: File
  /** It is absent for a file from the share sheet. */
  directory?: FolderPath
}

export const queue = new Records<Queued>('upload')

let added = 0

/** The ids sort in the order in which the files were added. */
export async function enqueue(file: File, directory?: FolderPath): Promise<Queued> {
  const id = `${Date.now()}-${String(added++).padStart(6, '0')}-${crypto.randomUUID().slice(0, 8)}`
  const queued = { id, file, ...(directory && { directory }) }
  await queue.set(id, queued)
  return queued
}
