import { mock } from 'node:test'
import type { Libp2p } from '@libp2p/interface'
import { expect } from 'chai'
import { MemoryDatastore } from 'datastore-core'
import { DhtDatastore } from '../../../../node/mesh/network/dht/dht-datastore.ts'
import { ValueRecords } from '../../../../node/mesh/network/dht/value-records.ts'

describe('values in the DHT', () => {
  afterEach(() => mock.restoreAll())

  it('survive the restart of a node without peers, and never go back to an older one', async () => {
    const disk = new MemoryDatastore()
    const kinds = { test: { sequence: ([first]) => BigInt(first) } }
    const start = () => new ValueRecords({ getPeers: () => [] }, {}, false, new DhtDatastore(disk, 'self', kinds))
    const [key, { signal }] = [Buffer.from('/test/key'), new AbortController()]
    expect(await start().get(key, signal)).to.deep.equal([])
    for (const sequence of [2, 1]) expect(await start().put(key, Uint8Array.of(sequence), signal)).to.equal(0)
    expect((await start().get(key, signal)).map(([first]) => first)).to.deep.equal([2])
  })

  it('are looked up once a first peer is there, however long the start took', async () => {
    const peers: string[] = []
    const libp2p = Object.assign(new EventTarget(), { getPeers: () => peers })
    const dht = { get: () => [{ name: 'VALUE', value: Uint8Array.of(7) }] }
    const records = new ValueRecords(libp2p as unknown as Libp2p, dht as never, true)
    const aMinuteLater = performance.now() + 60_000
    mock.method(performance, 'now', () => aMinuteLater)
    const found = records.get(Uint8Array.of(1), new AbortController().signal)
    await new Promise(setImmediate)
    peers.push('first')
    libp2p.dispatchEvent(new Event('peer:connect'))
    expect(await found).to.deep.equal([Uint8Array.of(7)])
  })
})
