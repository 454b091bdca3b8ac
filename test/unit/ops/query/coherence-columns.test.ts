import { expect } from 'chai'
import '../../../../node/features.ts'
import { queryHeader } from '../../../../node/ops/query/rows.ts'
import { QuerySums } from '../../../../node/ops/query/sums.ts'

describe('the columns of query coherence', () => {
  it('say T_sync on a terminal, and stay as released in a pipe', () => {
    expect(queryHeader('coherence', 80)).to.match(/^NODE +T_SYNC +STEP +T_GLOBAL +LOCKED +IN STEP +MADE FROM$/)
    expect(queryHeader('coherence')).to.match(
      /^NODE +\|T\|² +STATE +FALSE ALARM +MESH \|T\|² +MESH STATE +MESH FALSE ALARM$/,
    )
  })

  it('let a sum name the site that has no lock', () => {
    const sums = new QuerySums('coherence')
    for (const name of ['a', 'b', 'c'])
      sums.add({ peerId: name, name, data: { emissary: { collapsed: name !== 'c' } } })
    expect(sums.document().outliers).to.eql([{ what: 'state no lock', count: 1, nodes: 1, names: ['c'] }])
  })
})
