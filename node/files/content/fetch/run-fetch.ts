import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { BlocksClient } from '../../../../protocols/blocks/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { LinkedAbort } from '../../../../protocols/shared/linked-abort.ts'
import { freeBuffer } from '../../../base/host/block-buffers.ts'
import type { Block, BlockStore } from '../blocks/index.ts'
import { ASK_CHECK_MS, IDLE_HEDGE_MS, SILENT_HEDGE_MS } from '../constants.ts'
import type { OnStored } from '../dag.ts'

/** So much is stored at once. It must be less than what a stream lets wait for the store (MAX_UNSTORED_BYTES). */
const GROUP_BYTES = 8 * 1_048_576
const LATE = new CodedError('E_ABORTED', 'the holder of the run is silent or slow')

interface RunInit {
  client: Pick<BlocksClient, 'want' | 'silentMs'>
  store: Pick<BlockStore, 'putRun'>
  peer: PeerId
  signal: AbortSignal
  silenceMs?: number | undefined
  /** Whether another holder could send the blocks now. */
  isOtherIdle(): boolean
  onStored: OnStored
  /** Called while the run takes long although its holder is sending. */
  onBusy?: (() => void) | undefined
}

type Failure = 'late' | 'wrong' | undefined

/**
 * Asks one holder for a run of blocks, and stores them together. The run goes on for as long as the holder sends, unless
 * it is slow and another is idle. It never throws, because the fetch of a single block meets the same fault again, and
 * explains it.
 */
export async function fetchRun(cids: readonly CID[], init: RunInit): Promise<Failure> {
  const { client, store, peer, signal, silenceMs = SILENT_HEDGE_MS } = init
  const [ended, begunMs, unanswered] = [new LinkedAbort(signal), performance.now(), new Set(cids)]
  const groups = new Groups(store, init.onStored)
  let failure: Failure
  const look = (): void => {
    groups.write()
    const [silentMs, ageMs] = [client.silentMs(peer), performance.now() - begunMs]
    if (silentMs >= silenceMs || (ageMs >= IDLE_HEDGE_MS && init.isOtherIdle())) ended.abort(LATE)
    // A run begins with no silence, so only one that is older than the silence shows that bytes have come.
    else if (silentMs + ASK_CHECK_MS < ageMs) init.onBusy?.()
  }
  const timer = setInterval(look, Math.min(ASK_CHECK_MS, silenceMs))
  /** @returns when the block is stored, so that the stream reads no faster than the disk writes */
  const answer = (cid: CID, bytes?: Uint8Array): Promise<void> | undefined => {
    if (!unanswered.delete(cid)) return undefined
    const stored = bytes && groups.add({ cid, bytes })
    if (unanswered.size > 0) return stored
    clearInterval(timer)
    groups.write()
    return stored
  }
  const want = async (cid: CID): Promise<void> => {
    try {
      await client.want(peer, cid, { take: async (bytes) => answer(cid, bytes), signal: ended.signal })
    } catch (error) {
      if (error === LATE) failure ??= 'late'
      if (codeOf(error) === 'E_BLOCKS_WRONG') failure = 'wrong'
    }
    void answer(cid)
  }
  await Promise.all(cids.map(want))
  await groups.written()
  ended.unlink()
  return failure
}

/** Collects the blocks that share a write. */
class Groups {
  readonly #store: RunInit['store']
  readonly #onStored: OnStored
  readonly #writes: Promise<void>[] = []
  #open = newGroup()

  constructor(store: RunInit['store'], onStored: OnStored) {
    this.#store = store
    this.#onStored = onStored
  }

  /** @returns when the block's write has ended, whatever the outcome */
  add(block: Block): Promise<void> {
    const group = this.#open
    group.blocks.push(block)
    if ((group.bytes += block.bytes.length) >= GROUP_BYTES) this.write()
    return group.done.promise
  }

  write(): void {
    const { blocks, done } = this.#open
    if (blocks.length === 0) return
    this.#open = newGroup()
    this.#writes.push(this.#put(blocks).then(done.resolve, () => done.resolve()))
  }

  written(): Promise<unknown> {
    return Promise.all(this.#writes)
  }

  async #put(blocks: Block[]): Promise<void> {
    await this.#store.putRun(blocks)
    for (const { cid, bytes } of blocks) {
      this.#onStored(cid, bytes.length)
      freeBuffer(bytes)
    }
  }
}

function newGroup(): { blocks: Block[]; bytes: number; done: PromiseWithResolvers<void> } {
  return { blocks: [], bytes: 0, done: Promise.withResolvers() }
}
