import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { BlockStore } from '../blocks/index.ts'

/** The limit on bytes that are being written. It is enough to keep the disk busy. */
export const IN_FLIGHT_BYTES = 33_554_432
/** A pending write takes far more memory than a small block, and a large directory has tens of thousands of those. */
const MAX_WRITES = 512
/**
 * Writing a file takes a dozen turns of the event loop, so hashing large blocks back to back would leave the disk idle.
 */
const YIELD_FROM_BYTES = 262_144
/** Rows whose blocks are not stored yet. */
const MAX_ROWS = 256

/**
 * Blocks on their way to a store, so that their producer can continue meanwhile. The importer would wait for the disk
 * with each small file, and after each few blocks of a large one.
 */
export class InFlight {
  readonly #store: Pick<BlockStore, 'put'>
  readonly #onStored: (bytes: Uint8Array) => void
  #bytes = 0
  #writes = 0
  /** Resolves when all until now are stored. */
  #stored: Promise<void> = Promise.resolve()
  #failure: { error: unknown } | undefined
  #ended = Promise.withResolvers<void>()

  constructor(store: Pick<BlockStore, 'put'>, onStored: (bytes: Uint8Array) => void = () => {}) {
    this.#store = store
    this.#onStored = onStored
  }

  /** Resolves when there is room for the next one. @throws what an earlier one failed with */
  async put(cid: CID, bytes: Uint8Array): Promise<CID> {
    if (this.#failure !== undefined) throw this.#failure.error
    const { byteLength } = bytes
    this.#bytes += byteLength
    this.#writes += 1
    const write = this.#store
      .put(cid, bytes)
      .then(() => this.#onStored(bytes))
      .catch((error: unknown) => {
        this.#failure ??= { error }
        throw error
      })
      .finally(() => {
        this.#bytes -= byteLength
        this.#writes -= 1
        this.#ended.resolve()
        this.#ended = Promise.withResolvers()
      })
    this.#stored = Promise.all([this.#stored, write]).then(() => undefined)
    // The error is thrown by the next `put`, and by the rows.
    this.#stored.catch(() => undefined)
    while (this.#bytes > IN_FLIGHT_BYTES || this.#writes > MAX_WRITES) await this.#ended.promise
    if (byteLength >= YIELD_FROM_BYTES) await nextTurn()
    return cid
  }

  /** Yields each row when all blocks until then are stored, and reads on meanwhile. */
  async *rows<Row>(rows: AsyncIterable<Row>): AsyncGenerator<Row> {
    const source = rows[Symbol.asyncIterator]()
    const read = (): Promise<IteratorResult<Row>> => {
      const row = source.next()
      // The error is thrown when this row is reached. While many rows are queued, nothing else handles it.
      row.catch(() => undefined)
      return row
    }
    const waiting: { row: Row; stored: Promise<void> }[] = []
    let next: Promise<IteratorResult<Row>> | undefined = read()
    try {
      while (next !== undefined || waiting.length > 0) {
        const arriving = waiting.length < MAX_ROWS ? next : undefined
        const first = [waiting[0]?.stored, arriving].filter((promise) => promise !== undefined)
        const arrived = await Promise.race(first)
        if (typeof arrived !== 'object') yield waiting.shift()!.row
        else if (arrived.done === true) next = undefined
        else {
          waiting.push({ row: arrived.value, stored: this.#stored })
          next = read()
        }
      }
    } finally {
      // The importer is not awaited, because it may be waiting for input. Any block that it still puts is refused.
      this.#failure ??= { error: new CodedError('E_ABORTED', 'nobody waits for these blocks any more') }
      if (next !== undefined) source.return?.().catch(() => undefined)
      // A failed write does not cancel the others, and none may reach the store after the lease has been released.
      while (this.#writes > 0) await this.#ended.promise
    }
  }
}
