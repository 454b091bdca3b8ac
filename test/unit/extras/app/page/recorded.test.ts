import { expect } from 'chai'
import { recordedPart } from '../../../../../node/extras/app/page/browser/rooms/coherence/recorded.ts'

const RANGE = { from: 0, to: 600_000 }
const since = (ms) => ({ rows: [{ from: new Date(ms).toISOString() }] })

describe('the range of the coherence chart', () => {
  it('starts at the oldest value of a young mesh', () => {
    const pasts = [since(560_000), { rows: [] }, since(540_000)]
    expect(recordedPart(RANGE, pasts)).to.deep.equal({ from: 540_000, to: 600_000 })
  })

  it('is at least ten seconds long', () => {
    expect(recordedPart(RANGE, [since(600_000)])).to.deep.equal({ from: 590_000, to: 600_000 })
  })

  it('stays as chosen when it is full or empty', () => {
    expect(recordedPart(RANGE, [since(1000)])).to.equal(undefined)
    expect(recordedPart(RANGE, [{ rows: [] }])).to.equal(undefined)
  })
})
