import { expect } from 'chai'
import { TwinWatch } from '../../../../node/mesh/network/peers/twins.ts'

describe('a key that two machines use', () => {
  it('is told once, when the first of them speaks after the second', () => {
    const watch = new TwinWatch()
    const said = ['a', 'a', 'b', 'b', 'a', 'b', 'a'].map((run) => watch.heard('peer', run))
    expect(said).to.deep.equal([undefined, undefined, 'another', undefined, 'twin', undefined, undefined])
    expect(watch.found).to.deep.equal(['peer'])
  })

  it('is not one that starts again and again, nor one of a release that gives its runs no number', () => {
    const watch = new TwinWatch()
    for (const run of ['a', 'b', undefined, 'c', 'd']) expect(watch.heard('peer', run)).to.not.equal('twin')
    expect(watch.found).to.deep.equal([])
  })

  it('is forgotten some minutes after one of the two has stopped', () => {
    let now = 0
    const watch = new TwinWatch(() => now)
    for (const run of ['a', 'b', 'a']) watch.heard('peer', run)
    now += 300_000
    watch.heard('peer', 'a')
    expect(watch.found).to.deep.equal([])
  })
})
