import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { BlocksClient } from '../../../../protocols/blocks/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { LinkedAbort } from '../../../../protocols/shared/linked-abort.ts'
import { freeBuffer } from '../../../base/host/block-buffers.ts'
import type { Block, BlockStore } from '../blocks/index.ts'
import type { StoredRun } from '../dag.ts'

/** What has not come by then is left to `BlockFetch`, which copes with slow and silent holders. */
const RUN_MS = 1500
/** So much is stored at once. It must be less than what a stream lets wait for the store (MAX_UNSTORED_BYTES). */
const GROUP_BYTES = 8 * 1_048_576
const LATE = new CodedError('E_ABORTED', 'the run of blocks took too long')

interface RunInit {
  client: Pick<BlocksClient, 'want'>
  store: Pick<BlockStore, 'putRun'>
  peer: PeerId
  signal: AbortSignal
  withinMs?: number | undefined
}

interface RunResult {
  stored: StoredRun
  failure: 'late' | 'wrong' | undefined
}

/**
 * Asks one holder for a run of blocks, and stores them together. It never fails, because the fetch of a single block
 * meets the same fault again, and explains it.
 */
export async function fetchRun(cids: readonly CID[], init: RunInit): Promise<RunResult> {
  const { client, store, peer, signal, withinMs = RUN_MS } = init
  const result = { stored: new Map<CID, number>(), failure: undefined as RunResult['failure'] }
  const ended = new LinkedAbort(signal)
  const timer = setTimeout(() => ended.abort(LATE), withinMs)
  const unanswered = new Set(cids)
  const writes: Promise<void>[] = []
  let group = newGroup()
  const write = async (blocks: Block[]): Promise<void> => {
    await store.putRun(blocks)
    for (const { cid, bytes } of blocks) {
      result.stored.set(cid, bytes.length)
      freeBuffer(bytes)
    }
  }
  /** @returns when the block is stored, so that the stream reads no faster than the disk writes */
  const answer = (cid: CID, bytes?: Uint8Array): Promise<void> | undefined => {
    if (!unanswered.delete(cid)) return undefined
    if (unanswered.size === 0) clearTimeout(timer)
    const { blocks, done } = group
    if (bytes !== undefined) blocks.push({ cid, bytes })
    if ((group.bytes += bytes?.length ?? 0) >= GROUP_BYTES || unanswered.size === 0) {
      group = newGroup()
      writes.push(write(blocks).then(done.resolve, done.resolve as () => void))
    }
    return done.promise
  }
  const want = async (cid: CID): Promise<void> => {
    try {
      await client.want(peer, cid, { take: async (bytes) => answer(cid, bytes), signal: ended.signal })
    } catch (error) {
      if (error === LATE) result.failure ??= 'late'
      if (codeOf(error) === 'E_BLOCKS_WRONG') result.failure = 'wrong'
    }
    void answer(cid)
  }
  await Promise.all(cids.map(want))
  await Promise.all(writes)
  ended.unlink()
  return result
}

function newGroup(): { blocks: Block[]; bytes: number; done: PromiseWithResolvers<void> } {
  return { blocks: [], bytes: 0, done: Promise.withResolvers() }
}
