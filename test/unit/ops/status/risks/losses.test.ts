import { expect } from 'chai'
import { chain, quorum } from '../../../../../node/ops/status/risks/losses.ts'

const operator = (...powers) => ({
  members: powers.map((power) => ({ isValidator: true, power, isSelf: false, isConnected: true })),
})
const withSelf = (...operators) => {
  operators[0].members[0].isSelf = true
  const total = operators.flatMap(({ members }) => members).reduce((sum, { power }) => sum + power, 0)
  return { operators, total }
}

describe('what the loss of this machine would cost', () => {
  it('is the cell while it has fewer than three voters', () => {
    expect([1, 2, 3].map((voters) => quorum(voters, true).remedy !== undefined)).to.deep.equal([true, true, false])
    expect(quorum(2, false).remedy).to.equal(undefined)
  })

  it('is the chain when this node has a third of the power or more', () => {
    expect(chain(withSelf(operator(4))).message).to.include('only validator')
    expect(chain(withSelf(operator(1), operator(1), operator(1))).message).to.include('kairos recover')
    expect(chain(withSelf(operator(1, 1, 1, 1))).remedy).to.equal(undefined)
  })

  it('is the chain when this node and those that are away have a third of the power', () => {
    const four = withSelf(operator(1, 1, 1, 1))
    Object.assign(four.operators[0].members[1], { name: 'two', isConnected: false })
    expect(chain(four).message).to.include('away: two')
  })

  it('is the cell when the voters that are left are no majority', () => {
    expect(quorum(5, true, false, ['two']).remedy).to.equal(undefined)
    expect(quorum(5, true, false, ['two', 'three']).message).to.include('away: two, three')
  })

  it('is the cell also for a member without a vote, whose voters are away', () => {
    expect(quorum(3, false, true, ['two']).remedy).to.equal(undefined)
    expect(quorum(1, false, true, ['desk']).message).to.include('no quorum, because these voters are away: desk')
  })
})
