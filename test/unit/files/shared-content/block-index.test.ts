import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { BlockIndex, GIVEN } from '../../../../node/files/shared-content/block-index.ts'

const { signal } = new AbortController()

function createStore() {
  const rows = new Map()
  const hex = (key) => Buffer.from(key).toString('hex')
  return {
    rows,
    getSync: (key) => rows.get(hex(key)),
    async batch(writes) {
      for (const { type, key, value } of writes) type === 'put' ? rows.set(hex(key), value) : rows.delete(hex(key))
    },
    async *entries(range) {
      for await (const key of this.keys(range)) yield [key, rows.get(hex(key))]
    },
    async *keys({ gte, lt }) {
      for (const key of [...rows.keys()].sort()) if (key >= hex(gte) && key < hex(lt)) yield Buffer.from(key, 'hex')
    },
  }
}

describe('the index of shared blocks', () => {
  let [blocks, store, index] = []
  const content = {
    stored: async (cid) => blocks.get(`${cid}`),
    has: async ({ multihash }) => blocks.has(`${CID.createV1(dagCbor.code, multihash)}`),
  }
  const scopesOf = async (cid) => (await Array.fromAsync(index.scopesOf(cid))).toSorted()

  async function put(value) {
    const bytes = dagCbor.encode(value)
    const cid = CID.createV1(dagCbor.code, await sha256.digest(bytes))
    blocks.set(`${cid}`, bytes)
    return cid
  }
  async function open() {
    index = new BlockIndex(store, content)
    await index.open(signal)
  }
  async function catchUp() {
    while (index.isBehind) await index.step()
  }

  beforeEach(() => {
    ;[blocks, store] = [new Map(), createStore()]
    return open()
  })

  it('reads a block that it has missed when it is told to retry, although nothing was stored', async () => {
    const leaf = await put('leaf')
    const root = await put({ leaf })
    const bytes = blocks.get(`${root}`)
    blocks.delete(`${root}`)
    await index.add([{ scope: 'a', cid: root }])
    await catchUp()
    expect([index.missingCount, await scopesOf(leaf)]).to.deep.equal([1, []])
    blocks.set(`${root}`, bytes)
    index.retryMissing()
    await catchUp()
    expect([index.missingCount, await scopesOf(leaf)]).to.deep.equal([0, ['a']])
  })

  it('leads from a block to each root above it, except a root that stands alone', async () => {
    const leaf = await put('leaf')
    const [a, b, c] = [await put([await put({ leaf })]), await put({ b: leaf }), await put({ c: leaf })]
    await index.add([
      { scope: 'a', cid: a },
      { scope: 'b', cid: b },
    ])
    await index.add([{ scope: 'c', cid: c }], { areAlone: true })
    await catchUp()
    expect([await scopesOf(leaf), await scopesOf(c)]).to.deep.equal([['a', 'b'], ['c']])
  })

  it('writes only the links of the new blocks of a version', async () => {
    const directory = (n) => Promise.all(Array.from({ length: 20 }, (_, at) => put([n, at]))).then(put)
    const directories = await Promise.all(Array.from({ length: 10 }, (_, n) => directory(n)))
    const written = []
    for (const [scope, links] of [
      ['old', directories],
      ['new', [...directories, await put('more')]],
    ]) {
      const before = store.rows.size
      await index.add([{ scope, cid: await put(links) }])
      await catchUp()
      written.push(store.rows.size - before)
    }
    expect(written[1]).to.be.below(written[0] / 20)
    const deep = await put([3, 7])
    expect(await scopesOf(deep)).to.deep.equal(['new', 'old'])
    await index.sweep((scope) => scope === 'new', signal)
    expect([await scopesOf(deep), index.isKnownIn({ scope: 'old', cid: deep })]).to.deep.equal([['new'], false])
    expect(index.isKnownIn({ scope: 'new', cid: await put([3, 8]) })).to.equal(true)
  })

  for (const isRawFirst of [true, false])
    it(`opens nothing below a raw link that was read ${isRawFirst ? 'before' : 'after'} a true one`, async () => {
      const secret = await put('secret')
      const inner = await put({ secret })
      const roots = [
        { scope: 'raw', cid: await put([CID.createV1(0x55, inner.multihash)]) },
        { scope: 'whole', cid: await put([inner]) },
      ]
      for (const root of isRawFirst ? roots : roots.toReversed()) await index.add([root]).then(catchUp)
      expect([await scopesOf(inner), await scopesOf(secret)]).to.deep.equal([['raw', 'whole'], ['whole']])
      expect(index.isKnownIn({ scope: 'raw', cid: secret })).to.equal(false)
    })

  for (const restarts of [false, true])
    it(`goes on below a block that arrives later${restarts ? ', also after a restart' : ''}`, async () => {
      const leaf = await put('leaf')
      const inner = await put({ leaf })
      await index.add([{ scope: 'a', cid: await put([inner]) }])
      blocks.delete(`${inner}`)
      await catchUp()
      expect(await scopesOf(leaf)).to.deep.equal([])
      await put({ leaf })
      await (restarts ? open() : index.noteStored(inner))
      await catchUp()
      expect(await scopesOf(leaf)).to.deep.equal(['a'])
    })

  it('forgets ended scopes and given blocks that are gone, and indexes such a scope anew', async () => {
    const [leaf, gone] = [await put('leaf'), await put('gone')]
    const root = await put({ leaf })
    await index.add(['ended', 'live'].map((scope) => ({ scope, cid: root })))
    await index.add(
      [leaf, gone].map((cid) => ({ scope: `${GIVEN}beta`, cid })),
      { areAlone: true },
    )
    await catchUp()
    blocks.delete(`${gone}`)
    await index.sweep((scope) => scope === 'live', signal)
    expect([await scopesOf(leaf), await scopesOf(gone)]).to.deep.equal([['given:beta', 'live'], []])
    await index.add([{ scope: 'ended', cid: root }])
    await catchUp()
    expect(await scopesOf(leaf)).to.include('ended')
  })
})
