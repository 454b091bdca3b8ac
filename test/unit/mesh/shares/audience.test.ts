import { expect } from 'chai'
import { mayRead, MESH } from '../../../../node/base/host/audience.ts'
import { parseAudience } from '../../../../node/mesh/shares/index.ts'

describe('the audience of a share', () => {
  const self = { cell: 'alpha' }
  const parse = (...words) => parseAudience({ self, members: () => [self, { cell: 'gamma' }, { cell: 'beta' }] }, words)

  it('is sorted, and the mesh stands for all cells', () => {
    expect([parse('gamma', 'beta'), parse('beta', 'mesh'), parse('none')]).to.deep.equal([['beta', 'gamma'], MESH, []])
  })

  it('cannot name an unknown cell, which would get access when it joins', () => {
    expect(() => parse('betta')).to.throw('knows no cell "betta"')
    expect(() => parse('none', 'beta')).to.throw('knows no cell "none"')
    expect(() => parse('alpha')).to.throw('own cell')
  })

  it('includes no witness and no relay, even of the own cell', () => {
    const readers = (cell) =>
      ['full', 'light', 'witness', 'relay'].filter((role) => mayRead(self, { cell, role }, ['beta']))
    expect(['alpha', 'beta', 'gamma'].map(readers)).to.deep.equal([['full', 'light'], ['full', 'light'], []])
  })
})
