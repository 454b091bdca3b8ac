import { setImmediate as turn } from 'node:timers/promises'
import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { PublicIndex } from '../../../../../node/extras/files/gateway/public-index.ts'
import { Ledger } from '../../../../../node/extras/files/public-peer/ledger.ts'
import { Provider } from '../../../../../node/extras/files/public-peer/provider.ts'
import { keyOf } from '../../../../../protocols/shared/key-of.ts'
import { block, directory } from '../../../../helpers/content/gateway.ts'
import { makeServers, searchClosest } from '../../../../helpers/content/model-dht.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const HOUR_MS = 3_600_000
const NEVER = new AbortController().signal
const listKeys = (...blocks) => blocks.map(({ cid }) => keyOf(cid.multihash.bytes)).sort()

describe('the provider records of the public peer', () => {
  let now, held, stored, index, servers, dht, lookups, sent, provider, beforeSend
  const hold = (one) => (held.set(`${one.cid}`, one.bytes), one)
  const describePin = ({ cid }) => provider.describe(`${cid}`)
  const store = {
    entries: () => [...stored.values()].map(({ key, value }) => [key, value]),
    async batch(writes) {
      for (const write of writes)
        if (write.type === 'put') stored.set(keyOf(write.key), write)
        else stored.delete(keyOf(write.key))
    },
  }

  function start(limit = 100_000) {
    const ledger = new Ledger(store, limit)
    provider = new Provider({ published: { index: () => index }, dht, ledger, now: () => now })
  }

  /** @returns the directory, and then its files */
  async function makeSite(name, count) {
    const files = await Promise.all(Array.from({ length: count }, (_, at) => block(`${name} ${at}`)))
    return [hold(await directory({ ...files })), ...files]
  }

  function publish(...roots) {
    index.update(roots.map(({ cid, mode = 'recursive', withheld = [] }) => ({ cid: `${cid}`, mode, withheld })))
    return turn()
  }

  async function sentAfter(ms) {
    now += ms
    await provider.update(NEVER)
    await turn()
    return sent.splice(0).sort()
  }

  beforeEach(() => {
    ;[now, held, stored, servers, lookups, sent] = [1000 * HOUR_MS, new Map(), new Map(), makeServers(1), [], []]
    beforeSend = () => undefined
    index = new PublicIndex(() => async (cid) => held.get(`${cid}`))
    dht = {
      context: 'here',
      lookUp: async (key) => (lookups.push(key), searchClosest(servers, key)),
      isProvider: async () => true,
      async provide(_, listBlocks) {
        await beforeSend()
        sent.push(...listBlocks().map((cid) => keyOf(cid.multihash.bytes)))
      },
    }
    start()
  })

  inFull.it('sends 2000 files to 20 servers after a few lookups', async () => {
    servers = makeServers(20)
    const [root] = await makeSite('site', 2000)
    await publish(root)
    expect(describePin(root)).to.eql({ peers: 0, problem: null, waiting: 2001 })
    expect((await sentAfter(0)).length).to.equal(20 * 2001)
    expect(describePin(root)).to.eql({ peers: 20, problem: null })
    expect(lookups.length).to.be.at.most(16)
  })

  it('renews each block every 12 hours and at a new address, until it is withdrawn', async () => {
    const site = await makeSite('site', 30)
    const all = listKeys(...site)
    await publish(site[0])
    expect([await sentAfter(0), await sentAfter(HOUR_MS - 1)]).to.eql([all, []])
    const renewed = []
    for (let hour = 0; hour < 24; hour++) renewed.push(...(await sentAfter(HOUR_MS)))
    expect(renewed.sort()).to.eql(listKeys(...site, ...site))
    dht.context = 'elsewhere'
    expect(await sentAfter(1)).to.eql(all)
    expect(await sentAfter(-500 * HOUR_MS), 'after the clock was set back').to.eql(all)
    await publish()
    start()
    expect([await sentAfter(13 * HOUR_MS), stored.size]).to.eql([[], 0])
  })

  it('sends only the rest after a restart, and everything if the DHT has lost its records', async () => {
    const site = await makeSite('site', 100)
    await publish(site[0])
    let groups = 0
    beforeSend = () => ++groups > 3 && new Promise(() => undefined)
    const first = await sentAfter(0)
    expect(first.length).to.be.within(1, 99)
    beforeSend = () => undefined
    await publish()
    start()
    expect(await sentAfter(1000), 'before the index is built').to.eql([])
    await publish(site[0])
    expect([...first, ...(await sentAfter(1000))].sort()).to.eql(listKeys(...site))
    start()
    expect(await sentAfter(1000)).to.eql([])
    dht.isProvider = async () => sent.length > 0
    start()
    expect(await sentAfter(1000)).to.eql(listKeys(...site))
  })

  it('prefers small pins to large ones and files to chunks, and counts what the limit leaves out', async () => {
    const chunks = [await block('first half'), await block('second half')]
    const video = hold(await block(dagPb.encode(dagPb.prepare({ Links: chunks.map(({ cid }) => cid) })), dagPb.code))
    const [large, small] = [await makeSite('large', 10), await makeSite('small', 3)]
    await publish(video, large[0], small[0])
    start(5)
    expect(await sentAfter(0)).to.eql(listKeys(video, ...small, ...large.slice(0, 3)))
    expect([video, large[0], small[0]].map((root) => describePin(root).omitted)).to.eql([2, 8, undefined])
    start(15)
    expect(await sentAfter(0)).to.eql(listKeys(...chunks, ...large.slice(3)))
  })

  it('stores a bounded number of entries while pins come and go', async () => {
    start(10)
    for (let version = 0; version < 10; version++) {
      await publish((await makeSite(version, 10))[0])
      expect(await sentAfter(1)).to.have.length(11)
    }
    expect(stored.size).to.equal(21)
  })

  it('announces no withheld link, and no link of a direct pin', async () => {
    const [[direct], [root, secret, open]] = [await makeSite('direct', 2), await makeSite('outside', 2)]
    await publish({ ...direct, mode: 'direct' }, { ...root, withheld: [`${secret.cid}`] })
    expect(await sentAfter(0)).to.eql(listKeys(direct, root, open))
  })

  it('neither sends nor looks up a block that was withdrawn while it waited', async () => {
    servers = makeServers(1000)
    const [root, shared, ...files] = await makeSite('site', 100)
    const opened = Promise.withResolvers()
    beforeSend = () => opened.promise
    await publish(root, shared)
    await sentAfter(0)
    await publish(shared)
    lookups = []
    opened.resolve()
    await turn()
    expect([...new Set(sent)]).to.eql(listKeys(shared))
    expect(lookups.filter((key) => listKeys(root, ...files).includes(keyOf(key)))).to.eql([])
  })

  it('reports a failure, and tries again after a growing pause', async () => {
    const root = await block('root')
    await publish(root)
    beforeSend = () => Promise.reject(new Error(`${sent.push('tried')}`))
    const attempts = [await sentAfter(0), await sentAfter(2000), await sentAfter(2000), await sentAfter(2000)]
    expect(attempts.map(({ length }) => length)).to.eql([1, 1, 0, 1])
    expect(describePin(root).problem).to.include('too few peers')
    beforeSend = () => undefined
    dht.isProvider = async () => false
    await sentAfter(HOUR_MS)
    expect([describePin(root).peers, stored.size]).to.eql([0, 0])
    dht.isProvider = async () => true
    await sentAfter(HOUR_MS)
    expect(describePin(root)).to.eql({ peers: 1, problem: null })
  })
})
