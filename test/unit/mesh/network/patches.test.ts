import { readdirSync, readFileSync } from 'node:fs'
import { expect } from 'chai'

const NETWORK = 'node/mesh/network'
const GOSSIP = '@libp2p/gossipsub/gossipsub'
const MUXER = '@libp2p/yamux/muxer'

/** For each module of a library, the code that shows its fault, and the private members that the patch uses. */
type Quotes = Record<string, string[]>

const PATCHES: Record<string, [reason: string, Quotes]> = {
  'address-book': [
    'a known address keeps its first date, and each stream rewrites the record of its peer',
    {
      '@libp2p/peer-store/index': [
        'this.store = new PersistentStore(',
        'this.store.getWriteLock(',
        'this.store.merge(',
      ],
      '@libp2p/peer-store/store': ['async load(', 'async save(', 'async patch(', 'async *all('],
      '@libp2p/peer-store/utils/to-peer-pb': ['?.observed ?? Date.now()'],
    },
  ],
  'connection-parts': [
    'a connection offers no ping of its muxer, and does not tell how it was closed',
    {
      'libp2p/connection': ['this.maConn = init.maConn', 'this.muxer = init.muxer'],
      [MUXER]: ['async ping(', 'this.localGoAway = reason', 'this.remoteGoAway = reason'],
    },
  ],
  'gossip-forwarding': [
    'copies of gossip take most of the CPU time of a small mesh',
    { [GOSSIP]: ['this.selectPeersToPublish(topic, opts?.floodPublish)', 'reportMessageValidationResult(msgId,'] },
  ],
  'gossip-numbering': [
    'messages are numbered by a clock that may be wrong',
    {
      '@libp2p/gossipsub/utils/buildRawMessage': ['seqnoCounter = BigInt(Date.now())', 'privateKey.sign(bytes)'],
      [GOSSIP]: ['await this.msgIdFn(msg)', 'this.mcache.put({ msgId, msgIdStr }, rawMsg, true)'],
    },
  ],
  'gossip-offers': [
    'a site may never be offered a message',
    { [GOSSIP]: ['this.doEmitGossip(topic, ', 'gossipFactor * candidateToGossip.size'] },
  ],
  'gossip-timers': [
    'two timers of their own wake an idle node every second',
    {
      [GOSSIP]: ['setTimeout(this.runHeartbeat, constants.GossipsubHeartbeatInitialDelay)', 'async heartbeat()'],
      '@libp2p/gossipsub/score/peer-score': ['this._backgroundInterval = setInterval(() => { this.background(); }'],
    },
  ],
  'kad-dht': [
    'the DHT dials more peers than a site or a node in low power may have, and its records miss some of the closest peers',
    {
      '@libp2p/kad-dht/content-fetching/index': ['this.peerRouting.getClosestPeers(key, {'],
      '@libp2p/kad-dht/content-routing/index': ['this.peerRouting.getClosestPeers(target, options)'],
      '@libp2p/kad-dht/query/query-path': ['uint8ArrayXorCompare(closerPeerXor, peerXor) !== -1'],
      '@libp2p/kad-dht/kad-dht': ['this.onPeerConnect(peerData)', 'this.querySelf = ', 'this.routingTableRefresh = '],
      '@libp2p/kad-dht/network': ['async *sendRequest(to, msg, options)'],
      '@libp2p/kad-dht/query-self': ['this.peerRouting.getClosestPeers('],
      '@libp2p/kad-dht/routing-table/refresh': [
        'async afterStart()',
        'clearTimeout(this.refreshTimeoutId)',
        'this.peerRouting.getClosestPeers(',
      ],
    },
  ],
  'key-cache': [
    'importing the key takes three quarters of the time of a signature',
    { '@libp2p/crypto/keys/ed25519/index': ['const obj = crypto.createPrivateKey({'] },
  ],
  libp2p: [
    'addresses are dialled one after another, near peers are redialled, and listing peers parses their ids',
    {
      'libp2p/libp2p': ['this.components = ', 'const peerSet = new PeerSet()'],
      'libp2p/connection-manager/index': ['this.dialQueue = ', 'this.reconnectQueue = ', 'setMaxConnections('],
      'libp2p/connection-manager/dial-queue': ['this.dialPeer(options, signal)', 'for (const address of addrsToDial)'],
      'libp2p/connection-manager/reconnect-queue': ['this.maybeReconnect(evt.detail)'],
    },
  ],
  'limit-gates': [
    'the limits of a member must hold for every stream, gossip frame and DHT message',
    {
      'libp2p/registrar': ['return this.middleware.get(protocol) ?? []'],
      'libp2p/connection': ['registrar.getMiddleware(muxedStream.protocol)'],
      '@libp2p/kad-dht/rpc/index': ['this.handleMessage(connection.remotePeer, message)'],
      [GOSSIP]: ['this.handleReceivedRpc(peerId, rpc)'],
    },
  ],
  listeners: [
    'a listener that is closed while it starts keeps its port',
    { '@libp2p/tcp/listener': ['if (!this.server.listening || this.status.code !== TCPListenerStatusCode.ACTIVE)'] },
  ],
  relay: [
    'circuits use the oldest connection, add listeners and count as limited, and a renewal keeps its timer',
    {
      '@libp2p/circuit-relay-v2/transport/index': [
        'this.reservationStore = ',
        'relayConnection = relayConnections[0]',
        'transportManager.listen([connection.remoteAddr',
        'limits: limits.getLimits()',
      ],
      '@libp2p/circuit-relay-v2/server/reservation-store': ['>= this.maxReservations', 'reservation.signal.reset('],
    },
  ],
  tcp: [
    'each piece of a message is a packet of its own',
    { '@libp2p/tcp/socket-to-conn': ['this.socket = init.socket', 'sendData(data)', 'this.socket.write(buf)'] },
  ],
  watchdog: [
    'a graylisted peer stays connected',
    { [GOSSIP]: ['dumpPeerScoreStats()', 'return score >= this.opts.scoreThresholds.graylistThreshold'] },
  ],
  'web-sockets': [
    'neither the sockets before their upgrade nor the messages are limited',
    {
      '@libp2p/websockets/listener': [
        'this.server = net.createServer(',
        'this.wsServer = new ws.WebSocketServer({ noServer: true })',
        'this.wsServer.handleUpgrade(req, socket, head,',
      ],
    },
  ],
  yamux: [
    'every frame is answered with a window update',
    {
      [MUXER]: ['this._newStream('],
      '@libp2p/yamux/stream': ['this.recvWindowCapacity >= this.recvWindow && flags === 0', '["Paused"] = 5'],
    },
  ],
  'yamux-decoder': [
    'a frame of up to 4 GiB is kept until it is whole',
    { [MUXER]: ['this.decoder.emitFrames(buf)'], '@libp2p/yamux/decode': ['frameSize += header.length'] },
  ],
  'yamux-pacer': [
    'votes wait behind a whole window of blocks',
    {
      [MUXER]: ['this.handlePingResponse(header.length)', 'sendPing(pingId'],
      '@libp2p/yamux/stream': ['sendData(buf)'],
    },
  ],
  'yamux-window': [
    'the windows of all streams have no common limit',
    { '@libp2p/yamux/stream': ['Math.min(this.recvWindow * 2, this.maxStreamWindowSize)'] },
  ],
}

