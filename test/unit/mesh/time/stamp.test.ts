import { expect } from 'chai'
import { existedBy } from '../../../../node/mesh/time-api/stamp.ts'

const VALIDATORS = [0, 1, 2, 3].map((at) => ({ key: Uint8Array.of(at), power: 1 }))
const signed = (...times: [latest: number, isUtc?: boolean][]) =>
  times.map(([latest, isUtc = true], at) => ({ key: Uint8Array.of(at), earliest: 0, latest, isUtc }))

describe('the time of a stamp', () => {
  it('can be moved in neither direction by less than a third of the power', () => {
    expect(existedBy(signed([1], [100], [101]), VALIDATORS)).to.deep.equal({ time: 100, isUtc: true })
    expect(existedBy(signed([9999], [100], [101]), VALIDATORS)).to.deep.equal({ time: 101, isUtc: true })
  })

  it('needs more than two thirds of the power, and as much again to be called UTC', () => {
    expect(existedBy(signed([100], [101]), VALIDATORS)).to.equal(undefined)
    expect(existedBy(signed([100], [101], [102, false]), VALIDATORS).isUtc).to.equal(false)
  })
})
