import type { z } from 'zod'
import type { FeatureRequest, Tree } from '../../../../consensus/cell-state/index.ts'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

interface Agreed {
  cell: CellState
  entries(tree: Tree): Iterable<readonly [string, string]>
  request(key: string, text: string | null): FeatureRequest
}

/**
 * A small map of JSON values under a prefix of keys. A cell agrees on it if `agreed` is given; otherwise the node keeps it
 * in its own store. Reading needs no quorum, so that a node can still tell that the quorum is lost.
 */
export class SharedMap<T> {
  readonly #prefix: string
  readonly #schema: z.ZodType<T>
  readonly #store: Sublevel
  readonly #agreed: Agreed | undefined
  readonly #local = new Map<string, string>()

  constructor(prefix: string, schema: z.ZodType<T>, store: Sublevel, agreed?: Agreed) {
    this.#prefix = prefix
    this.#schema = schema
    this.#store = store
    this.#agreed = agreed
  }

  async open(): Promise<void> {
    if (this.#agreed !== undefined) return
    for await (const [key, value] of this.#store.entries({ gte: `map/${this.#prefix}`, lt: `map/${this.#prefix}\x7f` }))
      this.#local.set(Buffer.from(key).toString().slice('map/'.length), Buffer.from(value).toString())
  }

  /** Waits until this node has every change that was agreed before the call. */
  async catchUp(): Promise<void> {
    await this.#agreed?.cell.read()
  }

  /** Entries that this version cannot read are left out. */
  all(): Map<string, T> {
    const found = new Map<string, T>()
    for (const [key, text] of this.#agreed?.entries(this.#agreed.cell.tree) ?? this.#local) {
      if (!key.startsWith(this.#prefix)) continue
      const parsed = this.#schema.safeParse(jsonIn(text))
      if (parsed.success) found.set(key.slice(this.#prefix.length), parsed.data)
    }
    return found
  }

  /** @param value - null deletes the entry */
  async set(name: string, value: T | null): Promise<void> {
    const key = this.#prefix + name
    const text = value === null ? null : JSON.stringify(value)
    if (this.#agreed !== undefined) await this.#agreed.cell.submit(this.#agreed.request(key, text))
    else if (text === null) {
      await this.#store.del(`map/${key}`)
      this.#local.delete(key)
    } else {
      await this.#store.put(`map/${key}`, Buffer.from(text))
      this.#local.set(key, text)
    }
  }
}
