import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { BlockStore } from './block-store.ts'
import { isLarge, MAX_LARGE_AT_ONCE } from './large-records.ts'
import type { Block } from './options.ts'

/** A writer's window has room for this many runs: one that is gathered, and others that are written, synced and answered. */
const RUNS_IN_WINDOW = 4
/** No block waits longer than this for the rest of its run. */
const GATHER_MS = 100

/**
 * Stores a stream of large blocks in runs, each with one write and one sync. The first run's worth is stored block by block,
 * so that a small file never waits, and a small block, such as the root, ends the stream.
 *
 * @param windowBytes - how much the writer puts before it waits for an earlier put
 * @returns a `put` for this writer
 */
export function gatherRuns(
  store: Pick<BlockStore, 'put' | 'putRun'>,
  windowBytes: number,
): (cid: CID, bytes: Uint8Array) => Promise<unknown> {
  const runBytes = windowBytes / RUNS_IN_WINDOW
  let streamedBytes = 0
  let run:
    | (PromiseWithResolvers<void> & { blocks: Map<string, Block>; bytes: number; timer: NodeJS.Timeout })
    | undefined
  const flush = (): void => {
    clearTimeout(run?.timer)
    run?.resolve(store.putRun([...run.blocks.values()]))
    run = undefined
  }
  return (cid, bytes) => {
    const key = keyOf(cid.multihash.bytes)
    streamedBytes = isLarge(bytes.length) ? streamedBytes + bytes.length : 0
    // The blocks of a run must be distinct.
    if (streamedBytes <= runBytes || run?.blocks.get(key)?.cid.equals(cid) === false) {
      flush()
      return store.put(cid, bytes)
    }
    run ??= { ...Promise.withResolvers(), blocks: new Map(), bytes: 0, timer: setTimeout(flush, GATHER_MS) }
    const { promise, blocks } = run
    blocks.set(key, { cid, bytes })
    if ((run.bytes += bytes.length) >= runBytes || blocks.size === MAX_LARGE_AT_ONCE) flush()
    return promise
  }
}
