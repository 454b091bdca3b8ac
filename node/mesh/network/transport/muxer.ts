import type { StreamMuxerFactory } from '@libp2p/interface'
import { BFT_PROTOCOL } from '../../../../protocols/bft/constants.ts'
import { BLOCKS_PROTOCOL } from '../../../../protocols/blocks/constants.ts'
import { BULK_CALLS_PROTOCOL } from '../../../../protocols/calls/constants.ts'
import { LANE_PROTOCOLS } from '../../../../protocols/lane/constants.ts'
import { RAFT_PROTOCOL } from '../../../../protocols/raft/constants.ts'
import * as limits from '../limits.ts'
import { patchedYamux, type BulkOptions } from '../patches/yamux.ts'

/** A search fetches the block that it finds over bitswap. */
const BITSWAP_PROTOCOL = '/ipfs/bitswap/1.2.0'

export const URGENT_PROTOCOLS = [RAFT_PROTOCOL, BFT_PROTOCOL]

/** The stream muxer of a node, with its limits. */
export function nodeMuxer(findLimit?: BulkOptions['findLimit']): () => StreamMuxerFactory {
  return patchedYamux(
    {
      maxInboundStreams: 256,
      maxOutboundStreams: 256,
      maxEarlyStreams: 10,
      streamOptions: {
        // A window below the read buffer, so that a paused stream holds the sender and is not reset.
        initialStreamWindowSize: 262_144,
        maxStreamWindowSize: limits.MAX_STREAM_WINDOW_BYTES,
        maxReadBufferLength: 2_097_152,
        // 4 MiB breaks bitswap.
        maxWriteBufferLength: 16_777_216,
        inactivityTimeout: 30_000,
      },
    },
    {
      protocols: [BLOCKS_PROTOCOL, ...LANE_PROTOCOLS, BITSWAP_PROTOCOL, BULK_CALLS_PROTOCOL],
      urgentProtocols: URGENT_PROTOCOLS,
      connectionBudgetBytes: limits.CONNECTION_WINDOW_BUDGET_BYTES,
      nodeBudgetBytes: limits.NODE_WINDOW_BUDGET_BYTES,
      findLimit,
    },
  )
}
