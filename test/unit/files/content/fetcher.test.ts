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
