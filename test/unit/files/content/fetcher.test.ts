import { once } from 'node:events'
import { expect } from 'chai'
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