const OF_CONTENT: typeof PATCHES = {
  'bitswap-libp2p': [
    'a stream waits for its drain only the first time',
    {
      '@helia/bitswap/network': ['await stream.onDrain(options)'],
      '@libp2p/utils/abstract-message-stream': ['if (this.onDrainPromise == null)'],
    },
  ],
  helia: ['a block that arrives after its want is never sent', { 'helia/helia': ['this.blockBrokers = '] }],
  'helia-class': [
    'the entry of the package loads WebRTC',
    { 'helia/index': ["from '@helia/libp2p'"], 'helia/helia': ['export class Helia '] },
  ],
}

function sourceOf(module: string): string {
  const file = module.replace(/^((?:@[^/]+\/)?[^/]+)\/(.*)/, 'node_modules/$1/dist/src/$2.js')
  return readFileSync(file, 'utf8').replace(/\s+/g, ' ')
}

describe('the patches of libraries', () => {
  it('are all listed here, and no other file of the network casts a library to its internals', () => {
    expect(readdirSync(`${NETWORK}/patches`)).to.have.members(Object.keys(PATCHES).map((name) => `${name}.ts`))
    const casting = readdirSync(NETWORK, { recursive: true })
      .map((file) => file.replaceAll('\\', '/'))
      .filter(
        (file) =>
          /^(?!patches).*\.ts$/.test(file) && readFileSync(`${NETWORK}/${file}`, 'utf8').includes('as unknown as'),
      )
    // These three only give public values a type.
    expect(casting).to.have.members(['assemble.ts', 'operations.ts', 'transport/noise-crypto.ts'])
  })

  for (const [name, [reason, quotes]] of Object.entries({ ...PATCHES, ...OF_CONTENT }))
    it(`need ${name}.ts, because ${reason}`, () => {
      const changed = Object.entries(quotes).flatMap(([module, codes]) =>
        codes.filter((code) => !sourceOf(module).includes(code)).map((code) => `${module}: ${code}`),
      )
      expect(changed, 'the library has changed, so adapt the patch, or delete it if the reason is gone').to.deep.equal(
        [],
      )
    })
})
