import { expect } from 'chai'
import { wasClosedInOrder } from '../../../../node/mesh/network/index.ts'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { addressOf, patience, TestMesh, until } from './mesh.ts'
import { MemoryDatastore } from 'datastore-core'

describe('network: reconnection', () => {
  let mesh: TestMesh

  beforeEach(async () => {
    mesh = await TestMesh.create(['full', 'full', 'full'])
  })

  afterEach(() => mesh.stopAll())

  const peersOf = (node: Network) => node.libp2p.getPeers().length

  it('finds its peers again after all of them have restarted, without a bootstrap peer', async () => {
    const survivor = await mesh.start(0)
    const others = [await mesh.start(1), await mesh.start(2)]
    const listen = others.map((node) => [addressOf(node).split('/p2p/')[0] ?? ''])
    for (const other of others) await survivor.connect(addressOf(other), patience())
    await until(() => others.every(({ libp2p }) => survivor.status(libp2p.peerId.toString()) !== undefined))
    await Promise.all(others.map((node) => mesh.stop(node)))
    await until(() => peersOf(survivor) === 0)
    // They come back on the same addresses and know nobody.
    mesh.seat(1).store.clear()
    mesh.seat(2).store.clear()
    await mesh.start(1, { config: { listen: listen[0] ?? [] } })
    await mesh.start(2, { config: { listen: listen[1] ?? [] } })
    await until(() => peersOf(survivor) === 2, 40_000)
  })

  it('announces its stop to a peer that has dialled it', async () => {
    const [staying, leaving] = [await mesh.start(0), await mesh.start(1)]
    await staying.connect(addressOf(leaving), patience())
    await until(() => leaving.status(mesh.seat(0).peerId) !== undefined)
    const connections = staying.libp2p.getConnections()
    await mesh.stop(leaving)
    await until(() => peersOf(staying) === 0)
    expect(connections.map(wasClosedInOrder)).to.deep.equal([true])
  })

  it('finds the mesh again after its own restart from the peers kept on disk', async () => {
    const other = await mesh.start(1)
    const node = await mesh.start(0, { config: { bootstrap: [addressOf(other)] } })
    await until(() => node.status(mesh.seat(1).peerId) !== undefined && mesh.seat(0).store.has('peers'))
    await mesh.stop(node)
    mesh.seat(0).datastore = new MemoryDatastore()
    const restarted = await mesh.start(0)
    await until(() => peersOf(restarted) === 1)
  })

  it('dials a peer whose address it first learnt over a month ago', async () => {
    const { now } = Date
    const other = await mesh.start(1)
    const config = { bootstrap: [addressOf(other)] }
    try {
      for (const days of [0, 29, 31]) {
        Date.now = () => now() + days * 86_400_000
        const node = await mesh.start(0, { config })
        await until(() => node.status(mesh.seat(1).peerId) !== undefined, 20_000)
        await mesh.stop(node)
      }
    } finally {
      Date.now = now
    }
  })

  it('keeps dialling a bootstrap peer that is not there yet, with or without its id', async () => {
    const later = await mesh.start(1)
    const address = addressOf(later)
    const bare = address.split('/p2p/')[0] ?? ''
    await mesh.stop(later)
    const first = await mesh.start(0, { config: { bootstrap: [address] } })
    const second = await mesh.start(2, { config: { bootstrap: [bare] } })
    expect(peersOf(first) + peersOf(second)).to.equal(0)
    await mesh.start(1, { config: { listen: [bare] } })
    await until(() => peersOf(first) >= 1 && peersOf(second) >= 1, 40_000)
  })

  it('takes who answers at the address of a bootstrap peer, when that was made anew with another key', async () => {
    const first = await mesh.start(1)
    const address = addressOf(first).split('/p2p/')[0] ?? ''
    const node = await mesh.start(0, { config: { bootstrap: [address] } })
    await until(() => node.status(mesh.seat(1).peerId) !== undefined)
    await mesh.stop(first)
    await mesh.start(2, { config: { listen: [address] } })
    await until(() => node.status(mesh.seat(2).peerId) !== undefined, 40_000)
  })

  it('redials a peer that hung up', async () => {
    const other = await mesh.start(1)
    const node = await mesh.start(0, { config: { bootstrap: [addressOf(other)] } })
    await until(() => peersOf(node) === 1 && peersOf(other) === 1)
    const id = node.libp2p.getConnections()[0]?.id
    await other.libp2p.hangUp(node.libp2p.peerId)
    await until(() => peersOf(node) === 1 && node.libp2p.getConnections()[0]?.id !== id)
  })

  it('a mesh that was together for weeks finds itself again when all addresses but one have changed', async () => {
    const { now } = Date
    try {
      mesh = await TestMesh.create(['full', 'full', 'full'])
      const first = await mesh.start(0)
      const others = [1, 2].map((index) => mesh.start(index, { config: { bootstrap: [addressOf(first)] } }))
      const all = [first, ...(await Promise.all(others))]
      const areTogether = (nodes: Network[]): boolean =>
        nodes.every((node) => mesh.seats.filter(({ peerId }) => node.status(peerId) !== undefined).length === 2)
      await until(() => areTogether(all))
      const stays = addressOf(all[1]!).replace(/\/p2p\/.*/, '')
      const start = now()
      Date.now = () => now() + 20 * 86_400_000
      expect(Date.now() - start).to.be.above(86_400_000)
      await mesh.stopAll()
      const again = [0, 1, 2].map((index) => mesh.start(index, index === 1 ? { config: { listen: [stays] } } : {}))
      const back = await Promise.all(again)
      await until(() => areTogether(back), 60_000)
    } finally {
      Date.now = now
    }
  })
})
