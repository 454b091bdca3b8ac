import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { dcutr, multicodec } from '@libp2p/dcutr'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { DCUTR_PROTOCOL } from '../../../../node/mesh/network/reach/hole-punch.ts'
import { componentsOf, replacing } from '../../../../node/mesh/network/patches/libp2p.ts'
import { dialBackLine } from '../../../../protocols/reach/index.ts'
import { freePort } from '../../../helpers/ports.ts'
import { addressOf, patience, TestMesh, until } from './mesh.ts'

/** Each test fails when an upgrade of libp2p changes a private part that node/mesh/network/reach relies on. */
describe('network: the private parts of libp2p', () => {
  let mesh: TestMesh

  beforeEach(async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
  })

  afterEach(() => mesh.stopAll())

  it('every dial goes through dialPeer, and tells when its handshake begins', async () => {
    const [a, b] = [await mesh.start(0), await mesh.start(1)]
    const queue = componentsOf(a.libp2p).connectionManager.dialQueue
    const [dialPeer, jobs, events] = [queue.dialPeer, [], []]
    queue.dialPeer = (job, signal) => (jobs.push([...job.multiaddrs]), dialPeer(job, signal))
    await a.libp2p.dial(multiaddr(addressOf(b)), { onProgress: ({ type }) => events.push(type) })
    expect(jobs[0]).to.deep.equal([addressOf(b)])
    expect(events).to.include('upgrader:encrypt-outbound-connection')
    expect(await a.libp2p.getConnections()[0].muxer.ping()).to.be.a('number')
  })

  it('a dial goes on to the next address, and reports why each one failed', async () => {
    const [a, b] = [await mesh.start(0), await mesh.start(1)]
    const ports = [await freePort(), await freePort()]
    const dead = ports.map((port) => multiaddr(`/ip4/127.0.0.1/tcp/${port}/p2p/${b.libp2p.peerId}`))
    const failure = await a.libp2p.dial(dead).catch((error) => error)
    expect(failure.errors.map(({ code }) => code)).to.deep.equal(['ECONNREFUSED', 'ECONNREFUSED'])
    expect((await a.libp2p.dial([...dead, multiaddr(addressOf(b))])).status).to.equal('open')
  })

  it('a node announces exactly our list, and starts on a host without one of the address families', async () => {
    const listen = ['/ip4/127.0.0.1/tcp/0', '/ip6/2001:db8::1/tcp/0']
    const node = await mesh.start(0, { config: { listen, announce: ['/ip4/10.0.0.1/tcp/1', '/ip4/192.0.2.1/tcp/1'] } })
    expect(node.addresses().map((address) => address.split('/')[2])).to.deep.equal(['192.0.2.1', '10.0.0.1'])
    expect(componentsOf(node.libp2p).transportManager.getAddrs()).to.have.length(1)
  })

  it('two sockets that were both dialled, from given ports, become one connection with a client and a server', async () => {
    const nodes = [await mesh.start(0), await mesh.start(1)]
    const sockets: Socket[] = []
    const joiner = createServer((socket) => {
      if (sockets.push(socket.on('error', () => undefined)) === 2) sockets[0].pipe(sockets[1]).pipe(sockets[0])
    }).listen(0, '127.0.0.1')
    await once(joiner, 'listening')
    try {
      const ports = [await freePort(), await freePort()]
      const connections = await Promise.all(
        nodes.map(({ libp2p }, at) => {
          const target = `/ip4/127.0.0.1/tcp/${joiner.address().port}/p2p/${nodes[1 - at].libp2p.peerId}`
          const options = { signal: patience(), initiator: at === 0, localPort: ports[at] }
          return componentsOf(libp2p).transportManager.dial(multiaddr(target), options)
        }),
      )
      expect(sockets.map(({ remotePort }) => remotePort)).to.have.members(ports)
      expect(connections.map(({ direction }) => direction)).to.deep.equal(['outbound', 'inbound'])
      for (const [at, { libp2p }] of nodes.entries())
        expect(await libp2p.services.ping.ping(nodes[1 - at].libp2p.peerId)).to.be.a('number')
    } finally {
      for (const socket of sockets) socket.destroy()
      joiner.close()
    }
  })

  it('a dial takes any port when its own is taken', async () => {
    const [a, b] = [await mesh.start(0), await mesh.start(1)]
    a.reach.localPort = () => Number(addressOf(a).split('/')[4])
    expect(await a.connect(addressOf(b), patience())).to.equal(mesh.seat(1).peerId)
  })

  it('the first bytes of an inbound socket can be read before the handshake', async () => {
    const node = await mesh.start(0)
    const seen: string[] = []
    node.reach.takesSocket = (bytes) => seen.push(String(bytes)) > 0
    const line = dialBackLine(new Uint8Array(16), 18_789)
    const socket = connect(Number(addressOf(node).split('/')[4]), '127.0.0.1').on('error', () => undefined)
    socket.resume().write(line)
    await until(() => socket.closed)
    expect(seen).to.deep.equal([line])
  })

  it('dcutr runs unstarted on our addresses and our dialler, and makes one end the server', async () => {
    expect(multicodec).to.equal(DCUTR_PROTOCOL)
    const nodes = [await mesh.start(0), await mesh.start(1)]
    const dials = []
    const [leader, follower] = nodes.map(({ libp2p }, at) => {
      const openConnection = async (addresses, { initiator }) => (dials[at] = { to: addresses.join(), initiator })
      const own = {
        addressManager: { getAddresses: () => [multiaddr(`/ip4/44.0.0.${at + 1}/tcp/20000`)] },
        peerStore: { get: async () => ({ addresses: [] }) },
        connectionManager: { openConnection },
      }
      return dcutr({ retries: 1, timeout: 60_000 })(replacing(componentsOf(libp2p), own))
    })
    const keptOpen = (connection) => replacing(connection, { close: async () => undefined })
    const handler = (stream, connection) => follower.handleIncomingUpgrade(stream, keptOpen(connection))
    await nodes[1].libp2p.handle(DCUTR_PROTOCOL, handler, { force: true })
    await leader.upgradeInbound(keptOpen(await nodes[0].libp2p.dial(multiaddr(addressOf(nodes[1])))))
    await until(() => dials[1] !== undefined)
    expect(dials).to.deep.equal([
      { to: '/ip4/44.0.0.2/tcp/20000', initiator: false },
      { to: '/ip4/44.0.0.1/tcp/20000', initiator: undefined },
    ])
  })
})
