import type { PeerId } from '@libp2p/interface'
import { expect } from 'chai'
import { Holders, type Holder } from '../../../../node/files/content/fetch/holders.ts'

/** @returns the order in which one block is asked of holders, each given as its round trip and its unanswered wants */
function order(peers: Record<string, [roundTripMs: number, pending: number]>): string[] {
  const facts = { roundTripMs: (peer: PeerId) => peers[`${peer}`]![0], pending: (peer: PeerId) => peers[`${peer}`]![1] }
  const holders = new Holders(facts, Object.keys(peers) as unknown as PeerId[])
  const tried = new Set<Holder>()
  for (let holder; (holder = holders.next(tried)) !== undefined;) tried.add(holder)
  return [...tried].map(({ peer }) => `${peer}`)
}

describe('the choice among holders', () => {
  it('asks a near holder first, even a busy one, and an unconnected one last', () => {
    expect(order({ away: [Infinity, 0], far: [200, 0], near: [2, 15] })).to.deep.equal(['near', 'far', 'away'])
  })

  it('shares the work among holders that are about equally near, or all unmeasured', () => {
    expect(order({ busy: [1, 8], idle: [15, 0] })).to.deep.equal(['idle', 'busy'])
    expect(order({ busy: [Infinity, 8], idle: [Infinity, 0] })).to.deep.equal(['idle', 'busy'])
  })
})
