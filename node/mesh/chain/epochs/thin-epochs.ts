import type { PeerId } from '@libp2p/interface'
import { certificateCodec, openBlock, plain } from '../../../../consensus/chain/index.ts'
import { isThin, thinned } from '../../../../consensus/chain/thin-block.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { SyncClient, SyncEpoch } from '../../../../protocols/sync/index.ts'
import type { StoredEpoch } from '../chain.ts'

/** The number of peers that are asked for a whole epoch, and the time that each has. */
const MAX_ASKED = 3
const ANSWER_MS = 5000

/** Every follower asks for the same recent epochs, so each is thinned once. */
const thinBlocks = new WeakMap<Uint8Array, SyncEpoch>()

/** Prepares an epoch for a node that never builds a block, and so needs no vote extensions. */
export function thinEpoch({ height, block, certificate }: SyncEpoch): SyncEpoch {
  const thin = thinBlocks.get(block) ?? {
    height,
    block: thinned(block),
    certificate: certificateCodec.encode(plain(certificateCodec.decode(certificate))),
  }
  thinBlocks.set(block, thin)
  return thin
}

/** Fetches the lists that a thin epoch lacks, when somebody wants to see them. */
export class WholeEpochs {
  readonly #client: SyncClient
  readonly #peers: () => readonly PeerId[]
  #last: StoredEpoch | undefined

  constructor(client: SyncClient, peers: () => readonly PeerId[]) {
    this.#client = client
    this.#peers = peers
  }

  /** @throws {CodedError} E_EPOCH_THIN */
  async of(height: number, stored: StoredEpoch): Promise<StoredEpoch> {
    if (!isThin(stored.block)) return stored
    if (this.#last !== undefined && equalBytes(this.#last.value, stored.value)) return this.#last
    for (const peer of this.#peers().slice(0, MAX_ASKED)) {
      const block = await this.#ask(peer, height).catch(() => undefined)
      if (block === undefined) continue
      const opened = openBlock(block)
      if (typeof opened !== 'string' && equalBytes(opened.value, stored.value))
        return (this.#last = { ...stored, block })
    }
    throw new CodedError('E_EPOCH_THIN', `this node has epoch ${height} without its summaries, and no peer sent them`, {
      hint: `check with ${kairos('peers')} that a full node or a witness is connected, or run the command there`,
    })
  }

  async #ask(peer: PeerId, height: number): Promise<Uint8Array | undefined> {
    for await (const { block } of this.#client.range(peer, height, 1, AbortSignal.timeout(ANSWER_MS))) return block
    return undefined
  }
}
