import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { mock } from 'node:test'
import { dhtService } from '../../../../node/mesh/network/dht/dht.ts'
import { baseServices } from '../../../../node/mesh/network/libp2p-options.ts'

describe('a node that starts', () => {
  afterEach(() => mock.reset())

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
