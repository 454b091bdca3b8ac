import { expect } from 'chai'
import { memoize } from '../../../protocols/shared/memoize.ts'

describe('memoize', () => {
  it('computes each key once, and forgets the oldest beyond its bound', () => {
    let calls = 0
    const callOf = memoize(2, () => ++calls)
    expect([...'abacba'].map(callOf)).to.deep.equal([1, 2, 1, 3, 2, 4])
  })
})
