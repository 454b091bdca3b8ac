import { withBitswap } from '@helia/bitswap'
import type { BlockBroker, Helia } from '@helia/interface'
import type { ComponentLogger, Libp2p, PeerId } from '@libp2p/interface'
import type { Blockstore } from 'interface-blockstore'
import type { Datastore } from 'interface-datastore'
import type { CID } from 'multiformats/cid'
import type { MemberPorts } from './block-service.ts'
import { MAX_MESSAGE_BYTES, MAX_WANTS_PER_PEER } from './constants.ts'
import { CellFirst, type SearchPorts, type WantList } from './fetch/cell-first.ts'
import { createRouter, routedProviders, type FindProviders } from './fetch/routing.ts'

type HeliaOnLibp2p = Parameters<typeof withBitswap>[0]
/** The documented `maxWantlistSize` has no effect, because the code reads the one declared here. */
type BitswapOptions = NonNullable<Parameters<typeof withBitswap>[1]> & {
  maxWantListSize: number
  sendWantlistDebounce: number
}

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
  // A search of other cells takes two rounds of wants.
  sendWantlistDebounce: 2,
  // A light node that nobody can dial is reached through a relay, content included.
  runOnLimitedConnections: true,
}

type Served = Pick<Blockstore, 'has' | 'get'>

/** The private members of the broker that are used here (workarounds.md). */
interface Broker {
  bitswap: {
    wantList: WantList
    /** The first message of a peer makes its ledger, which keeps the block store that is set at that time. */
    peerWantLists: { blockstore: Served; receiveMessage(peer: PeerId, message: unknown): void }
  }
}

export interface BlockExchangeInit {
  libp2p: Libp2p
  blockstore: Blockstore
  datastore: Datastore
  /** The default asks libp2p's content routing. */
  findProviders?: FindProviders | undefined
  search: SearchPorts
  filterFor: MemberPorts['filterFor']
  log: ComponentLogger
}

export interface BlockExchange {
  helia: Helia
  cellFirst: CellFirst
  /** Tells bitswap that a block can now be sent to the peers that wait for it. */
  announce(cid: CID): void
}

/**
 * Starts Helia with bitswap on our running libp2p: `@helia/libp2p` takes a configuration of its own, not a running node.
 */
export async function startBlockExchange(init: BlockExchangeInit): Promise<BlockExchange> {
  const { createHeliaLight } = await import('./helia-light.ts')
  const bare = createHeliaLight({ blockstore: init.blockstore, datastore: init.datastore, logger: init.log })
  const { findProviders = routedProviders.bind(undefined, init.libp2p.contentRouting) } = init
  let blockBrokers: BlockBroker[] = []
  // Helia passes its components to the factory of a router, and bitswap joins this list when it starts.
  bare.addRouter((components: { blockBrokers: BlockBroker[] }) => {
    blockBrokers = components.blockBrokers
    return createRouter(findProviders, init.libp2p.peerStore, (cid, signal) => cellFirst.untilWide(cid, signal))
  })
  const guarded = Promise.withResolvers<void>()
  const libp2p = holdingStreams(init.libp2p, guarded.promise)
  const helia = withBitswap(Object.assign(bare, { libp2p }) as HeliaOnLibp2p, BITSWAP)
  await helia.start()
  const { wantList, peerWantLists } = (blockBrokers[0] as unknown as Broker).bitswap
  filterBlocks(peerWantLists, init.filterFor)
  const cellFirst: CellFirst = new CellFirst(wantList, init.search)
  guarded.resolve()
  const log = init.log.forComponent('kairos:content')
  return {
    helia,
    cellFirst,
    announce(cid) {
      for (const broker of blockBrokers) {
        broker.announce?.(cid).catch((error: unknown) => log.error('could not announce %c - %e', cid, error))
      }
    },
  }
}

/** Bitswap would send each peer whatever it asks for. */
function filterBlocks(lists: Broker['bitswap']['peerWantLists'], filterFor: MemberPorts['filterFor']): void {
  const [all, receiveMessage] = [lists.blockstore, lists.receiveMessage.bind(lists)]
  lists.receiveMessage = (peer, message) => {
    lists.blockstore = {
      has: async (cid, options) => (await filterFor?.(peer)?.(cid)) !== false && all.has(cid, options),
      get: (cid, options) => all.get(cid, options),
    }
    receiveMessage(peer, message)
  }
}

/** Bitswap takes streams while it starts, which is before its blocks can be filtered. */
function holdingStreams(libp2p: Libp2p, until: Promise<void>): Libp2p {
  const handle: Libp2p['handle'] = (protocols, handler, options) =>
    libp2p.handle(protocols, (stream, connection) => until.then(() => handler(stream, connection)), options)
  return new Proxy(libp2p, {
    get(target, key) {
      const value: unknown = key === 'handle' ? handle : Reflect.get(target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
