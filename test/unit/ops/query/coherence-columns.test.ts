import { expect } from 'chai'
import { queryHeader } from '../../../../node/ops/query/rows.ts'
import { QuerySums } from '../../../../node/ops/query/sums.ts'

describe('the columns of query coherence', () => {
  it('say T_sync, on a terminal and in a pipe', () => {
    for (const width of [80, undefined])
      expect(queryHeader('coherence', width)).to.match(/^NODE +T_SYNC +STEP +T_GLOBAL +LOCKED +IN STEP +MADE FROM$/)
  })

  it('let a sum name the node that is out of step', () => {
    const sums = new QuerySums('coherence')
    for (const name of ['a', 'b', 'c'])
      sums.add({
        peerId: name,
        name,
        data: { overview: { self: { state: name === 'c' ? 'out-of-step' : 'in-step' } } },
      })
    expect(sums.document().outliers).to.eql([{ what: 'step out-of-step', count: 1, nodes: 1, names: ['c'] }])
  })
})
