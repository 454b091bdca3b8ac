import { expect } from 'chai'
import { isSeatingOperator } from '../../../../node/mesh/chain/motions/admission.ts'

describe('the admission of an invited operator', () => {
  const [alpha, second, beta, friend] = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte))
  const operators = [[alpha, second], [beta], [friend]].map((members) => ({ members }))
  const waits = (...sets: Uint8Array[][]) => {
    const [validators, nextValidators] = sets.map((keys) => keys.map((key) => ({ key, power: 1 })))
    return isSeatingOperator({ operators, validators, nextValidators } as never)
  }

  it('waits until the operator that was admitted before can vote on it', () => {
    expect(waits([alpha], [alpha, beta])).to.equal(true)
    expect(waits([alpha, beta], [alpha, beta])).to.equal(false)
  })

  it('waits neither for an operator without a vote, nor for a further validator of a cell', () => {
    expect(waits([alpha, beta], [alpha, second, beta])).to.equal(false)
  })
})
