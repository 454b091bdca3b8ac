import { expect } from 'chai'
import * as kv from '../../../../../consensus/kv/index.ts'
import { pagedRange } from '../../../../../node/extras/state/kv/listing.ts'
import { KvCell } from '../../../../helpers/keys/kv-cell.ts'

const ALL = kv.prefixRange(Buffer.alloc(0))
const { signal } = new AbortController()

describe('a store of keys that has grown or moved', () => {
  let cell: KvCell
  const call = (request) => cell.store.call(request)
  const put = (key, value = 'v') => call({ type: 'put', key: Buffer.from(key), value: Buffer.from(value) })
  const watch = async (startRevision?) => {
    const { responses } = cell.store.watch({ ...ALL, startRevision, prevKv: true }, signal)
    await responses.next()
    return async () => (await responses.next()).value
  }
  beforeEach(() => (cell = new KvCell({ deletedAtOnce: 1 })))

  it('frees the values that the compacted revision deleted, and still reports their deletion', async () => {
    for (const key of ['a', 'b']) await put(key, key.repeat(1_100_000))
    const { revision } = await call({ type: 'deleteRange', ...ALL })
    await cell.store.purge(signal)
    expect((await call({ type: 'range', ...ALL, revision: revision - 1 })).kvs[1].value).to.have.length(1_100_000)
    await call({ type: 'compact', revision })
    await cell.store.purge(signal)
    expect([...cell.store.view.rows('v')]).to.have.length(0)
    const { events } = await (await watch(revision))()
    expect(events.map(({ type, prevKv }) => prevKv ?? type)).to.deep.equal(['delete', 'delete'])
    await call({ type: 'advance', revision: 100 })
    await cell.store.purge(signal)
    expect(cell.store.view.meta).to.include({ events: 0, eventBytes: 0 })
  })

  it('jumps past a revision but never back, and only open watches go on', async () => {
    const open = await watch()
    expect(await call({ type: 'advance', revision: 9e12 })).to.deep.equal({ revision: 9e12 + 1 })
    expect(await call({ type: 'advance', revision: 7 })).to.deep.equal({ revision: 9e12 + 1 })
    await put('a')
    expect((await open()).events[0].kv.modRevision).to.equal(9e12 + 2)
    expect((await (await watch(9e12))()).compactRevision).to.equal(9e12 + 1)
  })

  it('gives a light node the pages of one revision, up to the limit', async () => {
    for (const key of 'abcdefghijkl') await put(key)
    const { listing, more, count } = await pagedRange({ ...ALL, limit: 9 }, (page) => call({ ...page, type: 'range' }))
    await call({ type: 'deleteRange', ...ALL })
    const keys = (await Array.fromAsync(listing())).flat().map(({ key }) => key)
    expect([keys.join(''), more, count]).to.deep.equal(['abcdefghi', true, 12])
  })
})
