/** Moves bytes from memory to the browser's disk. */
import { ViewerError } from './words.ts'

const STORE = 'pieces'
let database: Promise<IDBDatabase | undefined> | undefined

/** A browser that refuses storage can still save a file that fits in its memory. */
function open(): Promise<IDBDatabase | undefined> {
  return new Promise<IDBDatabase>((resolve, reject) => {
    const request = indexedDB.open('kairos-link')
    request.addEventListener('upgradeneeded', () => request.result.createObjectStore(STORE))
    request.addEventListener('success', () => resolve(request.result))
    request.addEventListener('error', reject)
  }).catch(() => undefined)
}

function transact<T>(opened: IDBDatabase, work: (store: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const transaction = opened.transaction(STORE, 'readwrite', { durability: 'relaxed' })
    const request = work(transaction.objectStore(STORE))
    transaction.addEventListener('complete', () => resolve(request.result))
    transaction.addEventListener('abort', () => reject(transaction.error))
  })
}

/** The blob is stored, read back and deleted. Its file then lasts only until the page and the download have let go of it. */
export async function spill(bytes: Uint8Array<ArrayBuffer>): Promise<Blob> {
  const [blob, key, opened] = [new Blob([bytes]), crypto.randomUUID(), await (database ??= open())]
  if (opened === undefined) return blob
  try {
    await transact(opened, (store) => store.put(blob, key))
    const stored = await transact<Blob>(opened, (store) => {
      const request = store.get(key)
      store.delete(key)
      return request
    })
    // This throws if a browser deletes the file together with its record.
    await stored.slice(-1).arrayBuffer()
    return stored
  } catch (error) {
    if ((error as DOMException | null)?.name === 'QuotaExceededError') throw new ViewerError('full')
    return blob
  }
}
