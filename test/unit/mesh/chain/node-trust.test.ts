import { expect } from 'chai'
import { trustOfNode } from '../../../../node/mesh/chain/proofs/node-trust.ts'

describe('the trust that a node lends to a verifier', () => {
  it('is refused while its epochs rest on the word of another cell', () => {
    const node = { chain: { trust: { isUnconfirmed: true } } }
    expect(() => trustOfNode(node)).to.throw('nobody has confirmed')
  })
})
