import { expect } from 'chai'
import { inStartOrder } from '../../../../node/base/host/catalog.ts'
import { FEATURES } from '../../../../node/features.ts'

describe('the order in which features start', () => {
  const order = (...features: Parameters<typeof inStartOrder>[0]) => inStartOrder(features).map(({ name }) => name)

  it('puts a feature after what it needs, and after what it wants if that is there', () => {
    const first = { name: 'a', needs: ['b'], wants: ['c', 'absent'] }
    expect(order(first, { name: 'b' }, { name: 'c' })).to.deep.equal(['b', 'c', 'a'])
  })

  it('names a missing need and a circle', () => {
    expect(() => order({ name: 'a', needs: ['b'] })).to.throw('the feature a needs b')
    expect(() => order({ name: 'a', needs: ['b'] }, { name: 'b', wants: ['a'] })).to.throw('a, b, a')
  })

  it('exists for the features of the program', () => {
    expect(inStartOrder(FEATURES)).to.have.members(FEATURES)
  })
})
