import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import { Admission } from '../../../../../node/extras/compute/functions/admission.ts'

describe('the admission of requests for functions', () => {
  it('lets four pass in each turn, in order, and bounds those that wait', async () => {
    const [admission, passed] = [new Admission(), [] as number[]]
    let count = 0
    while (!admission.isFull) {
      const number = count++
      void admission.enter().then(() => passed.push(number))
    }
    expect(count).to.equal(4100)
    await Promise.resolve()
    expect(passed).to.have.length(4)
    for (let before = 4; before < count; before = passed.length) {
      await nextTurn()
      expect(passed.length - before).to.be.at.most(4)
    }
    expect(passed).to.deep.equal([...Array(count).keys()])
    expect(admission.isFull).to.equal(false)
  })
})
