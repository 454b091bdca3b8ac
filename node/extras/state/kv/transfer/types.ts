export interface Entry {
  key: Buffer
  value: Buffer
  /** 16 hexadecimal digits. */
  lease?: string
  /** When the key is deleted, in Unix milliseconds. */
  expires?: number
}

export interface Lease {
  id: string
  /** The remaining seconds. */
  ttl: number
  grantedTtl: number
}

/** Keys in ascending order. A lease comes before the first key that has it. */
export type Item = Entry | Lease

/** The keys of one revision. They can be read more than once. */
export interface Source {
  revision: number
  items(): AsyncIterable<Item>
}

export interface Page {
  revision: number
  entries: Entry[]
  more: boolean
}

/** A cell or an etcd cluster. Both report errors with the codes of the key store. */
export interface KeyStore {
  name: string
  /** @returns why the store would refuse the entry */
  obstacle?(entry: Entry): string | undefined
  /** @param end - excluded; empty for no end */
  page(from: Buffer, end: Buffer, limit: number, revision?: number): Promise<Page>
  /** @returns undefined if the lease has ended */
  lease(id: string): Promise<Lease | undefined>
  grant(id: string, ttl: number): Promise<unknown>
  /** Moves the store past a revision. etcd has no such call. */
  advance?(revision: number): Promise<unknown>
  /** Writes all entries or none. */
  put(entries: readonly Entry[]): Promise<unknown>
}

export const isLease = (item: Item): item is Lease => 'id' in item

export const secondsUntil = (time: number): number => Math.max(1, Math.ceil((time - Date.now()) / 1000))
