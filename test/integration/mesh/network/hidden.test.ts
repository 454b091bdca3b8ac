import { once } from 'node:events'
import { createServer } from 'node:net'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { HOP_PROTOCOL, MAX_CIRCUITS_PER_SOURCE } from '../../../../node/mesh/network/limits.ts'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { askDialBack } from '../../../../protocols/reach/index.ts'
import { readFrames, writeFrame } from '../../../../protocols/shared/frames.ts'
import { addressOf, openTopic, patience, TestMesh, until } from './mesh.ts'

const idOf = (node: Network): string => node.libp2p.peerId.toString()
const holders = (relay: Network): string[] => [...relay.libp2p.services.relay.reservations.keys()].map(String)

/** The status codes of circuit relay 2. */
const [OK, RESERVATION_REFUSED, PERMISSION_DENIED, NO_RESERVATION] = [100, 200, 202, 204]

/** Sends a relay one message of its protocol, written by hand as a hostile member would. @returns the status */
async function hop(from: Network, relay: Network, to?: { node: Network; address?: string }): Promise<number> {
  const field = (number: number, bytes: Iterable<number>) => [(number << 3) | 2, [...bytes].length, ...bytes]
  const address = to?.address === undefined ? [] : field(2, multiaddr(to.address).bytes)
  const message = to
    ? [8, 1, ...field(2, [...field(1, to.node.libp2p.peerId.toMultihash().bytes), ...address])]
    : [8, 0]
  const stream = await from.libp2p.dialProtocol(relay.libp2p.peerId, HOP_PROTOCOL, { maxOutboundStreams: 100 })
  const answer = readFrames(stream, { maxFrameBytes: 4096 }).next()
  await writeFrame(stream, Uint8Array.from(message))
  // The status is the last field, a varint of one or two bytes.
  const [before, last] = (await answer).value.slice(-2)
  return before > 127 ? (before & 127) + 128 * last : last
}

