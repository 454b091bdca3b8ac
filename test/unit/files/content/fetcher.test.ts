import { once } from 'node:events'
import { mock } from 'node:test'
import { expect } from 'chai'
import { IDLE_HEDGE_MS } from '../../../../node/files/content/constants.ts'
import { Fetcher } from '../../../../node/files/content/fetch/fetcher.ts'
import { block } from '../../../helpers/content/gateway.ts'

describe('a search for a block', () => {
  it('ends when the node stores the block by itself', async () => {
    const { cid, bytes } = await block('from outside')
    const searching = Promise.withResolvers()
    let held
    async function* findNothing(_cid, { signal }) {
      searching.resolve()
      await once(signal, 'abort')
      yield Promise.reject(signal.reason)
    }
    const fetcher = new Fetcher({
      helia: { blockstore: { get: findNothing } },
      cellFirst: { begin: () => () => [], inOrder: (peers) => peers },
      store: { sizeOf: async () => held?.length, borrow: async () => held },
      libp2p: { getPeers: () => [] },
      log: { forComponent: () => () => {} },
    })
    const got = fetcher.operation()(cid, new AbortController().signal)
    await searching.promise
    held = bytes
    fetcher.stored(cid)
    expect(Buffer.from(await got)).to.deep.equal(bytes)
  })
})

describe('a block that a slow run has claimed', () => {
  afterEach(() => mock.timers.reset())

  it('is fetched by itself for a reader that has waited long enough', async () => {
    const { cid, bytes } = await block('slow')
    const [asked, ended] = [Promise.withResolvers(), new AbortController()]
    async function* find() {
      yield bytes
    }
    const fetcher = new Fetcher({
      client: { pending: () => 1, silentMs: () => 0, want: () => (asked.resolve(), once(ended.signal, 'abort')) },
      helia: { blockstore: { get: find } },
      cellFirst: { begin: () => () => [], inOrder: (peers) => peers },
      store: { sizeOf: async () => undefined },
      libp2p: { getPeers: () => [], getConnections: () => [] },
      log: { forComponent: () => () => {} },
    })
    const run = fetcher.operation({ holders: ['slow'] }).storeRun([cid], ended.signal)
    await asked.promise
    mock.timers.enable({ apis: ['setTimeout'] })
    const got = fetcher.operation()(cid, ended.signal)
    mock.timers.tick(IDLE_HEDGE_MS)
    mock.timers.reset()
    expect(Buffer.from(await got)).to.deep.equal(bytes)
    ended.abort()
    expect((await run).size).to.equal(0)
  })
})

describe('a run of new roots', () => {
  it('asks the first holder although it is busy, and the next one for what that lacks', async () => {
    const [one, two, none] = await Promise.all(['one', 'two', 'none'].map((text) => block(text)))
    const [offers, asked] = [
      { owner: one, other: two },
      { owner: 0, other: 0 },
    ]
    const fetcher = new Fetcher({
      client: {
        pending: (peer) => (peer === 'owner' ? 100 : 0),
        async want(peer, cid, { take }) {
          asked[peer]++
          if (offers[peer].cid === cid) await take(offers[peer].bytes)
        },
      },
      store: { sizeOf: async () => undefined, putRun: async () => {} },
      libp2p: { getConnections: () => [] },
      log: { forComponent: () => () => {} },
    })
    const { fetchRoots } = fetcher.operation({ holders: ['owner', 'other'] })
    const stored = await fetchRoots([one.cid, two.cid, none.cid], new AbortController().signal)
    expect([...stored.keys()]).to.deep.equal([one.cid, two.cid])
    expect(asked).to.deep.equal({ owner: 3, other: 2 })
  })
})
