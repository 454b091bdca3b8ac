import { withBitswap } from '@helia/bitswap'
import type { BlockBroker, Helia, Router } from '@helia/interface'
import type { ComponentLogger, Libp2p } from '@libp2p/interface'
import type { Blockstore } from 'interface-blockstore'
import type { Datastore } from 'interface-datastore'
import type { CID } from 'multiformats/cid'
import { MAX_MESSAGE_BYTES, MAX_WANTS_PER_PEER } from './constants.ts'

type HeliaOnLibp2p = Parameters<typeof withBitswap>[0]
/** The documented `maxWantlistSize` has no effect, because the code reads the one declared here. */
type BitswapOptions = NonNullable<Parameters<typeof withBitswap>[1]> & { maxWantListSize: number }

const BITSWAP: BitswapOptions = {
  maxInboundStreams: 32,
  maxOutboundStreams: 64,
  maxIncomingMessageSize: MAX_MESSAGE_BYTES,
  maxOutgoingMessageSize: MAX_MESSAGE_BYTES,
  maxWantListSize: MAX_WANTS_PER_PEER,
  // One message of two blocks in this time: 0.9 Mbit/s, a poor uplink.
  messageReceiveTimeout: 20_000,
  messageSendTimeout: 20_000,
  messageSendConcurrency: 16,
  sendBlocksMaxQueueLength: 10,
  // Every message walks all wants that are not yet forgotten.
  doNotResendBlockWindow: 1_000,
  // A light node that nobody can dial is reached through a relay, content included.
  runOnLimitedConnections: true,
}

export interface BlockExchangeInit {
  libp2p: Libp2p
  blockstore: Blockstore
  datastore: Datastore
  router: Router
  log: ComponentLogger
}

export interface BlockExchange {
  helia: Helia
  /** Tells bitswap that a block can now be sent to the peers that wait for it. */
  announce(cid: CID): void
}

/**
 * Helia with bitswap on our running libp2p: `@helia/libp2p` takes a configuration of its own, not a running node.
 */
export async function createBlockExchange(init: BlockExchangeInit): Promise<BlockExchange> {
  const { createHeliaLight } = await import('./helia-light.ts')
  const bare = createHeliaLight({ blockstore: init.blockstore, datastore: init.datastore, logger: init.log })
  let blockBrokers: BlockBroker[] = []
  // Helia passes its components to the factory of a router, and bitswap joins this list when it starts.
  bare.addRouter((components: { blockBrokers: BlockBroker[] }) => {
    blockBrokers = components.blockBrokers
    return init.router
  })
  const helia = withBitswap(Object.assign(bare, { libp2p: init.libp2p }) as HeliaOnLibp2p, BITSWAP)
  const log = init.log.forComponent('kairos:content')
  return {
    helia,
    announce(cid) {
      for (const broker of blockBrokers) {
        broker.announce?.(cid).catch((error: unknown) => log.error('could not announce %c - %e', cid, error))
      }
    },
  }
}
