import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { collect } from '../blocks/collect.ts'
import type { Cancels } from './cancels.ts'
import type { CellFirst } from './cell-first.ts'
import { ASK_CHECK_MS, REASK_MS } from '../constants.ts'

/**
 * Gets a block over bitswap from whoever has it: asks the own cell, and then other cells and the holders that the DHT
 * names, until one sends it. Ends by its signal, and then takes back the wants, which bitswap does not.
 *
 * @returns the block and who sent it. It is then stored, unless there is a `refusal` of the store.
 */
export async function searchBlock(
  cid: CID,
  { helia, cellFirst, cancels, signal }: { helia: Helia; cellFirst: CellFirst; cancels: Cancels; signal: AbortSignal },
): Promise<{ bytes: Uint8Array; sender: PeerId | undefined; refusal?: unknown }> {
  for (let roundMs = REASK_MS; ; roundMs *= 2) {
    signal.throwIfAborted()
    let sender: PeerId | undefined
    const onProgress = (event: { type: string; detail?: unknown }): void => {
      if (event.type === 'bitswap:block') sender = (event.detail as { sender: PeerId }).sender
    }
    let refused: Uint8Array | undefined
    const onRefused = (bytes: Uint8Array): void => void (refused = bytes)
    // The first round ends early if everybody has refused, so that a reader soon has a second answer.
    const cut = new AbortController()
    const look = (): unknown => roundMs === REASK_MS && cellFirst.isRefused(cid) && cut.abort()
    const [round, looking] = [anySignal([AbortSignal.timeout(roundMs), cut.signal]), setTimeout(look, ASK_CHECK_MS)]
    const end = cellFirst.begin(cid, roundMs > REASK_MS)
    try {
      const options = { signal: anySignal([signal, round]), onProgress, onRefused }
      const bytes = await collect(helia.blockstore.get(cid, options))
      void cancels.cancelAt(
        end().filter((peer) => !peer.equals(sender)),
        cid,
      )
      return { bytes, sender }
    } catch (error) {
      // A message may be lost, or taken for a repetition: once taken back, the want is new again.
      await cancels.cancelAt(end(), cid)
      signal.throwIfAborted()
      if (round.aborted) continue
      if (refused === undefined) throw error
      return { bytes: refused, sender, refusal: error }
    } finally {
      clearTimeout(looking)
    }
  }
}
