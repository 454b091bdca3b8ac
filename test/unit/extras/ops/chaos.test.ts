import { expect } from 'chai'
import { faultOf } from '../../../../node/extras/ops/chaos/faults.ts'

describe('a fault that an operator injects', () => {
  const makeNode = (state = 'running') => ({
    clock: { skewMs: 0 },
    coherence: { signal: { state }, isMuted: false },
    paths: { data: '/node/db', blocks: '/node/blocks', memory: '/node/memory' },
  })

  it('changes the node only from its beginning to its end', () => {
    const node = makeNode()
    const faults = [faultOf(node, 'skew', -3000), faultOf(node, 'mute')]
    const look = () => [node.clock.skewMs, node.coherence.isMuted]
    expect(faults[0].text).to.equal("the machine's clock reads 3000 ms behind")
    expect(look()).to.deep.equal([0, false])
    const ends = faults.map((fault) => fault.begin())
    expect(look()).to.deep.equal([-3000, true])
    for (const end of ends) end()
    expect(look()).to.deep.equal([0, false])
  })

  it('is refused if its size does not suit it, or if it would have no effect', () => {
    for (const [kind, byMs, reason] of [
      ['delay', 5001, 'between 1 ms and 5 s'],
      ['slow-disk', 0, 'between 1 ms and 5 s'],
      ['isolate', 10, 'takes no size'],
      ['skew', 0, 'has no effect'],
      ['mute', undefined, 'nothing to mute'],
    ])
      expect(() => faultOf(makeNode('off'), kind, byMs), kind).to.throw(reason)
  })
})
