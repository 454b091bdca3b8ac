import type { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { MAX_STARTED_FACTOR } from './constants.ts'
import { ReadAhead } from './read-ahead.ts'

/** Gives the checked bytes of a block, from here or from the mesh. */
export interface GetBlock {
  (cid: CID, signal: AbortSignal): Promise<Uint8Array>
  /** The caller keeps nothing of these bytes, not even a view: their memory may be freed at once. */
  release?: (bytes: Uint8Array) => void
  /** As `release`, once a socket has sent this part of a block. Only a reader that sends all it reads has this. */
  releaseWhenSent?: (part: Uint8Array) => void
  /** Whether the call that returned these bytes has itself stored them durably. */
  hasStored?: (bytes: Uint8Array) => boolean
  /** Fetches distinct blocks together, and stores them durably. It may leave out any of them, for whatever reason. */
  storeRun?: (cids: readonly CID[], signal: AbortSignal, onStored?: OnStored) => Promise<StoredRun>
  /** As `storeRun`, for new roots, which only some of the holders may have yet. */
  fetchRoots?: (cids: readonly CID[], signal: AbortSignal) => Promise<StoredRun>
}

/** Reports a block as soon as it is durable, because the rest of its run can take minutes on a slow line. */
export type OnStored = (cid: CID, bytes: number) => void

/** The sizes of the blocks that a run has stored. */
export type StoredRun = ReadonlyMap<CID, number>

/** A block to visit, with what its parent knows about it. */
export interface Visit<Context> {
  cid: CID
  context: Context
}

export interface Visited<Context, Output> {
  output: Output[]
  /** Visited next, in this order, before anything that was already waiting. */
  children: Visit<Context>[]
}

/** A pure function that interprets a block for this traversal. If it throws, the traversal ends with that error. */
export type Visitor<Context, Output> = (bytes: Uint8Array, visit: Visit<Context>) => Visited<Context, Output>

interface Pending<Context> extends Visit<Context> {
  bytes?: Promise<Uint8Array> | undefined
}

/**
 * Visits a DAG depth first, parents before children, and reads ahead of the consumer as far as `read-ahead.ts` allows. The
 * exporter of ipfs-unixfs would read a whole file for a slow consumer. What was read ahead waits while new children come
 * before it, so there may be MAX_STARTED_FACTOR times as many blocks of both. `get` may be called twice for a block.
 */
export async function* traverse<Context, Output>(
  root: Visit<Context>,
  options: { get: GetBlock; visit: Visitor<Context, Output>; signal: AbortSignal },
): AsyncGenerator<Output> {
  const abandoned = new AbortController()
  const signal = anySignal([options.signal, abandoned.signal])
  const stack: Pending<Context>[] = [{ ...root }]
  const started = new Set<Pending<Context>>()
  const ahead = new ReadAhead(() => {
    for (const pending of started) {
      // Nobody else has seen the bytes of a leaf, whereas a node may come from a cache.
      if (pending.cid.code === RAW) pending.bytes!.then(options.get.release).catch(() => undefined)
      pending.bytes = undefined
    }
    started.clear()
  })
  const start = (pending: Pending<Context>): Promise<Uint8Array> => {
    const bytes = options.get(pending.cid, signal)
    // The block is awaited later, or never if the consumer leaves first.
    bytes.then(
      (block) => pending.bytes === bytes && ahead.hold(block),
      () => undefined,
    )
    started.add(pending)
    return (pending.bytes = bytes)
  }
  try {
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      const block = next.bytes ?? start(next)
      const { blocks } = ahead
      const window = Math.max(0, stack.length - blocks)
      for (let i = stack.length - 1; i >= window && started.size < MAX_STARTED_FACTOR * blocks; i--) {
        const later = stack[i]!
        if (later.bytes === undefined) start(later)
      }
      const bytes = await block
      started.delete(next)
      ahead.take(bytes)
      const { output, children } = options.visit(bytes, next)
      for (let i = children.length - 1; i >= 0; i--) stack.push({ ...children[i]! })
      if (output.length === 0) continue
      ahead.pause()
      yield* output
      ahead.resume()
    }
  } finally {
    abandoned.abort()
    ahead.release()
  }
}
