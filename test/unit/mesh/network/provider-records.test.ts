import { defaultLogger } from '@libp2p/logger'
import { expect } from 'chai'
import { EventEmitter } from 'node:events'
import { mock } from 'node:test'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha512 } from 'multiformats/hashes/sha2'
import { cidOf } from '../../../../consensus/chain/cid.ts'
import { MAX_PROVIDER_RECORDS_PER_PEER as KEPT } from '../../../../node/mesh/network/limits.ts'
import { ProviderRecords, type ProviderRecordsInit } from '../../../../node/mesh/network/dht/provider-records.ts'
import { TOLD_MS, ToldRoots } from '../../../../node/mesh/network/dht/told-roots.ts'
import { FrameBytes } from '../../../../protocols/shared/frame-bytes.ts'

const REST_MS = 250
const roots = (from: number, count: number): CID[] =>
  Array.from({ length: count }, (_, n) => CID.decode(cidOf(Buffer.from(`root ${from + n}`))))

describe('network: roots that a peer is told of', () => {
  let events: EventEmitter
  let heard: number
  let isBroken: boolean
  let untold: CID[]
  let init: ProviderRecordsInit
  let records: ProviderRecords

  const provide = (some: CID[]): void => some.forEach((root) => records.provide(root))

  async function rest(times: number): Promise<void> {
    for (let n = 0; n < times; n++) {
      await new Promise(setImmediate)
      mock.timers.tick(REST_MS)
    }
    await new Promise(setImmediate)
  }

  function send(bytes: Uint8Array): boolean {
    if (isBroken) throw new Error('reset')
    const frames = new FrameBytes()
    frames.append(bytes)
    while (frames.take(bytes.length) !== undefined) heard += 1
    return true
  }

  beforeEach(async () => {
    mock.timers.enable({ apis: ['setTimeout'] })
    events = new EventEmitter()
    heard = 0
    isBroken = false
    untold = []
    const nothing = async (): Promise<void> => {}
    const connection = { status: 'open', newStream: async () => ({ send, close: nothing, abort: nothing }) }
    const libp2p = {
      addEventListener: (type: string, listener: () => void) => events.on(type, listener),
      removeEventListener: (type: string, listener: () => void) => events.off(type, listener),
      getPeers: () => ['peer'],
      getConnections: () => [connection],
      getMultiaddrs: () => [],
      peerId: { toMultihash: () => ({ bytes: new Uint8Array() }) },
    }
    const dht = { getClosestPeers: () => [{ name: 'FINAL_PEER', peer: { id: 'peer' } }] }
    const store = { tellLater: nothing, told: nothing, untold: () => untold }
    init = { libp2p, dht, meshId: 'mesh', records: store, logger: defaultLogger() } as unknown as ProviderRecordsInit
    records = new ProviderRecords(init)
    await records.start()
  })

  afterEach(async () => {
    await records.stop()
    mock.timers.reset()
  })

  it('are no more than it keeps', async () => {
    provide(roots(0, 2 * KEPT))
    await rest(50)
    expect(heard).to.equal(KEPT)
  })

  it('are told once, and again when it has been away', async () => {
    for (const expected of [1, 1]) {
      provide(roots(0, 1))
      await rest(1)
      expect(heard).to.equal(expected)
    }
    events.emit('peer:disconnect', { detail: 'peer' })
    provide(roots(0, 1))
    await rest(1)
    expect(heard).to.equal(2)
  })

  it('are told again when the stream broke', async () => {
    isBroken = true
    provide(roots(0, 1))
    await rest(1)
    isBroken = false
    events.emit('peer:identify')
    await rest(1)
    expect(heard).to.equal(1)
  })

  it('are of sha2-256 only, also those that an earlier run has left untold', async () => {
    const other = CID.createV1(raw.code, await sha512.digest(new Uint8Array()))
    untold.push(other, ...roots(0, 1))
    await records.stop()
    records = new ProviderRecords(init)
    await records.start()
    provide([other])
    await rest(2)
    expect(heard).to.equal(1)
  })

  /** Twenty new roots in each rest. */
  async function burst(rests: number): Promise<void> {
    provide(roots(-1, 1))
    await rest(0)
    for (let n = 0; n < rests; n++) {
      provide(roots(20 * n, 20))
      await rest(1)
    }
  }

  it('wait for the end of a burst, but for the first', async () => {
    await burst(5)
    expect(heard).to.equal(1)
    await rest(1)
    expect(heard).to.equal(101)
  })

  it('do not wait for ever', async () => {
    await burst(41)
    expect(heard).to.be.above(1)
  })

  it('are forgotten after an hour, and counted for each peer', () => {
    let now = 0
    const told = new ToldRoots(() => now)
    told.takeNews('full', roots(0, KEPT))
    const news = (peer: string): number => told.takeNews(peer, roots(KEPT, 1)).length
    expect([news('full'), news('other')]).to.deep.equal([0, 1])
    now = TOLD_MS
    expect(news('full')).to.equal(1)
  })
})
