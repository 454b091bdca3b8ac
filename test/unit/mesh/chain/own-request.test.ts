import { expect } from 'chai'
import { listWaitingRequests } from '../../../../node/mesh/chain/recovery/requests.ts'

describe('a restored cell that asks for approval', () => {
  const operators = ['alpha', 'beta', 'gamma', 'delta'].map((cell, at) => ({
    cell,
    name: cell,
    weight: 1,
    members: [Uint8Array.of(at)],
  }))

  it('names only the operators who have not voted yet', () => {
    const change = { type: 'cell-generation', cell: 'beta' }
    const motions = [{ change, expires: 100, yes: operators[2]!.members, no: [] }]
    const node = {
      membership: { self: { cell: 'beta', role: 'full' } },
      chain: { state: { height: 5, operators, motions }, recovery: {} },
      network: { ownHeads: new Map([['asks', 'members:some-words']]), libp2p: { getPeers: () => [] } },
    }
    expect(listWaitingRequests(node as never)[0]!.message).to.include('waits for alpha, delta to')
  })
})
