import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { checkWalkable, isLeaf, linksOf, traverse, type GetBlock } from '../../../files/content/index.ts'
import type { Tenant } from './commands.ts'

/** A block costs a row in several indexes, however small it is. */
const MIN_BLOCK_BYTES = 256
const MAX_NEW_BLOCKS = 1_048_576
const SWEEP_ROWS = 4096
/** A recount keeps so many rows in memory. Beyond them it begins a new round, and writes every row again. */
const MAX_RECOUNT_ROWS = 524_288

interface Total extends Pick<Tenant, 'added' | 'freed'> {
  /** Only rows of this round count. Older rows still tell the size of a block, so a recount reads no leaf. */
  round: string
  bytes: number
}

/** `walked` lists the codecs under which everything below the block is counted. A link with the raw codec ends a walk. */
type Row = [round: string, size: number, walked: number[]]

/** What a root adds to a ledger. */
export interface Addition {
  bytes: number
  rows: Map<string, Row>
}

/** While a recount has its `rows` in memory, only they count, and those in the store just tell sizes. */
interface View {
  rows: Map<string, Row> | undefined
}

const newRound = (): string => randomUUID().slice(0, 8)

export interface Walk {
  get: GetBlock
  signal: AbortSignal
  /** Called with the cost of each new block. It throws to end the walk. */
  charge?: (bytes: number) => void
}

interface Recount extends Walk {
  /** Returns the roots whose first block nobody has. */
  lostAmong(roots: readonly string[]): Promise<ReadonlySet<string>>
}

/**
 * Counts the distinct blocks of one tenant. The ledger is a cache on one node: it follows from the agreed roots, and is
 * brought up to date when another node has changed them.
 */
export class Ledger {
  readonly #store: Sublevel
  readonly #cell: string
  #total: Total

  constructor(store: Sublevel, cell: string) {
    this.#store = store
    this.#cell = cell
    const stored = store.getSync(cell)
    this.#total = stored === undefined ? { round: '', bytes: 0, added: '', freed: '' } : dagCbor.decode(stored)
  }

  get bytes(): number {
    return this.#total.bytes
  }

  /** Changes whenever an earlier measurement may have become wrong. */
  get version(): object {
    return this.#total
  }