describe('network: hidden nodes', () => {
  let mesh: TestMesh

  afterEach(() => mesh.stopAll())

  const hidden = (seat: number, relays: Network[], options = {}) =>
    mesh.start(seat, { ...options, config: { listen: [], bootstrap: relays.map(addressOf) } })

  it('of every role keep a place at two members, and replace one that is lost', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full', 'full', 'witness', 'relay'])
    const servers = await Promise.all([0, 1, 2].map((seat) => mesh.start(seat)))
    const nodes = await Promise.all([3, 4, 5].map((seat) => hidden(seat, servers)))
    await until(() => nodes.every((node) => node.relays().length === 2))
    for (const node of nodes) {
      expect(node.reachability).to.equal('hidden')
      expect(node.addresses().filter((address) => address.includes('/p2p-circuit'))).to.have.length(2)
    }
    expect(servers.flatMap((server) => server.relays())).to.deep.equal([])
    const lost = servers.find((server) => idOf(server) === nodes[0].relays()[0])!
    await mesh.stop(lost)
    const left = servers.filter((server) => server !== lost).map(idOf)
    await until(() => nodes.every((node) => left.every((id) => node.relays().includes(id))))
  })

  it('of different operators meet by their peer ids at the only reachable full node', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'], 1)
    const server = await mesh.start(0)
    const [a, b] = [await hidden(1, [server]), await hidden(2, [server])]
    await until(() => a.relays().length + b.relays().length === 2)
    await a.connect(idOf(b), patience())
    await until(() => a.link(idOf(b))?.reachability === 'hidden')
    expect(a.link(idOf(b))?.kind).to.equal('relayed')
    expect(a.link(idOf(server))).to.include({ kind: 'direct', reachability: 'local' })
    expect(a.reachSummary()).to.deep.include({ relays: ['node0'], links: { direct: 1, punched: 0, relayed: 1 } })
  })

  it('move to a direct connection when there is one, and gossip outlives the relay', async () => {
    mesh = await TestMesh.create(['relay', 'light', 'light', 'full'])
    const relay = await mesh.start(0)
    const topics = [openTopic('/t'), openTopic('/t')]
    const a = await hidden(1, [relay], { topics: [topics[0]] })
    const b = await mesh.start(2, { topics: [topics[1]], config: { bootstrap: [addressOf(relay)] } })
    await until(() => a.relays().length === 1)
    await b.connect(a.addresses()[0], patience())
    for (const [one, other] of [
      [a, b],
      [b, a],
    ])
      await until(() => one.libp2p.getConnections(other.libp2p.peerId).every(({ direct }) => direct))
    await mesh.stop(relay)
    for (const [from, { delivered }] of [
      [b, topics[0]],
      [a, topics[1]],
    ]) {
      await until(async () => {
        await from.publish('/t', Uint8Array.of(1))
        return delivered.length > 0
      })
    }
    expect(a.link(idOf(b))?.kind).to.equal('direct')
  })

  it('are not relayed for when network.relay.enabled is false', async () => {
    mesh = await TestMesh.create(['full'])
    const relay = { enabled: false, maxReservations: 16, maxDurationMs: 1000, maxDataBytes: 1024 }
    const server = await mesh.start(0, { config: { relay } })
    expect(server.libp2p.getProtocols()).not.to.include(HOP_PROTOCOL)
  })

  describe('and a hostile member', () => {
    const limited = (maxReservations: number, enabled = true) => ({
      relay: { enabled, maxReservations, maxDurationMs: 3_600_000, maxDataBytes: 1 << 20 },
    })
    /** It takes no place by itself. */
    async function hostile(seat: number, relay: Network): Promise<Network> {
      const node = await mesh.start(seat, { config: { listen: [], ...limited(1, false) } })
      await node.connect(addressOf(relay), patience())
      return node
    }

    it('cannot make a relay or a dial-back reach an address of its choice', async () => {
      mesh = await TestMesh.create(['full', 'full', 'full'])
      let calls = 0
      const outside = createServer((socket) => void (calls++, socket.destroy())).listen(0, '127.0.0.1')
      await once(outside, 'listening')
      try {
        const { port } = outside.address()
        const relay = await mesh.start(0)
        const [node, absent] = [await hostile(1, relay), await mesh.make(2)]
        const address = `/ip4/127.0.0.1/tcp/${port}`
        expect(await hop(node, relay, { node: absent, address })).to.equal(NO_RESERVATION)
        expect(await hop(node, relay)).to.equal(OK)
        expect(await hop(node, relay, { node, address })).to.equal(OK)
        const [connection] = node.libp2p.getConnections(relay.libp2p.peerId)
        const answer = await askDialBack(connection, { nonce: new Uint8Array(16), ports: [port] }, patience())
        expect(answer).to.deep.equal({ type: 'declined' })
        expect(calls).to.equal(0)
      } finally {
        outside.close()
      }
    })

    it('gets no place beyond the limit or outside its cell, and a place is free again when its holder leaves', async () => {
      mesh = await TestMesh.create(['full', 'light', 'light', 'light', 'full'], 3)
      const relay = await mesh.start(0, { config: limited(1) })
      const [first, second, foreign] = await Promise.all([1, 2, 3].map((seat) => hostile(seat, relay)))
      expect(await hop(foreign, relay)).to.equal(PERMISSION_DENIED)
      for (let renewal = 0; renewal < 3; renewal++) expect(await hop(first, relay)).to.equal(OK)
      expect(await hop(second, relay)).to.equal(RESERVATION_REFUSED)
      expect(holders(relay)).to.deep.equal([idOf(first)])
      await mesh.stop(first)
      await until(() => holders(relay).length === 0)
      expect(await hop(second, relay)).to.equal(OK)
    })

    it('gets no more circuits than the limit', async () => {
      mesh = await TestMesh.create(['full', 'full', 'full'])
      const relay = await mesh.start(0)
      const [target, node] = [await hidden(1, [relay]), await hostile(2, relay)]
      await until(() => target.relays().length === 1)
      const asked = Array.from({ length: MAX_CIRCUITS_PER_SOURCE + 8 }, () => hop(node, relay, { node: target }))
      const statuses = await Promise.all(asked.map((status) => status.catch(() => 0)))
      expect(statuses.filter((status) => status === OK).length).to.be.at.most(MAX_CIRCUITS_PER_SOURCE)
      expect(target.relays()).to.deep.equal([idOf(relay)])
    })
  })
})
