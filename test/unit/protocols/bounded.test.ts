import { expect } from 'chai'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'

describe('a bounded map', () => {
  it('forgets the entry that was added or renewed longest ago', () => {
    const map = new BoundedMap<string, number>(2).set('a', 1).set('b', 2)
    expect([...map.set('a', 3).set('c', 4).keys()]).to.deep.equal(['b', 'c'])
    expect([...map.renew('b', 5).set('d', 6).keys()]).to.deep.equal(['b', 'd'])
  })
})
