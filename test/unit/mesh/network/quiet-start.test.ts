import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { mock } from 'node:test'
import { dhtService, withFewerPings } from '../../../../node/mesh/network/dht/dht.ts'
import { baseServices } from '../../../../node/mesh/network/libp2p-options.ts'

describe('a node that starts', () => {
  afterEach(() => mock.reset())

  it('has its DHT ping a peer unless a handshake with it is fresh', async () => {
    const isPinged = async (...connections: [status: string, ageMs: number][]): Promise<boolean> => {
      const ping = mock.fn()
      const getConnections = () => connections.map(([status, ms]) => ({ status, timeline: { open: Date.now() - ms } }))
      await withFewerPings({ ping: { ping }, connectionManager: { getConnections } } as never).ping.ping({} as never)
      return ping.mock.callCount() > 0
    }
    const pinged = await Promise.all([
      isPinged(),
      isPinged(['closed', 0]),
      isPinged(['open', 11_000]),
      isPinged(['open', 0]),
    ])
    expect(pinged).to.deep.equal([true, true, true, false])
  })

  it('tells peers of its protocols when it has them all', async () => {
    const started = Promise.withResolvers<void>()
    const { services } = await createLibp2p({ start: false, services: baseServices(started.promise) })
    const sent = mock.method(services.identifyPush as unknown as { _push(): void }, '_push', () => {}).mock
    const pushed = services.identifyPush.push()
    await new Promise(setImmediate)
    expect(sent.callCount()).to.equal(0)
    started.resolve()
    await pushed
    expect(sent.callCount()).to.equal(1)
  })

  it('refreshes the table of its DHT in the second minute', async () => {
    const dht = await dhtService({ meshId: 'mesh', mode: 'server', namespaces: {} })
    const { services } = await createLibp2p({ start: false, services: { ...baseServices(), dht } })
    const refresh = Reflect.get(services.dht, 'routingTableRefresh')
    const refreshed = mock.method(refresh, 'refreshTable', () => {}).mock
    mock.timers.enable({ apis: ['setTimeout'] })
    await refresh.afterStart()
    mock.timers.tick(59_999)
    expect(refreshed.callCount()).to.equal(0)
    mock.timers.tick(60_001)
    expect(refreshed.callCount()).to.equal(1)
  })
})
