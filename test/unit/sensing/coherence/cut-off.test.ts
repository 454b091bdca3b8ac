import { expect } from 'chai'
import { CutOff } from '../../../../node/sensing/coherence/cut-off.ts'

describe('the value of the mesh on a node that may be cut off', () => {
  const [ALL, FEW] = [
    { collapsed: true, weightReporting: 1 },
    { collapsed: false, weightReporting: 0.25 },
  ] as never[]

  it('is unknown without contact, unless enough sites are heard directly', () => {
    const cutOff = new CutOff(
      () => ({ isCutOff: true, silenceMs: 0 }),
      () => 0,
    )
    expect(cutOff.judge(ALL)).to.equal(ALL)
    for (const value of [cutOff.judge(FEW), cutOff.judge({ ...ALL, asOf: { epoch: 3 } })])
      expect(value).to.include({ isUnknown: true, collapsed: false })
  })

  it('takes lost reports for silent sites only after the chain has been heard again', () => {
    let [now, aliveAt] = [1000, 0]
    const cutOff = new CutOff(
      () => ({ isCutOff: false, silenceMs: now - aliveAt }),
      () => now,
    )
    cutOff.judge(ALL)
    now = 5000
    expect(cutOff.judge(FEW)).to.include({ isUnknown: true })
    aliveAt = now
    expect(cutOff.judge(FEW)).to.equal(FEW)
  })
})
