import { expect } from 'chai'
import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { peerIdFromString } from '@libp2p/peer-id'
import type { KadDHT } from '@libp2p/kad-dht'
import { writeFrame } from '../../../../protocols/shared/frames.ts'
import { sender } from '../../../../node/mesh/network/dht/dht-datastore.ts'
import { providerMessage } from '../../../../node/mesh/network/dht/provider-message.ts'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { addressOf, patience, TestMesh, until } from './mesh.ts'

const root = (n: number) => CID.createV1(0x55, createDigest(0x12, createHash('sha256').update(`root ${n}`).digest()))

const ROOTS = 600

describe('network: discovery', () => {
  let mesh: TestMesh

  afterEach(() => mesh.stopAll())

  it('who knows one member finds all others and the holders of a root, a light node too', async () => {
    mesh = await TestMesh.create(['full', 'witness', 'full', 'full', 'relay', 'light'])
    const nodes: Network[] = []
    for (let i = 0; i < 6; i++) {
      const bootstrap = i === 0 ? [] : [addressOf(nodes[i - 1] as Network)]
      nodes.push(await mesh.start(i, { config: { bootstrap } }))
    }
    await until(() => nodes.every(({ libp2p }) => libp2p.getPeers().length === 5))
    nodes[0]?.provide(root(1))
    nodes[2]?.provide(root(1))
    const holders = async (): Promise<string[]> => {
      const found = new Set<string>()
      const search = nodes[5]?.findProviders(root(1), AbortSignal.timeout(5000)) ?? []
      for await (const { peerId } of search) found.add(peerId)
      return [...found].sort()
    }
    const expected = [mesh.seat(0).peerId, mesh.seat(2).peerId].sort()
    await until(async () => (await holders()).join() === expected.join())
  })

  it('a lonely node asks nobody, and tells its roots when somebody comes', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const lonely = await mesh.start(0)
    for await (const _ of lonely.findProviders(root(2), AbortSignal.timeout(5000))) expect.fail('nobody is there')
    lonely.provide(root(2))
    const other = await mesh.start(1, { config: { bootstrap: [addressOf(lonely)] } })
    await until(async () => {
      for await (const { peerId } of other.findProviders(root(2), AbortSignal.timeout(2000))) {
        return peerId === mesh.seat(0).peerId
      }
      return false
    })
  })

  it('many roots at once are all told, and none is left to be told again', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
    const holder = await mesh.start(0)
    for (const at of [1, 2]) await mesh.start(at, { config: { bootstrap: [addressOf(holder)] } })
    await until(() => holder.libp2p.getPeers().length === 2)
    for (let n = 0; n < ROOTS; n++) holder.provide(root(n))
    const told = async (at: number): Promise<number> => {
      let count = 0
      for await (const { key, value } of mesh.seat(at).datastore.query({ prefix: '/dht/provider' }))
        if (key.toString().endsWith(mesh.seat(0).peerId) && value[0] !== 0) count += 1
      return count
    }
    for (const at of [0, 1, 2]) await until(async () => (await told(at)) === ROOTS)
  })

  it('a root of another hash than sha2-256 holds up none of those that come with it', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const holder = await mesh.start(0)
    holder.provide(CID.createV1(0x55, createDigest(0x13, createHash('sha512').update('root').digest())))
    holder.provide(root(1))
    await mesh.start(1, { config: { bootstrap: [addressOf(holder)] } })
    const kept = () => Readable.from(mesh.seat(1).datastore.queryKeys({ prefix: '/dht/provider' })).toArray()
    await until(async () => (await kept()).length === 1)
  })

  it('a root that nobody was told of is told after a restart, and no more when it is gone', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const lonely = await mesh.start(0)
    const kept = async () => {
      const times: (number | undefined)[] = []
      for await (const { value } of mesh.seat(0).datastore.query({ prefix: '/dht/provider' })) times.push(value[0])
      return times
    }
    lonely.provide(root(3))
    await until(async () => (await kept()).join() === '0')
    await lonely.stop()
    let isHere = true
    const again = await mesh.start(0, { holds: async () => isHere })
    const other = await mesh.start(1, { config: { bootstrap: [addressOf(again)] } })
    const found = async (at: Network): Promise<boolean> => {
      for await (const { peerId } of at.findProviders(root(3), AbortSignal.timeout(2000)))
        return peerId === mesh.seat(0).peerId
      return false
    }
    await until(() => found(other))
    await until(async () => !(await kept()).includes(0))
    isHere = false
    for await (const _ of again.findProviders(root(3), AbortSignal.timeout(2000)));
    expect(await kept()).to.deep.equal([])
  })

  it('the DHT keeps no records of unknown kinds, public keys among them', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const server = await mesh.start(0)
    const client = await mesh.start(1)
    await client.connect(addressOf(server), patience())
    const { dht } = client.libp2p.services as unknown as { dht: KadDHT }
    await until(() => (dht as unknown as { routingTable: { size: number } }).routingTable.size === 1)
    for (const namespace of ['pk', 'other']) {
      // The client would otherwise refuse to send the record.
      ;(dht as any).validators[namespace] = () => undefined
      const key = Buffer.concat([
        Buffer.from(`/${namespace}/`),
        peerIdFromString(mesh.seat(1).peerId).toMultihash().bytes,
      ])
      const events = await namesOf(dht.put(key, Uint8Array.of(1), { signal: patience() }))
      expect(events).to.include('QUERY_ERROR')
    }
    let kept = 0
    for await (const _ of mesh.seat(0).datastore.queryKeys({ prefix: '/dht/record' })) kept += 1
    expect(kept).to.equal(0)
  })

  it('the DHT knows who brings it a value', async () => {
    mesh = await TestMesh.create(['full', 'full'])
    const senders: (string | undefined)[] = []
    const dhtNamespaces = { test: { validate: () => void senders.push(sender.getStore()), sequence: () => 1n } }
    const server = await mesh.start(0, { dhtNamespaces })
    const accepting = { test: { ...dhtNamespaces.test, validate: () => undefined } }
    const client = await mesh.start(1, { dhtNamespaces: accepting, config: { bootstrap: [addressOf(server)] } })
    await until(async () => (await client.records.put(Buffer.from('/test/x'), Uint8Array.of(1), patience())) === 1)
    expect(new Set(senders)).to.deep.equal(new Set([mesh.seat(1).peerId]))
  })

  it('a node that has just started waits for its first peer before it says that there is no value', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
    const dhtNamespaces = { test: { validate: () => undefined, sequence: () => 1n } }
    const options = { dhtNamespaces, config: { bootstrap: [addressOf(await mesh.start(0, { dhtNamespaces }))] } }
    const [author, key] = [await mesh.start(1, options), Buffer.from('/test/x')]
    await until(async () => (await author.records.put(key, Uint8Array.of(7), patience())) === 1)
    const [found] = await (await mesh.start(2, options)).records.get(key, patience())
    expect(found?.[0]).to.equal(7)
  })

  it('a flood of provider records is kept to 1,000, and honest ones still get through', async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
    const server = await mesh.start(0)
    const flooder = await mesh.start(1, { config: { bootstrap: [addressOf(server)] } })
    await until(() => flooder.libp2p.getPeers().length === 1)
    const own = flooder.libp2p.peerId
    const addresses = flooder.libp2p.getMultiaddrs()
    const stream = await flooder.libp2p.dialProtocol(server.libp2p.peerId, `/kairos/${mesh.meshId}/kad/1.0.0`)
    for (let i = 0; i < 3000; i++) {
      await writeFrame(stream, providerMessage(root(i), own, addresses))
    }
    const stored = async (id: string) => {
      let count = 0
      for await (const key of mesh.seat(0).datastore.queryKeys({ prefix: '/dht/provider' })) {
        if (key.toString().endsWith(id)) count += 1
      }
      return count
    }
    await until(async () => (await stored(own.toString())) === 1000)
    const honest = await mesh.start(2, { config: { bootstrap: [addressOf(server)] } })
    honest.provide(root(5000))
    await until(async () => (await stored(mesh.seat(2).peerId)) === 1)
    expect(await stored(own.toString())).to.equal(1000)
  })
})

async function namesOf(events: AsyncIterable<{ name: string }>): Promise<string[]> {
  const names: string[] = []
  for await (const { name } of events) names.push(name)
  return names
}
