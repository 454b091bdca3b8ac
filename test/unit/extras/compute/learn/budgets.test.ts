import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import { EMPTY } from '../../../../../consensus/cell-state/tree.ts'
import { costOf, DataSets } from '../../../../../node/extras/compute/learn/data-sets.ts'
import { MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'

describe('the budget of a data set', () => {
  it('stays frozen on a node that remembers charges which its cell has forgotten', async () => {
    const store = new MemorySublevel()
    const local = { path: '/rows.csv', digest: '', rows: 1, limit: costOf(8, 1e-4), generation: '', isRemoved: false }
    await store.put('data/mine', dagCbor.encode(local))
    let charged = costOf(0, 0)
    const data = new DataSets(store, { tree: EMPTY }, () => charged)
    await data.load()
    expect(data.show('mine').isFrozen).to.equal(false)
    charged = costOf(6, 1e-5)
    expect(() => data.requireBudget('mine', costOf(3, 1e-5))).to.throw('frozen')
  })
})
