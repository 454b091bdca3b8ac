import { expect } from 'chai'
import { MemoryDatastore } from 'datastore-core'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { freePort, holdPort } from '../../../helpers/ports.ts'
import { addressOf, openTopic, patience, TestMesh, until, untilLinked } from './mesh.ts'

describe('network: two members', () => {
  let mesh: TestMesh

  before(async () => {
    mesh = await TestMesh.create(['full', 'full', 'full', 'full', 'full', 'full'])
  })

  afterEach(() => mesh.stopAll())

  it('connect, exchange status and gossip, over Noise and over TLS', async () => {
    // Others for each: those who know each other would dial from both sides.
    for (const [transport, host, first] of [
      ['noise', '/ip4/127.0.0.1', 0],
      ['tls', '/dns4/localhost', 2],
    ] as const) {
      const topic = openTopic('/t')
      const a = await mesh.start(first, { topics: [openTopic('/t')], config: { transport } })
      const b = await mesh.start(first + 1, { topics: [topic], config: { transport } })
      const peerId = await a.connect(addressOf(b).replace('/ip4/127.0.0.1', host), patience())
      expect(peerId).to.equal(mesh.seat(first + 1).peerId)
      await until(() => a.status(peerId) !== undefined && b.status(mesh.seat(first).peerId) !== undefined)
      expect(a.status(peerId)).to.include({ role: 'full', cell: 'cell0', name: `node${first + 1}`, version: '0.1.0' })
      await untilLinked('/t', a, b)
      await a.publish('/t', Uint8Array.of(1, 2, 3))
      await until(() => topic.delivered.length === 1)
      expect(topic.delivered[0]?.author.toString()).to.equal(mesh.seat(first).peerId)
      const row = (await a.peers()).find((each) => each.peerId === peerId)
      expect(row).to.include({ connected: true, relayed: false, direction: 'outbound', version: '0.1.0' })
      await mesh.stopAll()
    }
  })

  it('are listed and counted without a walk through the address book', async () => {
    const [a, b] = [await mesh.start(4), await mesh.start(5)]
    await a.connect(addressOf(b), patience())
    a.libp2p.peerStore.all = () => expect.fail('all peers were read')
    const rows = await a.peers()
    const row = rows.find(({ connected }) => connected)
    expect(row!.addresses.map((address) => `${address}/p2p/${row!.peerId}`)).to.include(addressOf(b))
    expect(a.peerCounts()).to.deep.equal({ connected: 1, known: rows.length })
    await mesh.stop(b)
    await until(() => a.peerCounts().connected === 0)
    expect(a.peerCounts().known).to.equal(rows.length)
  })

  it('listen no more when they are stopped in the middle of their start', async () => {
    const port = await freePort()
    const [asked, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const datastore = new MemoryDatastore()
    const get = datastore.get.bind(datastore)
    datastore.get = async (key) => {
      if (node.libp2p.status !== 'starting') return get(key)
      asked.resolve()
      await answer.promise
      return get(key)
    }
    const node: Network = await mesh.make(0, { datastore, config: { listen: [`/ip4/127.0.0.1/tcp/${port}`] } })
    const start = node.start().catch(() => undefined)
    await asked.promise
    const stop = node.stop()
    answer.resolve()
    await Promise.all([start, stop])
    const { isHeld, release } = await holdPort(port)
    await release()
    expect(isHeld).to.equal(true)
  })

  it('listen no more when a service refuses to stop', async () => {
    const port = await freePort()
    const node = await mesh.make(0, { config: { listen: [`/ip4/127.0.0.1/tcp/${port}`] } })
    await node.start()
    const refusal = new Error('not now')
    node.pubsub.beforeStop = () => Promise.reject(refusal)
    const failure = await node.stop().catch((error: unknown) => error)
    const { isHeld, release } = await holdPort(port)
    await Promise.all([release(), node.libp2p.components.stop()])
    expect([failure, isHeld]).to.deep.equal([refusal, true])
  })

  it('listen no more after a stop on a full disk, and leave no service running', async () => {
    const datastore = new MemoryDatastore()
    const port = await freePort()
    const node = await mesh.make(0, { datastore, config: { listen: [`/ip4/127.0.0.1/tcp/${port}`] } })
    await node.start()
    const full = new Error('the disk is full')
    datastore.put = () => Promise.reject(full)
    mesh.seat(0).store.put = () => Promise.reject(full)
    datastore.batch = () => ({ put: () => undefined, delete: () => undefined, commit: () => Promise.reject(full) })
    const failure = await node.stop().catch((error: unknown) => error)
    expect(failure, 'it says so').to.equal(full)
    expect(node.libp2p.status).to.equal('stopped')
    const { isHeld, release } = await holdPort(port)
    await release()
    expect(isHeld).to.equal(true)
  })
})
