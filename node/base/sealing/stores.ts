// Some features keep secrets in their local stores. While the node key is sealed, the values of those stores are
// encrypted under a key that is derived from it.
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { declaredList } from '../host/catalog.ts'
import type { Database } from '../storage/database.ts'
import type { Key, Sublevel, Write } from '../storage/sublevel.ts'
import { decrypt, encrypt, keyFor } from './cipher.ts'
import { SEALED_STORES } from './node-key.ts'

/**
 * Encrypts or decrypts the stores, each in one atomic batch. It does nothing if they are as the key needs them.
 *
 * @returns the encrypted stores by their names
 */
export async function settleStores(
  database: Database,
  key: Ed25519PrivateKey,
  isSealed: boolean,
): Promise<Map<string, Sublevel>> {
  const list = database.sublevel(SEALED_STORES)
  const names = new Set(declaredList('secretStores'))
  for await (const name of list.keys()) names.add(Buffer.from(name).toString())
  const stores = new Map<string, Sublevel>()
  for (const name of names) {
    const [store, secret] = [database.sublevel(`feature-${name}`), keyFor(key, `store ${name}`)]
    const owner = await list.get(name)
    const isOwn = owner !== undefined && key.publicKey.toString() === Buffer.from(owner).toString()
    if (isSealed) stores.set(name, encrypted(store, secret))
    if (isSealed ? isOwn : owner === undefined) continue
    const writes: Write[] = []
    for await (const [row, value] of (isOwn ? encrypted(store, secret) : store).entries()) {
      // The rows of an earlier key in this directory can never be read again.
      if (owner !== undefined && !isOwn) writes.push({ type: 'del', key: row })
      else writes.push({ type: 'put', key: row, value: isSealed ? encrypt(secret, row, value) : value })
    }
    const value = Buffer.from(key.publicKey.toString())
    await database.batch([
      { sublevel: store, writes },
      { sublevel: list, writes: [isSealed ? { type: 'put', key: name, value } : { type: 'del', key: name }] },
    ])
    if (isSealed) await eraseReplaced(database, store)
  }
  return stores
}

/** The database's files keep replaced and deleted values until they are compacted. */
export function eraseReplaced(database: Database, store: Sublevel): Promise<void> {
  return database.compact(store, new Uint8Array(), Buffer.alloc(256, 0xff))
}

function encrypted(store: Sublevel, secret: Uint8Array): Sublevel {
  const open = (key: Key, box: Uint8Array): Uint8Array => {
    const value = decrypt(secret, key, box)
    if (value !== undefined) return value
    throw new CodedError('E_STORAGE_CORRUPT', `a value of the encrypted store ${store.name} was altered`)
  }
  const openIfThere = (key: Key, box: Uint8Array | undefined) => box && open(key, box)
  const close = (write: Write): Write =>
    write.type === 'put' ? { ...write, value: encrypt(secret, write.key, write.value) } : write
  return {
    name: store.name,
    get: async (key) => openIfThere(key, await store.get(key)),
    getSync: (key) => openIfThere(key, store.getSync(key)),
    has: (key) => store.has(key),
    put: (key, value, options) => store.put(key, encrypt(secret, key, value), options),
    del: (key, options) => store.del(key, options),
    batch: (writes, options) => store.batch(writes.map(close), options),
    keys: (range) => store.keys(range),
    async *entries(range) {
      for await (const [key, box] of store.entries(range)) yield [key, open(key, box)]
    },
  }
}