  async catchUp({ added, freed }: Tenant, roots: () => string[], walk: Recount): Promise<void> {
    if (this.#total.added === added && this.#total.freed === freed) return
    if (this.#total.freed === freed) {
      for await (const addition of this.#additionsOf(roots(), walk)) await this.add(addition, '')
      return this.add({ bytes: 0, rows: new Map() }, added)
    }
    // The total matches no mark until the recount has ended, so one that is cut off is repeated.
    this.#total = { round: this.#total.round || newRound(), bytes: 0, added: '', freed: '' }
    await this.add({ bytes: 0, rows: new Map() }, '')
    await this.#recount(roots(), walk)
    this.#total = { ...this.#total, freed }
    await this.add({ bytes: 0, rows: new Map() }, added)
  }

  /** Counts all roots in memory, and writes only the rows that differ, so that dropping a version writes little. */
  async #recount(roots: readonly string[], walk: Recount): Promise<void> {
    const counted: Addition = { bytes: 0, rows: new Map() }
    const view: View = { rows: counted.rows }
    for await (const addition of this.#additionsOf(roots, walk, view)) {
      if (view.rows === undefined) {
        await this.add(addition, '')
        continue
      }
      counted.bytes += addition.bytes
      for (const [hash, row] of addition.rows) counted.rows.set(hash, row)
      if (counted.rows.size <= MAX_RECOUNT_ROWS) continue
      this.#total = { ...this.#total, round: newRound() }
      for (const row of counted.rows.values()) row[0] = this.#total.round
      await this.add(counted, '')
      view.rows = undefined
    }
    if (view.rows === undefined) return this.#deleteRows(([round]) => round !== this.#total.round)
    await this.#deleteRows((row, hash) => {
      const isCounted = counted.rows.has(hash)
      if (isDeepStrictEqual(counted.rows.get(hash), row)) counted.rows.delete(hash)
      return !isCounted
    })
    await this.add(counted, '')
  }

  /** Yields what each root adds. The caller must count an addition before it asks for the next. */
  async *#additionsOf(roots: readonly string[], walk: Recount, view?: View): AsyncGenerator<Addition> {
    let lost: ReadonlySet<string> | undefined
    for (const [at, root] of roots.entries()) {
      walk.signal.throwIfAborted()
      if (lost?.has(root)) continue
      // A root that has lost a block must not stop the tenant from sending it again.
      const addition = await this.measure(root, walk, view).catch(() => walk.signal.throwIfAborted())
      if (addition === undefined)
        lost ??= await walk.lostAmong(roots.slice(at + 1).filter((one) => !this.#knows(one, view)))
      else if (addition.rows.size > 0) yield addition
    }
  }

  /** Fetches what a root adds, and writes nothing. */
  async measure(text: string, { get, signal, charge }: Walk, view?: View): Promise<Addition> {
    const { round } = this.#total
    const addition: Addition = { bytes: 0, rows: new Map() }
    const rowOf = (cid: CID): Row | undefined => addition.rows.get(keyOf(cid.multihash.bytes)) ?? this.#read(cid, view)
    const count = (cid: CID, size: number): void => {
      const row = rowOf(cid)
      const walked = row?.[0] === round ? row[2] : undefined
      addition.rows.set(keyOf(cid.multihash.bytes), [round, size, [...(walked ?? []), cid.code]])
      if (walked !== undefined) return
      addition.bytes += Math.max(size, MIN_BLOCK_BYTES)
      charge?.(Math.max(size, MIN_BLOCK_BYTES))
    }
    const queued = new Set<string>()
    const mustRead = (cid: CID): boolean => {
      const row = rowOf(cid)
      if (queued.has(keyOf(cid.bytes)) || (row?.[0] === round && (isLeaf(cid) || row[2].includes(cid.code))))
        return false
      if (queued.add(keyOf(cid.bytes)).size > MAX_NEW_BLOCKS && charge !== undefined)
        throw new CodedError('E_DAG_TOO_LARGE', `${text} has more than ${MAX_NEW_BLOCKS} new blocks; pin it in parts`)
      if (row === undefined || !isLeaf(cid)) return true
      count(cid, row[1])
      return false
    }
    const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
      count(cid, bytes.byteLength)
      const links = isLeaf(cid) ? [] : linksOf(cid, bytes).filter(mustRead)
      return { output: [], children: links.map((link) => ({ cid: link, context: undefined })) }
    }
    const root = CID.parse(text)
    checkWalkable(root)
    if (mustRead(root)) await traverse({ cid: root, context: undefined }, { get, visit, signal }).next()
    return addition
  }

  /** @param added - the tenant's mark that the ledger then matches */
  async add({ bytes, rows }: Addition, added: string): Promise<void> {
    const total = { ...this.#total, bytes: this.#total.bytes + bytes, added }
    const put = (key: string | Uint8Array, value: unknown): Write => ({
      type: 'put',
      key,
      value: dagCbor.encode(value),
    })
    const writes = [...rows].map(([hash, row]) => put(this.#keyOf(Buffer.from(hash, 'latin1')), row))
    await this.#store.batch([...writes, put(this.#cell, total)], { sync: false })
    this.#total = total
  }

  async clear(): Promise<void> {
    this.#total = { round: '', bytes: 0, added: '', freed: '' }
    await this.#store.del(this.#cell)
    await this.#deleteRows(() => true)
  }

  /** Whether a root has been counted, or can be counted without reading it. */
  #knows(root: string, view: View | undefined): boolean {
    const cid = CID.parse(root)
    const row = this.#read(cid, view)
    return row !== undefined && (isLeaf(cid) || row[0] === this.#total.round)
  }

  #keyOf(multihash: Uint8Array): Uint8Array {
    return Buffer.concat([Buffer.from(`${this.#cell}:`), multihash])
  }

  #read({ multihash }: CID, view: View | undefined): Row | undefined {
    const counted = view?.rows?.get(keyOf(multihash.bytes))
    if (counted !== undefined) return counted
    const stored = this.#store.getSync(this.#keyOf(multihash.bytes))
    const row = stored && dagCbor.decode<Row>(stored)
    return row && view?.rows ? ['', row[1], []] : row
  }

  async #deleteRows(isOld: (row: Row, hash: string) => boolean): Promise<void> {
    const writes: Write[] = []
    for await (const [key, value] of this.#store.entries({ gte: `${this.#cell}:`, lt: `${this.#cell};` })) {
      if (isOld(dagCbor.decode(value), keyOf(key.subarray(this.#cell.length + 1)))) writes.push({ type: 'del', key })
      if (writes.length === SWEEP_ROWS) await this.#store.batch(writes.splice(0), { sync: false })
    }
    if (writes.length > 0) await this.#store.batch(writes, { sync: false })
  }
}
