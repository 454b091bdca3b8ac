import { once } from 'node:events'
import { mock } from 'node:test'
import { gossipsub } from '@libp2p/gossipsub'
import { KEEP_ALIVE, type Libp2p } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { dhtService } from '../../../../node/mesh/network/dht/dht.ts'
import { baseServices } from '../../../../node/mesh/network/libp2p-options.ts'
import { countTraffic, delaySending } from '../../../../node/mesh/network/patches/connection-parts.ts'
import { offerToSites } from '../../../../node/mesh/network/patches/gossip-offers.ts'
import { askForNeighbours, skipUpkeepWhile } from '../../../../node/mesh/network/patches/kad-dht.ts'
import { reusePeerIds, skipRedials } from '../../../../node/mesh/network/patches/libp2p.ts'
import { gateGossip } from '../../../../node/mesh/network/patches/limit-gates.ts'
import { nodeMuxer } from '../../../../node/mesh/network/transport/muxer.ts'
import { meshNoise } from '../../../../node/mesh/network/transport/noise.ts'
import { connect, until } from '../../../helpers/network/libp2p-pair.ts'
import { patience } from './mesh.ts'

const HOUR_MS = 3_600_000

describe('network: the patches on the real libraries', () => {
  const nodes: Libp2p[] = []
  afterEach(async () => {
    mock.reset()
    await Promise.all(nodes.splice(0).map((node) => node.stop()))
  })

  async function start(services = {}) {
    const node = await createLibp2p({
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [meshNoise()],
      streamMuxers: [nodeMuxer()],
      connectionMonitor: { enabled: false },
      services: { ...baseServices(), ...services },
    })
    nodes.push(node)
    return node
  }

  /** In low power, the DHT looks nothing up by itself. */
  const startDht = async () =>
    start({ dht: await dhtService({ meshId: 'mesh', mode: 'server', namespaces: {}, isLowPower: true }) })

  it('count the bytes of a connection, and hold them back while it is delayed', async () => {
    const [a, b] = [await start(), await start()]
    const accepted = Promise.withResolvers()
    await b.handle('/test', accepted.resolve)
    const [ours, theirs] = [await a.dialProtocol(b.getMultiaddrs(), '/test'), await accepted.promise]
    let [sent, received] = [0, 0]
    countTraffic(a.getConnections()[0], { sent: (bytes) => (sent += bytes), received: (bytes) => (received += bytes) })
    const release = delaySending(a, HOUR_MS)
    ours.send(new Uint8Array(10_000))
    theirs.send(new Uint8Array(20_000))
    await until(() => ours.readBufferLength === 20_000)
    const early = theirs.readBufferLength
    release()
    await until(() => theirs.readBufferLength === 10_000)
    expect(early).to.equal(0)
    expect(sent).to.be.within(10_000, 15_000)
    expect(received).to.be.within(20_000, 25_000)
  })

  it('redial a tagged peer unless it is skipped, and list peers by the ids of their connections', async () => {
    const [node, skipped, kept] = [await start(), await start(), await start()]
    skipRedials(node, (peerId) => skipped.peerId.equals(peerId))
    reusePeerIds(node)
    for (const peer of [skipped, kept]) {
      await connect(node, peer)
      await node.peerStore.merge(peer.peerId, { tags: { [KEEP_ALIVE]: {} } })
      node.getConnections(peer.peerId)[0].abort(new Error('hung up'))
    }
    await until(() => node.getConnections(kept.peerId).length === 1 && node.getDialQueue().length === 0)
    expect(node.getPeers()).to.have.members([node.getConnections(kept.peerId)[0].remotePeer])
  })

  it('learn of a neighbour from the DHT without a dial, and look nothing up while upkeep is skipped', async () => {
    const [node, guide, far] = [await startDht(), await startDht(), await startDht()]
    const { dht } = node.services
    for (const one of [node, far]) await connect(one, guide)
    await until(() => guide.services.dht.routingTable.size === 2 && dht.routingTable.size === 1)
    let isSkipped = true
    skipUpkeepWhile(dht, () => isSkipped)
    await askForNeighbours(dht, node.peerId, guide.peerId, patience())
    await until(() => node.peerStore.has(far.peerId))
    const requests = mock.method(dht.network, 'sendRequest').mock
    await dht.querySelf.querySelf()
    await node.services.ping.ping(guide.peerId)
    expect([requests.callCount(), node.getDialQueue().length, node.getPeers().length]).to.deep.equal([0, 0, 1])
    isSkipped = false
    await dht.querySelf.querySelf()
    expect(requests.callCount()).to.be.above(0)
  })

  it('offer a message to every site, although gossipsub would choose one', async () => {
    // Without a mesh, a message travels only by the offers of one heartbeat.
    const noMesh = { D: 0, Dlo: 0, Dout: 0, floodPublish: false, allowPublishToZeroTopicPeers: true }
    const pubsub = gossipsub({ ...noMesh, Dlazy: 1, mcacheGossip: 1, heartbeatInterval: 50, mcacheLength: 1000 })
    const [full, ...sites] = [await start({ pubsub }), await start({ pubsub }), await start({ pubsub })]
    const source = full.services.pubsub
    offerToSites(source, () => true)
    mock.method(source, 'getRandomGossipPeers', () => new Set())
    for (const { services } of nodes) services.pubsub.subscribe('topic')
    for (const site of sites) await connect(site, full)
    await until(() => source.getSubscribers('topic').length === 2 && source.streamsOutbound.size === 2)
    const heard = sites.map(({ services }) => once(services.pubsub, 'message', { signal: patience() }))
    expect((await source.publish('topic', Uint8Array.of(7))).recipients).to.deep.equal([])
    expect((await Promise.all(heard)).map(([{ detail }]) => detail.data[0])).to.deep.equal([7, 7])
  })

  it('let a limited neighbour subscribe only to the topics that it may hear', async () => {
    const [node, limited] = [await start({ pubsub: gossipsub() }), await start({ pubsub: gossipsub() })]
    const [allowed, { pubsub }] = ['/kairos/pace/1/mesh', node.services]
    gateGossip(pubsub, { meshId: 'mesh', limitOf: () => ['chain.read'] } as never)
    for (const topic of ['forbidden', allowed]) limited.services.pubsub.subscribe(topic)
    await connect(limited, node)
    await until(() => pubsub.getSubscribers(allowed).length === 1)
    expect(pubsub.getSubscribers('forbidden')).to.deep.equal([])
  })
})
